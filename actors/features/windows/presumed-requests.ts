/**
 * Estimates web requests, which exporters and tables never report, and logs do not over TLS. A client that sends many requests on one
 * connection sends far more packets than it needs to acknowledge the responses, and they are not full-sized.
 */
import { PADDING_BYTES } from '#proto/features.ts';
import { F, FEATURE_COUNT } from '#proto/flow-batch.ts';
import { TLS_WEB_PORTS } from '#proto/service-ports.ts';
import { countBotFlow } from './bots.ts';
import { C, countAt, FINE_BUCKETS, plus } from './counters.ts';
import type { Facts } from './flow-facts.ts';
import type { Host } from './host.ts';
import { noteToldSizes } from './repeats.ts';
import { isTold } from './told-services.ts';
import { isWeb, type Turn } from './turn.ts';
import type { Windows } from './windows.ts';

const SEGMENT_BYTES = 1_400;
/** The packets that open and close a connection and exchange its keys. */
const OWN_PACKETS = 6;
/** A client may acknowledge each answer by a packet of its own. Where it does not, half of its requests are missed. */
const PACKETS_PER_REQUEST = 2;
/** No request or response is shorter than the minimum. Requests that fill their packets are uploads. */
const MESSAGE_BYTES_MIN = 40;
const REQUEST_BYTES_MAX = SEGMENT_BYTES;

const hasUntoldRequests = (windows: Windows, turn: Turn, facts: Facts): boolean =>
  facts.talked && facts.isConnection && isWeb(turn) && !isTold(windows);

/** A lower bound on the web requests in the current flow, which is row `row` of `vectors`. */
export const presumedRequestsOf = (
  windows: Windows,
  turn: Turn,
  facts: Facts,
  vectors: Float32Array,
  row: number,
): number => {
  if (!hasUntoldRequests(windows, turn, facts)) return 0;
  const at = row * FEATURE_COUNT;
  // In a table, the padded acknowledgements of a feed or an upload must not pass for messages.
  const padding = facts.isExported ? 0 : PADDING_BYTES;
  const initiatorBytes = turn.initiatorBytes - padding * facts.sentPackets;
  const answerBytes = turn.answerBytes - (padding && padding * vectors[at + F.tot_bwd_pkts]!);
  const asking = vectors[at + F.tot_fwd_pkts]! - OWN_PACKETS - answerBytes / SEGMENT_BYTES;
  const answering = vectors[at + F.tot_bwd_pkts]! - OWN_PACKETS;
  const byPackets = Math.min(asking / PACKETS_PER_REQUEST, answering);
  const requests = Math.min(byPackets, Math.min(initiatorBytes, answerBytes) / MESSAGE_BYTES_MIN);
  if (requests > 1) return initiatorBytes > requests * REQUEST_BYTES_MAX ? 0 : requests;
  if (!facts.isExported) return 0;
  // In captures the TLS handshake counts as requests too, so short TLS connections never look like one request each.
  return turn.completed && !TLS_WEB_PORTS.has(windows.segment.destinationPort) ? 1 : 0;
};

/** Spreads the requests evenly over the flow's duration, as far back as floods are counted. */
export const countPresumedRequests = (
  { moment, isInMinutes }: Windows,
  host: Host,
  requests: number,
  { seconds }: Facts,
): void => {
  if (isInMinutes) {
    plus(host, C.requests, requests * Math.min(1, 60 / seconds));
    return;
  }
  const spanS = requests > 1 ? Math.ceil(seconds) : 1;
  for (let back = Math.min(FINE_BUCKETS, spanS) - 1; back >= 0; back -= 1) {
    countAt(host, moment.second - back, moment.timeUs - back * 1e6);
    plus(host, C.requests, requests / spanS);
  }
};

/** A connection that lasts longer may be one of many that end at once, as when their server stops. */
const REPEATED_S_MAX = 2;

/** A bot that reconnects for its requests leaves flows of one size. */
export const countPresumedRepeats = (
  windows: Windows,
  view: DataView,
  client: Host | undefined,
  server: Host,
  facts: Facts,
  requests: number,
): void => {
  const { turn } = windows.connections;
  if (!facts.isExported || !hasUntoldRequests(windows, turn, facts)) return;
  const isBrief = turn.completed && facts.seconds <= REPEATED_S_MAX;
  const suspect = isBrief ? client : undefined;
  // A flow with several requests counts only twice, so that it takes several equal flows to make a bot.
  for (let k = requests >= 2 ? 2 : 1; k > 0 && suspect !== undefined; k -= 1) {
    noteToldSizes(suspect.repeats, windows.segment, turn.initiatorBytes, turn.answerBytes);
  }
  countBotFlow(windows, view, suspect, server, Math.max(1, requests));
};
