/**
 * Clients reconnect their WebSockets in a loop while the application is down. The error pages that they then get from its proxy are the
 * cause of their traffic, so they count neither as requested pages nor as harm that the clients have done.
 */
import { PACKET_MARK, SPEECH } from '#proto/flow-batch.ts';
import { type Connections, E } from './conversation.ts';
import type { Segment } from './segment.ts';
import { SMALL_BYTES } from './ssh-logins.ts';

/** A value of `E.upgrade` that means neither a login nor a postponed request. */
const ASKED = SMALL_BYTES - 1;

/** Whether the newest request of the connection opens a WebSocket. */
export const isUpgrading = ({ words }: Connections, at: number): boolean =>
  words[at + E.upgrade] === ASKED;

/** Follows the web request `p`. */
export const heedUpgrade = (table: Connections, at: number, p: Segment): void => {
  // An SSH client can make a segment look like a request. Its next refusal would then be taken for a login.
  if (table.words[at + E.speech] === SPEECH.ssh) return;
  if ((p.webMarks & PACKET_MARK.webSocket) !== 0) table.words[at + E.upgrade] = ASKED;
  else if (isUpgrading(table, at)) table.words[at + E.upgrade] = SMALL_BYTES;
};
