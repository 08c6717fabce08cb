/**
 * Who sends datagrams to the host regularly: a resolver that serves many people, a switch that mirrors traffic, a host that sends
 * its log. UDP has no handshake that would prove such an address, but who was there well before an attack is no part of
 * it. The firewall notes who talks, and these addresses are let through by limits like clients of TCP. Pure but for its memory.
 */
import type { Contents, Element } from './set-elements.ts';

/** The firewall forgets a talker after so long without a packet that no limit looked at. */
export const TALKER_MS = 600_000;
/** How long somebody has to have been there. An attack is noticed within seconds. */
export const REGULAR_MS = 300_000;
/** Who was silent for longer only looks as if it had been there all the time. */
const SILENT_MS = 60_000;
export const CLIENT_MS = 3_600_000;

export const regulars = () => {
  /** Since when each talker has been there, Unix ms. */
  let since = new Map<string, number>();
  return {
    /** `talkers` as the firewall shows them at `atMs`; returns those that limits are to let through. */
    observe: (talkers: Contents, atMs: number): readonly Element[] => {
      since = new Map([...talkers.keys()].map((key) => [key, since.get(key) ?? atMs]));
      return [...talkers].flatMap(([key, expiresMs]) => {
        const isThere = expiresMs - TALKER_MS > atMs - SILENT_MS;
        const isRegular = isThere && atMs - since.get(key)! >= REGULAR_MS;
        return isRegular ? [{ key, expiresMs: atMs + CLIENT_MS }] : [];
      });
    },
  };
};

export type Regulars = ReturnType<typeof regulars>;
