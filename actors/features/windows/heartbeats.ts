/**
 * Over TLS, the unanswered heartbeats of a WebSocket look like the pieces of a slow request. But they follow a response, and all those
 * of one program have the same size. Most attack tools send random headers or single bytes.
 */
import type { Connections } from './conversation.ts';
import type { Host } from './host.ts';
import type { Segment } from './segment.ts';
import { mayBeUpgraded } from './stalls.ts';

/** A record of TLS 1.3 with a client's empty frame (RFC 6455, 5.2). */
const FRAME_BYTES_MIN = 28;
/** One with the header `X-a: b`, which the original Slowloris repeats. */
const SLOWLORIS_BYTES = 30;
const VARIED = -1;
/** As long as the window in which slow requests are counted. */
const KEPT_S = 60;

/** Follows the segment `p`, with which `client` seems to stall a request, and returns whether it may be a heartbeat. */
export const followHeartbeat = (table: Connections, p: Segment, client: Host): boolean => {
  const bytes = p.payloadBytes;
  if (!mayBeUpgraded(table, table.turn.at)) return false;
  const isAlike = bytes === client.beatBytes || p.second - client.beatSecond > KEPT_S;
  client.beatBytes = isAlike ? bytes : VARIED;
  client.beatSecond = p.second;
  return isAlike && bytes >= FRAME_BYTES_MIN && bytes !== SLOWLORIS_BYTES;
};
