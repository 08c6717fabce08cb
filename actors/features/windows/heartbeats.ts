/**
 * Over TLS, the unanswered heartbeats of a WebSocket look like the pieces of a slow request. But they follow a response. Where
 * that cannot be told from session tickets, their size decides: it is the same for all heartbeats of most programs, while
 * most attack tools send random headers or single bytes.
 */
import type { Connections } from './conversation.ts';
import type { Host } from './host.ts';
import type { Segment } from './segment.ts';
import { hasResponded, isReplyUnclear, mayBeUpgraded } from './stalls.ts';

/** A record of TLS 1.3 with a client's empty frame (RFC 6455, 5.2). */
const FRAME_BYTES_MIN = 28;
/** One with the header `X-a: b`, which the original Slowloris repeats. */
const SLOWLORIS_BYTES = 30;
/** Its successors put a number of up to four digits there. Longer pieces are as likely to be messages in JSON. */
const NUMBERED_BYTES_MAX = 33;
const VARIED = -1;
/** As long as the window in which slow requests are counted. */
const KEPT_S = 60;
/** Random headers are hardly ever alike more often in a row. */
const BY_CHANCE_MAX = 40;

/**
 * Follows the segment `p`, which has counted as a slow request of `client`, and returns the correction of that count. A heartbeat is
 * taken back, and without a certain response it counts after all if a piece of another size follows.
 */
export const followHeartbeat = (table: Connections, p: Segment, client: Host): number => {
  const bytes = p.payloadBytes;
  if (bytes >= FRAME_BYTES_MIN && hasResponded(table, table.turn.at)) return -1;
  if (!mayBeUpgraded(table, table.turn.at)) return 0;
  if (bytes > NUMBERED_BYTES_MAX && isReplyUnclear(table, table.turn.at)) return -1;
  const isFirst = p.second - client.beats.second > KEPT_S;
  const excused = isFirst ? 0 : client.beats.count;
  const isFrame = bytes >= FRAME_BYTES_MIN && bytes !== SLOWLORIS_BYTES;
  const isBeat = isFrame && (isFirst || bytes === client.beats.bytes);
  client.beats.bytes = isBeat ? bytes : VARIED;
  client.beats.second = p.second;
  client.beats.count = isBeat ? Math.min(BY_CHANCE_MAX, excused + 1) : 0;
  return isBeat ? -1 : excused;
};
