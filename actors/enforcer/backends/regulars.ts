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
/** After a longer silence the count begins anew. A flooder is noted before its limit and again when that ends, but not in between. */
const SILENT_MS = 60_000;
export const CLIENT_MS = 3_600_000;

export const regulars = () => {
  /** Since when each talker has been there, Unix ms. */
  let since = new Map<string, number>();
  return {
    /** `talkers` as the firewall shows them at `atMs`; returns those that limits are to let through. */
    observe: (talkers: Contents, atMs: number): readonly Element[] => {
      const present = [...talkers].filter(
        ([, expiresMs]) => expiresMs - TALKER_MS > atMs - SILENT_MS,
      );
      since = new Map(present.map(([key]) => [key, since.get(key) ?? atMs]));
      return [...since]
        .filter(([, sinceMs]) => atMs - sinceMs >= REGULAR_MS)
        .map(([key]) => ({ key, expiresMs: atMs + CLIENT_MS }));
    },
  };
};

export type Regulars = ReturnType<typeof regulars>;
