/**
 * Decides what becomes of a message: it enters the mempool, goes to the dead-letter queue, is held
 * back, or is known already. The consumer may move past a record only when its message is
 * committed or dead-lettered.
 */
import { EMPTY, fromHex, hex } from '#proto/bytes.ts';
import { txIdBytes } from '#proto/consensus/transaction.ts';
import { rolesBy } from '#proto/roles.ts';
import { DLQ_HEADERS } from '#proto/wire/topics.ts';
import type { NonceSighting, VerifiedMessage } from '#proto/wire/verification.ts';
import { publish, unpublished } from '#runtime/bus/publisher.ts';
import { done } from '#runtime/bus/subscription.ts';
import { type Item, judge, producerOf, severityOf, transactionOf } from './intake.ts';
import { admitted, isOverdue, judgedAt } from './lateness.ts';
import { admit, adopt, type Entry, type TopicPosition } from './mempool.ts';
import { findNonce, isDuplicate, nonceKey, rememberNonce, type SeenNonce } from './nonces.ts';
import { giveBack, mayEnter } from './pace.ts';
import { reportAccepted, reportRejected, reportUncommitted } from './reports.ts';
import type { Chain, Fx, Held, State, Waiting } from './state.ts';

export const finish = (state: State, place: TopicPosition): void => {
  const lane = state.lanes.get(place.topic);
  if (lane !== undefined) done(lane.sub, place.partition, place.offset);
};

export type Fault = { readonly code: string; readonly detail: string };

/**
 * The sender chooses the key of a record and parts of a detail. A text in a message to the bus has
 * at most 32 KiB, so both are cut off here.
 */
const LETTER_TEXT_CHARS_MAX = 1024;

/**
 * Publishes the original bytes to the dead-letter queue. The record is finished when the bus has
 * taken the dead letter.
 */
export const bury = (
  state: State,
  item: Pick<Item, 'bytes' | 'key'>,
  place: TopicPosition,
  { code, detail }: Fault,
  fx: Fx,
): void => {
  fx.emit('stage_rejected', 1);
  const headers = {
    [DLQ_HEADERS.code]: code,
    [DLQ_HEADERS.detail]: detail.slice(0, LETTER_TEXT_CHARS_MAX),
    [DLQ_HEADERS.topic]: place.topic,
    [DLQ_HEADERS.partition]: String(place.partition),
    [DLQ_HEADERS.offset]: String(place.offset),
  };
  const key = item.key.slice(0, LETTER_TEXT_CHARS_MAX);
  publish(state.letters, { key, value: item.bytes, headers, settles: place }, fx);
};

/** Makes a dead letter of a verified transaction that no block will carry, and reports that. One from a peer has no record to bury. */
export const buryUncommitted = (
  state: State,
  entry: Pick<Entry, 'tx' | 'key' | 'place'>,
  fault: Fault,
  fx: Fx,
  atMs: number,
): void => {
  if (entry.place === null) return;
  bury(state, { bytes: entry.tx.bytes, key: entry.key }, entry.place, fault, fx);
  reportUncommitted(state, entry, fault.code, atMs);
};

const isBuried = ({ letters }: State, place: TopicPosition): boolean =>
  unpublished(letters).some(
    ({ settles }) =>
      settles !== null &&
      settles.topic === place.topic &&
      settles.partition === place.partition &&
      settles.offset === place.offset,
  );

/**
 * Describes an earlier use of a nonce for the wire format's nonce check. A nonce known only from a
 * peer counts as the nonce of this record, because the peer has read the same record.
 */
const sighting = (
  seen: SeenNonce | undefined,
  place: TopicPosition | null,
): NonceSighting | undefined => {
  if (seen === undefined) return undefined;
  const contentHash = fromHex(seen.contentHash);
  const at = seen.place ?? place;
  if (at === null || (place !== null && at.topic !== place.topic)) return { contentHash };
  return { contentHash, position: { partition: at.partition, offset: at.offset } };
};

/** A message with the results of the lookups that precede its checks. */
type Looked = {
  readonly item: Item;
  /** For each of its signatures, whether it verifies. */
  readonly results: readonly boolean[];
  /** Whether the chain has its content. */
  readonly known: boolean;
  /** What another process of this validator has seen of its nonce. */
  readonly shared?: SeenNonce | undefined;
};

/** Runs all checks of the wire format, with the memory and the clock of this validator. */
const verdict = (
  state: State,
  chain: Chain,
  { item, results, known, shared }: Looked,
  atMs: number,
  withMemory = true,
) => {
  const { place } = item;
  const { parameters } = chain.context;
  let nonce = '';
  return judge(item, results, state.verify, {
    crypto: state.crypto,
    nowMs: judgedAt(state, item, known, atMs),
    timeSkewMs: parameters.blockTimeSkewMs,
    roleOf: rolesBy(chain.roles),
    detectorsMayPropose: parameters.detectorsMayPropose,
    nonceSeen: (producerId, bytes) => {
      nonce = nonceKey(hex(producerId), hex(bytes));
      return withMemory ? sighting(findNonce(state.nonces, nonce) ?? shared, place) : undefined;
    },
    contentKnown: (contentHash) => withMemory && isDuplicate(state.nonces, nonce, hex(contentHash)),
    ...(place !== null && { position: { partition: place.partition, offset: place.offset } }),
  });
};

const remember = (
  state: State,
  { message }: VerifiedMessage,
  place: TopicPosition | null,
  atMs: number,
): void =>
  rememberNonce(
    state.nonces,
    nonceKey(hex(message.producerId), hex(message.nonce)),
    { contentHash: hex(message.contentHash), place },
    atMs,
  );

const accepted = (state: State, message: VerifiedMessage, fx: Fx, atMs: number): void => {
  if (message.kind === 'anomaly') fx.emit('stage_admitted', 1);
  reportAccepted(state, message, atMs);
};

/** Finishes the record of a verified message that the chain has already. */
export const finishKnown = (
  state: State,
  { item: { place }, message }: Waiting,
  fx: Fx,
  atMs: number,
): void => {
  remember(state, message, place, atMs);
  if (place !== null) finish(state, place);
  accepted(state, message, fx, atMs);
};

/** In the mempool, such a message would keep the validators busy until it expires. One from a peer is dropped without a dead letter. */
const refuseOversized = (state: State, item: Item, limit: number, fx: Fx, atMs: number): void => {
  const { place, key, bytes } = item;
  if (place === null) return fx.emit('forwarded_rejected', 1);
  const detail = `${bytes.length} bytes, and a block holds ${limit} (blockBytesMax of the genesis)`;
  const entry = { tx: transactionOf(item), key, place };
  buryUncommitted(state, entry, { code: 'too-large', detail }, fx, atMs);
};

/** Puts a verified message into the mempool or refuses it for good, or returns what it has to wait for. */
export const enter = (
  state: State,
  chain: Chain,
  { item, message }: Waiting,
  fx: Fx,
  atMs: number,
): 'entered' | Held['lacks'] => {
  const { blockBytesMax } = chain.context.parameters;
  if (item.bytes.length > blockBytesMax) {
    refuseOversized(state, item, blockBytesMax, fx, atMs);
    return 'entered';
  }
  const producer = producerOf(message);
  const own = item.place !== null;
  const quota = chain.quotas.get(producer) ?? 0;
  const overdue = own && isOverdue(state, chain, item.tsMs, atMs);
  const pace = own ? mayEnter(state.pace, producer, quota, atMs, overdue) : 'yes';
  if (pace !== 'yes') return pace === 'quota' ? 'quota' : 'room';
  const tx = transactionOf(item);
  const txId = txIdBytes(tx, state.crypto);
  const candidate = {
    txId: hex(txId),
    contentHash: hex(message.message.contentHash),
    tx,
    key: item.key,
    severity: severityOf(message),
    tsMs: item.tsMs,
    admittedMs: atMs,
    place: item.place,
  };
  const admission = admit(state.pool, candidate, overdue);
  switch (admission.outcome) {
    case 'full':
      if (own) giveBack(state.pace, producer, overdue);
      return 'room';
    case 'present': {
      const { entry } = admission;
      if (item.place === null) break;
      if (entry.place === null) {
        adopt(state.pool, entry.txId, item.place, item.key);
        break;
      }
      // Both copies were held back, so neither was known when the other was judged.
      const code = entry.txId === hex(txId) ? 'replayed' : 'duplicate';
      bury(state, item, item.place, { code, detail: 'another record has the same content' }, fx);
      return 'entered';
    }
    default:
      state.fresh.push({ tx, txId, own });
      admitted(state, chain, item.tsMs, atMs);
      if (admission.evicted.length > 0) fx.emit('evicted', admission.evicted.length);
  }
  remember(state, message, item.place, atMs);
  if (own) accepted(state, message, fx, atMs);
  return 'entered';
};

const LOG_AGAIN_MS = 600_000;
const isLogged = (lastMs: number | undefined, atMs: number): boolean =>
  lastMs !== undefined && Math.abs(atMs - lastMs) < LOG_AGAIN_MS;

const STRANGER =
  'records are rejected because the genesis does not let their key send them: a producer has the wrong key, or another ' +
  'deployment uses these topics, and then each needs its own bus.topics or detections are lost';

/** The validators of another deployment may share our consumer group, and then move its offsets past records that we have not read. */
const logStranger = (state: State, item: Item, detail: string, fx: Fx, atMs: number): void => {
  if (isLogged(state.strangerLoggedMs, atMs)) return;
  state.strangerLoggedMs = atMs;
  fx.log('warn', STRANGER, { key: hex(item.claims[0]?.publicKey ?? EMPTY), detail });
};

const WRONG_CLOCK =
  'records are rejected because their timestamps are far from the time at which the bus received them: ' +
  'unless they were replayed or delayed by an outage of the bus, correct the clock of the producer with this key, or that of the bus';

/**
 * A site whose clock is wrong loses every detection, and its own log and status show nothing of that. A record that was in flight when
 * Kafka went down looks the same, because it is sent until the broker answers. The signer sends that detection again with a new time.
 */
const logWrongClock = (state: State, chain: Chain, item: Item, fx: Fx, atMs: number): void => {
  const aheadMs = item.tsMs - item.sentMs;
  if (Math.abs(aheadMs) <= chain.context.parameters.blockTimeSkewMs) return;
  if (isLogged(state.clockLoggedMs, atMs)) return;
  state.clockLoggedMs = atMs;
  const key = hex(item.claims[0]?.publicKey ?? EMPTY);
  fx.log('warn', WRONG_CLOCK, { key, aheadS: Math.round(aheadMs / 1000) });
};

/**
 * The chain does not remember old orders, so a validator that reads one late cannot tell whether the others have committed it. The
 * usual detail would blame the sender's clock and suggest that the order is not in force.
 */
const explained = (fault: Fault, chain: Chain, item: Item, atMs: number): Fault => {
  const { kind, sentMs, tsMs } = item;
  const wasOnTime = Math.abs(sentMs - tsMs) <= chain.context.parameters.blockTimeSkewMs;
  const isReadLate = wasOnTime && atMs > Math.max(sentMs, tsMs);
  if (kind !== 'policy' || fault.code !== 'timestamp' || !isReadLate) return fault;
  const detail = `read ${atMs - sentMs} ms after the time of its record; validators that read it earlier may have committed it`;
  return { ...fault, detail };
};

/** Judges a record of a topic whose signatures have been verified. */
export const receive = (
  state: State,
  chain: Chain,
  looked: Looked,
  fx: Fx,
  atMs: number,
): Held | undefined => {
  const { item, known } = looked;
  const { place } = item;
  if (place === null) throw new Error('a forwarded message on the way of the records');
  let judged = verdict(state, chain, looked, atMs);
  if (!judged.ok && judged.error.code === 'redelivered') {
    if (isSettled(state, item, place, known)) {
      // A record that is read twice is open twice. This finishes only one of them, so the mark still waits for the other.
      finish(state, place);
      return undefined;
    }
    judged = verdict(state, chain, looked, atMs, false);
  }
  if (!judged.ok) {
    const { code, detail } = judged.error;
    bury(state, item, place, explained(judged.error, chain, item, atMs), fx);
    if (code === 'unknown-producer') logStranger(state, item, detail, fx, atMs);
    if (code === 'timestamp') logWrongClock(state, chain, item, fx, atMs);
    if (!known) reportRejected(state, item, code, atMs);
    return undefined;
  }
  const waiting = { item, message: judged.value };
  if (known) {
    finishKnown(state, waiting, fx, atMs);
    return undefined;
  }
  const outcome = enter(state, chain, waiting, fx, atMs);
  if (outcome === 'entered') return undefined;
  const txId = hex(txIdBytes(transactionOf(item), state.crypto));
  return { ...waiting, txId, lacks: outcome, triedMs: atMs };
};

/** Whether nothing is left to do for a record that was read before. */
const isSettled = (state: State, item: Item, place: TopicPosition, known: boolean): boolean => {
  const content = hex(item.contentHash ?? EMPTY);
  const entry = state.pool.byContent.get(content);
  if (entry?.place === null) return false; // It came from a peer, and `enter` makes it our own.
  if (entry !== undefined || isBuried(state, place)) return true;
  const seen = findNonce(state.nonces, state.nonces.contents.get(content) ?? '');
  return known && seen?.place !== null;
};

/**
 * Judges a transaction from a peer. It is verified in full like our own, but dropped without a dead
 * letter if it fails.
 */
export const receiveForwarded = (
  state: State,
  chain: Chain,
  item: Item,
  results: readonly boolean[],
  known: boolean,
  fx: Fx,
  atMs: number,
): void => {
  if (known) return;
  const judged = verdict(state, chain, { item, results, known }, atMs);
  if (judged.ok) {
    const outcome = enter(state, chain, { item, message: judged.value }, fx, atMs);
    if (outcome !== 'entered') fx.emit('forwarded_dropped', 1);
    return;
  }
  const { code } = judged.error;
  if (code !== 'redelivered' && code !== 'replayed' && code !== 'duplicate') {
    fx.emit('forwarded_rejected', 1);
  }
};
