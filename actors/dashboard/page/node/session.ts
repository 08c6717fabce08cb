/** The user's identity and permissions. Buttons for actions that would be refused are hidden. */
import { useSyncExternalStore } from 'react';
import { type AnswerOf, FIRST, KNOWN } from '#actors/api/client.ts';
import { offers, type Paths } from '../words/offers.ts';
import { hasToken, setToken } from './api.ts';
import { client, useAnswer } from './queries.ts';

export type Session = AnswerOf<'GET /session'>;
export type Role = NonNullable<Session['role']>;

const RANKS: readonly Role[] = ['viewer', 'operator', 'admin'];

const listeners = new Set<() => void>();
const subscribe = (listener: () => void): (() => void) => {
  listeners.add(listener);
  return () => listeners.delete(listener);
};

/** Sets the token for this tab only; '' clears it. */
export const logInWith = (token: string): void => {
  setToken(token);
  for (const listener of listeners) listener();
  void client.invalidateQueries();
};

const useAsked = () => {
  useSyncExternalStore(subscribe, hasToken);
  return useAnswer<Session>(FIRST.session, 60_000);
};

export const useSession = (): Session | undefined => useAsked().data;

/** Whether the server identified the user when it served the page, and this tab has no token that could change that. */
export const isKnownAtOnce = (): boolean => {
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return !hasToken() && page?.serverTiming.some(({ name }) => name === KNOWN) === true;
};

/** False until the user's access is known, because each refused request would be written to the audit log. */
export const useMayRead = (): boolean => {
  const { data, isPending } = useAsked();
  return isPending ? isKnownAtOnce() : data?.role !== null;
};

/** Refetches the session. If requests suddenly fail, the user may have to log in again. */
export const askWhoIsHere = (): void =>
  void client.invalidateQueries({ queryKey: [FIRST.session] });

export const useHasRole = (needed: Role): boolean => {
  const role = useSession()?.role;
  return !!role && RANKS.indexOf(role) >= RANKS.indexOf(needed);
};

/** Whether this person may give this order, and this node takes it. */
export const useMayOrder = (needed: Role, method: string, path: string): boolean => {
  const may = useHasRole(needed);
  const { data } = useAnswer<{ readonly paths: Paths }>(may ? '/openapi.json' : undefined);
  return may && data !== undefined && offers(data.paths, method, path);
};
