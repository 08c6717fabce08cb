/** One finished flow as the habits of its host see it. A flow whose source could not measure the necessary fields is ignored. */
import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { DOUBT } from '#proto/doubts.ts';
import { isExchange } from '#proto/exchange.ts';
import {
  F,
  FEATURE_COUNT,
  FLOW,
  FLOW_MARK,
  flowCloseReason,
  flowHandshake,
} from '#proto/flow-batch.ts';
import { type Address, CLIENT_PORT_FROM, TCP, UDP } from '#proto/ip.ts';
import { addressAt, digitsAt } from '#proto/known-addresses.ts';
import { type Asks, asksOf } from './asks.ts';
import { isAskedByTheClock } from './services.ts';

export type Contact = {
  readonly from: Address;
  readonly to: Address;
  /** The same addresses as map keys. */
  readonly source: string;
  readonly target: string;
  readonly fromPort: number;
  readonly toPort: number;
  readonly protocol: number;
  /** Capture time, s. */
  readonly beganS: number;
  readonly endedS: number;
  /** The source passes its flows on about when they end. A table may have them in any order. */
  readonly isInOrder: boolean;
  /** The connection began with this flow. Long connections are split into several flows. */
  readonly isBegun: boolean;
  /** The flow is known to be a later part of its connection. If the source shows no flags, neither this nor `isBegun` holds. */
  readonly isLater: boolean;
  /** The flow timeout has cut the connection, which goes on in another flow. Only packets show that. */
  readonly isCut: boolean;
  /**
   * Payload bytes that the initiator sent and received, without retransmissions if packets showed them. Both are NaN if only DNS
   * names were logged, and `downBytes` is NaN if the responses were not recorded.
   */
  readonly upBytes: number;
  readonly downBytes: number;
  /** The number of the initiator's segments with payload, and the number of pauses that the responder ended. */
  readonly upSegments: number;
  readonly wakes: number;
  /** All packets of the initiator. Exporters and logs count only these, and their `upSegments` is NaN. */
  readonly upPackets: number;
  readonly asks: Asks | undefined;
  /** The flow may be a beacon: it is not recognisable as DNS, fails `isStated`, and does not go to a routinely polled port. */
  readonly isCall: boolean;
  /** Bits of CLUE, and a hash of the last requested HTTP path. */
  readonly clues: number;
  readonly path: number;
  /** Bits of DOUBT. */
  readonly doubts: number;
  /** Bits of CONTEXT. */
  readonly context: number;
  /** The number of pauses of about equal length between its messages. */
  readonly beats: number;
  /** The longest pause between two packets of the initiator, s. */
  readonly pauseMaxS: number;
};

const DNS_PORT = 53;
const { get, size, offset } = FLOW;
const UNUSABLE = FLOW_MARK.addressUnknown | FLOW_MARK.timeUnknown | FLOW_MARK.oneWay;
const MINUTE_US = 60e6;

/** Whether all of these clues (proto/clues.ts) were seen. */
export const has = ({ clues }: Contact, ...wanted: readonly number[]): boolean =>
  wanted.every((clue) => (clues & clue) !== 0);

const ODD = DOUBT.sealed | DOUBT.masked | DOUBT.agentless | DOUBT.pretends;

/** Whether the request carries only an encoded cookie, which a fake browser has generated itself. */
export const isCoded = ({ clues, doubts }: Pick<Contact, 'clues' | 'doubts'>): boolean =>
  (clues & (CLUE.asks | CLUE.sends)) === CLUE.asks && (doubts & DOUBT.sealed) !== 0;

/** Whether an HTTP client identifies itself, sends readable content, and shows no suspicious sign. */
export const isOpen = ({ doubts }: Pick<Contact, 'doubts'>): boolean =>
  (doubts & DOUBT.stated) !== 0 && (doubts & ODD) === 0;

/** Like `isOpen`, but the server must also be contacted by name. */
export const isStated = ({ clues, doubts }: Pick<Contact, 'clues' | 'doubts'>): boolean =>
  isOpen({ doubts }) && (clues & CLUE.numbered) === 0;

/** Whether the first payload matches no known protocol. */
export const isUnheard = (contact: Contact): boolean =>
  has(contact, CLUE.unheard) && !has(contact, CLUE.hello);

/** Pauses that vary by more than this come from people or from real work, not from a timer. */
const BEAT_SPREAD_MAX = 0.2;

const beatsOf = (vectors: Float32Array, first: number): number => {
  const pauseUs = vectors[first + F.idle_mean] ?? 0;
  const spreadUs = vectors[first + F.idle_std] ?? 0;
  if (!(pauseUs > 0 && spreadUs <= BEAT_SPREAD_MAX * pauseUs)) return 0;
  const lastsUs = vectors[first + F.flow_duration] ?? 0;
  const busyUs = vectors[first + F.active_mean] ?? 0;
  // A flow that is active most of the time has no heartbeat. A single pause counts only if it takes at least half of the flow.
  const isQuiet = spreadUs > 0 ? busyUs <= pauseUs : pauseUs >= lastsUs / 2;
  return isQuiet ? Math.floor(lastsUs / pauseUs) : 0;
};

/** These signs identify a known program by its message format, in either direction and at any point of a connection. */
const KNOWN_FORM = DOUBT.stockName | DOUBT.mine;

/** If only one direction was recorded, its payload can prove the connection: an HTTP request, for example, needs one. */
const isHalfHeard = (clues: number, doubts: number): boolean =>
  (clues & (CLUE.asks | CLUE.tells)) !== 0 || (doubts & DOUBT.stockName) !== 0;

/**
 * If the capture starts in the middle of a connection, the server may be mistaken for the initiator. Programs with a known message
 * format use it in both directions, so their flows can be reversed. Other such flows are ignored: a server's response would count as
 * an upload in an unknown protocol, and its client as the suspicious server.
 */
const turned = (contact: Contact): Contact | undefined => {
  const { from, to, source, target, fromPort, toPort, upBytes, downBytes } = contact;
  if (contact.isBegun || fromPort >= CLIENT_PORT_FROM || toPort < CLIENT_PORT_FROM) return contact;
  if ((contact.doubts & KNOWN_FORM) === 0) {
    return (contact.context & CONTEXT.backwards) === 0 ? contact : undefined;
  }
  return {
    ...{ ...contact, from: to, to: from, source: target, target: source },
    ...{ fromPort: toPort, toPort: fromPort, upBytes: downBytes, downBytes: upBytes },
  };
};

/** Only answered flows become contacts. Failed attempts can be arbitrarily many, and other detectors handle them. */
export const contactOf = (
  view: DataView,
  row: number,
  vectors: Float32Array,
): Contact | undefined => {
  const protocol = get.protocol(view, row);
  if (protocol !== TCP && protocol !== UDP) return undefined;
  const isHalf = get.forwardPackets(view, row) === get.packets(view, row);
  const [clues, doubts] = [get.clues(view, row), get.doubts(view, row)];
  if (isHalf && !(protocol === TCP && isHalfHeard(clues, doubts))) return undefined;
  const marks = get.marks(view, row);
  if ((marks & UNUSABLE) !== 0 || isExchange(view, row)) return undefined;
  const isName = (marks & FLOW_MARK.excerpt) !== 0;
  const isUnproved = protocol === TCP && flowHandshake(view, row) !== 'complete';
  if (isUnproved && !isName && !isHalf) return undefined;
  const first = row * FEATURE_COUNT;
  const upBytes =
    (vectors[first + F.totlen_fwd_pkts] ?? Number.NaN) - get.forwardResentBytes(view, row);
  const heardBytes =
    (vectors[first + F.totlen_bwd_pkts] ?? Number.NaN) - get.backwardResentBytes(view, row);
  if (!isName && !Number.isFinite(upBytes + heardBytes)) return undefined;
  const downBytes = isHalf ? Number.NaN : heardBytes;
  const beganUs = get.firstUs(view, row);
  // Flow tables whose timestamps have no seconds would make all traffic look periodic.
  if (beganUs % MINUTE_US === 0) return undefined;
  const toPort = get.destinationPort(view, row);
  const asks = asksOf(view, row);
  const isUsual = isAskedByTheClock(toPort) && (clues & CLUE.lone) === 0;
  const isRow = flowCloseReason(view, row) === 'row';
  // Imported flow records do not contain the queried DNS names.
  const isUntold = toPort === DNS_PORT && isRow;
  return turned({
    from: addressAt(view, row * size + offset.source),
    to: addressAt(view, row * size + offset.destination),
    source: digitsAt(view, row * size + offset.source),
    target: digitsAt(view, row * size + offset.destination),
    protocol,
    upBytes,
    downBytes,
    upSegments: vectors[first + F.fwd_act_data_pkts] ?? 0,
    upPackets: get.forwardPackets(view, row),
    wakes: get.wakes(view, row),
    fromPort: get.sourcePort(view, row),
    toPort,
    beganS: beganUs / 1e6,
    endedS: get.lastUs(view, row) / 1e6,
    isInOrder: !isRow || (marks & FLOW_MARK.exported) !== 0,
    asks,
    isCall: asks === undefined && !isUntold && !isStated({ clues, doubts }) && !isUsual,
    context: get.context(view, row),
    clues,
    doubts,
    beats: beatsOf(vectors, first),
    pauseMaxS: (vectors[first + F.fwd_iat_max] ?? 0) / 1e6,
    path: asks === undefined ? get.domainHead(view, row) : 0,
    isLater: protocol === TCP && vectors[first + F.syn_flag_cnt] === 0,
    isCut: flowCloseReason(view, row) === 'active',
    isBegun: protocol === UDP || (vectors[first + F.syn_flag_cnt] ?? 0) > 0,
  });
};
