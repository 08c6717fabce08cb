/**
 * Finds the addresses that regularly send datagrams to the host, such as a shared resolver, a switch that mirrors traffic, or a host
 * that sends its log. UDP has no handshake to prove an address, but a sender that was active well before an attack is not part of it.
 * The firewall records senders, and limits let the regular ones through like TCP clients. Pure but for its memory.
 */
import type { Contents, Element } from './set-elements.ts';

/** The firewall forgets a sender after this long without an unmetered packet from it. */
export const TALKER_MS = 600_000;
/** How long a sender must have been active to count as regular. An attack is detected within seconds. */
export const REGULAR_MS = 300_000;
/** A longer silence resets a sender's age. A flooder is recorded before its limit starts and after it ends, but not in between. */
export const SILENT_MS = 60_000;
export const CLIENT_MS = 3_600_000;

export const regulars = () => {
  /** When each sender became active, Unix ms. */
  let since = new Map<string, number>();
  return {
    /** Takes the senders that the firewall shows at `atMs`, and returns the ones that limits should let through. */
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
