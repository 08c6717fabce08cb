/** An echo reply returns the payload of its request (RFC 792). A larger one carries data of its own, as in an ICMP tunnel. */
import { type Connections, E, OPEN_PINGS } from './conversation.ts';
import type { Segment } from './segment.ts';

/** Remembers the size of an echo request in place of the oldest, because pings of several sizes may be under way at once. */
export const expectEcho = ({ words }: Connections, at: number, bytes: number): void => {
  let moved = bytes;
  for (let i = 0; i < OPEN_PINGS.length && moved !== 0; i += 1) {
    const older = words[at + OPEN_PINGS[i]!]!;
    words[at + OPEN_PINGS[i]!] = moved;
    moved = older;
  }
};

/** Whether an unanswered request had exactly this size. It is forgotten, so that it excuses only one reply. */
const spendRequest = ({ words }: Connections, at: number, bytes: number): boolean => {
  for (const word of OPEN_PINGS) {
    if (words[at + word] !== bytes) continue;
    words[at + word] = 0;
    return true;
  }
  return false;
};

/**
 * Stores the size of the newest echo request in `E.bytes`, and compares replies with it. If the first reply was seen before its request,
 * a larger one may belong to the next request, so its size waits in `E.answerBytes`.
 */
export const followEcho = (table: Connections, at: number, p: Segment): void => {
  const { turn, words } = table;
  if (turn.fromInitiator) {
    if (!p.echoRequest) return;
    turn.isSwollen = words[at + E.answerBytes]! > p.payloadBytes;
    words[at + E.answerBytes] = 0;
    words[at + E.bytes] = p.payloadBytes;
    return expectEcho(table, at, p.payloadBytes);
  }
  if (!p.echoAnswer || spendRequest(table, at, p.payloadBytes)) return;
  if (p.payloadBytes <= words[at + E.bytes]!) return;
  if (words[at + E.beganWithReply] === 1) words[at + E.answerBytes] = p.payloadBytes;
  else turn.isSwollen = true;
};
