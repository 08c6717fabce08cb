/** One finished flow as the habits of its host see it. A flow whose source could not measure the necessary fields is ignored. */
import { CLUE } from '#proto/clues.ts';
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
import { type Address, CLIENT_PORT_FROM } from '#proto/ip.ts';
import { addressAt, digitsAt } from '#proto/known-addresses.ts';
import { type Asks, asksOf } from './asks.ts';
import { isAskedByTheClock } from './services.ts';

export type Contact = {
  readonly from: Address;
  readonly to: Address;
  /** The same as keys. */
  readonly source: string;
  readonly target: string;
  readonly fromPort: number;
  readonly toPort: number;
  readonly protocol: number;
  /** Capture time, s. */
  readonly beganS: number;
  readonly endedS: number;
  /** It began with this flow; long conversations are cut into several. */
  readonly isBegun: boolean;
  /** Payload that the initiator sent and got, bytes; NaN where only names were told, the second also where answers were not recorded. */
  readonly upBytes: number;
  readonly downBytes: number;
  /** Segments with payload of the initiator, and pauses that the other side ended. */
  readonly upSegments: number;
  readonly wakes: number;
  readonly asks: Asks | undefined;
  /** It may be a call for orders: no question to a name server, as far as the source tells them apart, nothing that is stated, and not usual by the clock. */
  readonly isCall: boolean;
  /** Bits of CLUE, and a hash of the path that was asked of a web server last. */
  readonly clues: number;
  readonly path: number;
  /** Bits of DOUBT. */
  readonly doubts: number;
  /** Bits of CONTEXT. */
  readonly context: number;
  /** Pauses of about the same length between its words. */
  readonly beats: number;
  /** The longest pause between two packets of the initiator, s. */
  readonly pauseMaxS: number;
};

const DNS_PORT = 53;
const TCP = 6;
const UDP = 17;
const { get, size, offset } = FLOW;
const UNUSABLE = FLOW_MARK.addressUnknown | FLOW_MARK.timeUnknown | FLOW_MARK.oneWay;
const MINUTE_US = 60e6;

/** Whether all of these clues (proto/clues.ts) were seen. */
export const has = ({ clues }: Contact, ...wanted: readonly number[]): boolean =>
  wanted.every((clue) => (clues & clue) !== 0);

const ODD = DOUBT.sealed | DOUBT.masked | DOUBT.agentless | DOUBT.pretends;

/** It brings nothing but a coded cookie, which a false browser has written itself. */
export const isCoded = ({ clues, doubts }: Pick<Contact, 'clues' | 'doubts'>): boolean =>
  (clues & (CLUE.asks | CLUE.sends)) === CLUE.asks && (doubts & DOUBT.sealed) !== 0;

/** A program that names itself tells a web server something that anybody may read, and nothing speaks against it. */
export const isOpen = ({ doubts }: Pick<Contact, 'doubts'>): boolean =>
  (doubts & DOUBT.stated) !== 0 && (doubts & ODD) === 0;

/** ... and the server has a name. */
export const isStated = ({ clues, doubts }: Pick<Contact, 'clues' | 'doubts'>): boolean =>
  isOpen({ doubts }) && (clues & CLUE.numbered) === 0;

/** Its first words are of no protocol that is known here. */
export const isUnheard = (contact: Contact): boolean =>
  has(contact, CLUE.unheard) && !has(contact, CLUE.hello);

/** Pauses that differ by more are those of people, or of work. */
const BEAT_SPREAD_MAX = 0.2;

const beatsOf = (vectors: Float32Array, first: number): number => {
  const pauseUs = vectors[first + F.idle_mean] ?? 0;
  const spreadUs = vectors[first + F.idle_std] ?? 0;
  if (!(pauseUs > 0 && spreadUs <= BEAT_SPREAD_MAX * pauseUs)) return 0;
  const lastsUs = vectors[first + F.flow_duration] ?? 0;
  const busyUs = vectors[first + F.active_mean] ?? 0;
  // Who talks most of the time, and pauses now and then, has no rhythm; one pause shows none unless it is nearly all there is.
  const isQuiet = spreadUs > 0 ? busyUs <= pauseUs : pauseUs >= lastsUs / 2;
  return isQuiet ? Math.floor(lastsUs / pauseUs) : 0;
};

/** Known programs speak in a form that tells who they are on either side of a conversation, and wherever it was begun. */
const KNOWN_FORM = DOUBT.stockName | DOUBT.mine;

/** Where only one side was recorded, words tell that there is another: nobody asks for a page without a connection. */
const isHalfHeard = (clues: number, doubts: number): boolean =>
  (clues & (CLUE.asks | CLUE.tells)) !== 0 || (doubts & DOUBT.stockName) !== 0;

/**
 * Where the recording begins later than the conversation, the server may be the first that is heard. Programs that are known by the form
 * of their words speak the same in both directions, so that it can be turned round.
 */
const turned = (contact: Contact): Contact => {
  const { from, to, source, target, fromPort, toPort, upBytes, downBytes } = contact;
  const isLate = !contact.isBegun && (contact.doubts & KNOWN_FORM) !== 0;
  if (!isLate || fromPort >= CLIENT_PORT_FROM || toPort < CLIENT_PORT_FROM) return contact;
  return {
    ...{ ...contact, from: to, to: from, source: target, target: source },
    ...{ fromPort: toPort, toPort: fromPort, upBytes: downBytes, downBytes: upBytes },
  };
};

/** Only what was answered: of attempts in vain there may be any number, and others judge them. */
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
  const upBytes = vectors[first + F.totlen_fwd_pkts] ?? Number.NaN;
  const heardBytes = vectors[first + F.totlen_bwd_pkts] ?? Number.NaN;
  if (!isName && !Number.isFinite(upBytes + heardBytes)) return undefined;
  const downBytes = isHalf ? Number.NaN : heardBytes;
  const beganUs = get.firstUs(view, row);
  // Tables without seconds make everything regular.
  if (beganUs % MINUTE_US === 0) return undefined;
  const toPort = get.destinationPort(view, row);
  const asks = asksOf(view, row);
  const isUsual = isAskedByTheClock(toPort) && (clues & CLUE.lone) === 0;
  // Finished flows come without the names that were asked for in them.
  const isUntold = toPort === DNS_PORT && flowCloseReason(view, row) === 'row';
  return turned({
    from: addressAt(view, row * size + offset.source),
    to: addressAt(view, row * size + offset.destination),
    source: digitsAt(view, row * size + offset.source),
    target: digitsAt(view, row * size + offset.destination),
    protocol,
    upBytes,
    downBytes,
    upSegments: vectors[first + F.fwd_act_data_pkts] ?? 0,
    wakes: get.wakes(view, row),
    fromPort: get.sourcePort(view, row),
    toPort,
    beganS: beganUs / 1e6,
    endedS: get.lastUs(view, row) / 1e6,
    asks,
    isCall: asks === undefined && !isUntold && !isStated({ clues, doubts }) && !isUsual,
    context: get.context(view, row),
    clues,
    doubts,
    beats: beatsOf(vectors, first),
    pauseMaxS: (vectors[first + F.fwd_iat_max] ?? 0) / 1e6,
    path: asks === undefined ? get.domainHead(view, row) : 0,
    isBegun: protocol === UDP || (vectors[first + F.syn_flag_cnt] ?? 0) > 0,
  });
};
