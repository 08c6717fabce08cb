/**
 * Whether a client repeats one request and gets the same response. Legitimate busy programs request or send different things, but
 * these often have one size. So sizes are enough to count a bot at its server, and not to accuse the client itself.
 */
import { REPEATS_MAX, REPEATS_UNIT, UNSEEN_REDIRECT } from '#proto/flow-batch.ts';
import { TLS_WEB_PORTS } from '#proto/service-ports.ts';
import type { Segment } from './segment.ts';
import { isWeb, type Turn } from './turn.ts';

/** A repeated exchange: the request's size or hash, the response's size, and a count that other exchanges reduce. */
type Run = {
  asked: number;
  answerBytes: number;
  length: number;
  /** The response includes the server's part of a TLS handshake. */
  hasHandshake: boolean;
};

/** One run of requests with their answers, and one of whole connections, as they were in `second`. */
export type Repeats = {
  readonly requests: Run;
  readonly connections: Run;
  /** A run of the sizes that flow records and logs show. It only makes its client a bot, and never counts towards a drop. */
  readonly told: Run;
  /** At a server, how many more of the newest requests in flow records came from bots than from other clients. */
  botLead: number;
  /** The hash of what the newest request fetched, and how many more requests fetched the same as the one before than did not. */
  readonly fetches: { newest: number; length: number };
  second: number;
};

export const newRepeats = (): Repeats => ({
  requests: { asked: 0, answerBytes: 0, length: 0, hasHandshake: false },
  connections: { asked: 0, answerBytes: 0, length: 0, hasHandshake: false },
  told: { asked: 0, answerBytes: 0, length: 0, hasHandshake: false },
  botLead: 0,
  fetches: { newest: 0, length: 0 },
  second: 0,
});

export const forgetRepeats = (repeats: Repeats): void => {
  repeats.requests.length = repeats.connections.length = repeats.second = 0;
  repeats.fetches.newest = repeats.fetches.length = repeats.told.length = repeats.botLead = 0;
};

/** The share of a run that is left after a second. A run thus covers about ten seconds, and a monitor's checks never add up. */
const KEPT_SHARE = 0.9;

/** A run loses at least one for each second. Rounding alone takes that only once, however long the client has paused. */
const shorten = (run: { length: number }, seconds: number): void => {
  const kept = Math.floor(run.length * KEPT_SHARE ** seconds);
  run.length = Math.max(0, Math.min(kept, run.length - seconds));
};

/** Flows and logs show less of a request, so their run ages faster. Clients that poll twice a second do not build one up. */
const TOLD_AGING = 2;

const age = (repeats: Repeats, second: number): void => {
  if (second <= repeats.second) return;
  shorten(repeats.requests, second - repeats.second);
  shorten(repeats.connections, second - repeats.second);
  shorten(repeats.told, TOLD_AGING * (second - repeats.second));
  shorten(repeats.fetches, second - repeats.second);
  repeats.second = second;
};

/** A different pair of sizes shortens the run by this much, so nine out of ten exchanges must be equal. */
const OTHER_WEIGHT = 9;
const LENGTH_MAX = REPEATS_MAX * REPEATS_UNIT;
/** Elliptic-curve signatures vary in length by this much. */
const SIGNATURE_SLACK_BYTES = 4;

const extend = (
  run: Run,
  asked: number,
  answerBytes: number,
  hasHandshake = false,
  slackBytes = 0,
): void => {
  // Equal sizes are ignored, because a voice call has them in both directions.
  if (asked === 0 || answerBytes === 0 || asked === answerBytes) return;
  const isSame = asked === run.asked && Math.abs(answerBytes - run.answerBytes) <= slackBytes;
  if (isSame) run.length = Math.min(LENGTH_MAX, run.length + 1);
  else if (run.length >= OTHER_WEIGHT) run.length -= OTHER_WEIGHT;
  else {
    run.asked = asked;
    run.answerBytes = answerBytes;
    run.length = 0;
    run.hasHandshake = hasHandshake;
  }
};

/**
 * A response is counted with the next request, and the last one of a connection has none. It counts if the connection's requests fit
 * the run. Otherwise it is left out, because the size of the last request is not known.
 */
const endsInRun = ({ asked, answerBytes }: Run, turn: Turn): boolean =>
  turn.lastAnswerBytes === answerBytes && turn.initiatorBytes % asked === 0;

/** The hash is 0 if the request is encrypted or may have a body. */
const noteFetch = ({ fetches }: Repeats, hash: number): void => {
  if (hash === 0) return;
  if (hash === fetches.newest) fetches.length = Math.min(LENGTH_MAX, fetches.length + 1);
  // A client that needs two requests for each object, as after a 401, makes progress too.
  else fetches.length = Math.max(0, fetches.length - 1);
  fetches.newest = hash;
};

export const takeFetchBack = ({ fetches }: Repeats): void => {
  fetches.length = Math.max(0, fetches.length - 1);
};

/** Takes back a fetch that the server may have redirected to itself. Clients follow such a loop many times for each request. */
export const noteRedirect = (repeats: Repeats, hash: number): void => {
  if (hash === repeats.fetches.newest || hash === UNSEEN_REDIRECT) takeFetchBack(repeats);
};

/** Replaces the hash of a fetch if only sizes are compared. */
const ANY_FETCH = 1;

/** Follows a packet of a conversation that the client has begun. */
export const noteRepeat = (repeats: Repeats, p: Segment, turn: Turn, isBySize: boolean): void => {
  // A spoofing sender can fake responses through its acknowledgement numbers.
  if (!turn.isProven || !isWeb(turn) || turn.isServiceCall) return;
  age(repeats, p.second);
  const { requests } = repeats;
  const isTls = turn.helloBytes > 0;
  if (turn.asked) {
    const isFirstAnswer = turn.readBytes === turn.answerBytes;
    extend(requests, turn.askedBytes, turn.readBytes, isTls && isFirstAnswer);
    noteFetch(repeats, isBySize ? ANY_FETCH : p.fetchHash);
  }
  if (!turn.closed) return;
  if (endsInRun(requests, turn)) extend(requests, requests.asked, turn.lastAnswerBytes);
  const slackBytes = isTls ? SIGNATURE_SLACK_BYTES : 0;
  extend(repeats.connections, turn.initiatorBytes, turn.answerBytes, isTls, slackBytes);
};

/** Follows a logged request by the hash of its URL. A hash of 0 matches no other request. */
export const noteLoggedRepeat = (repeats: Repeats, p: Segment, turn: Turn, hash: number): void => {
  const { requests } = repeats;
  age(repeats, p.second);
  if (hash === 0) requests.length = Math.max(0, requests.length - OTHER_WEIGHT);
  else extend(requests, hash, turn.readBytes);
  noteFetch(repeats, hash);
};

/** Follows a flow by its bytes in each direction, or a logged request by the sizes of its URL and its response. */
export const noteToldSizes = (
  repeats: Repeats,
  p: Segment,
  asked: number,
  answerBytes: number,
): void => {
  const { told } = repeats;
  age(repeats, p.second);
  const slackBytes = TLS_WEB_PORTS.has(p.destinationPort) ? SIGNATURE_SLACK_BYTES : 0;
  if (asked === 0) told.length = Math.max(0, told.length - OTHER_WEIGHT);
  else extend(told, asked, answerBytes, false, slackBytes);
};

/** A run of this length takes 100 answered requests a second. */
const FLOOD_LENGTH = 1_000;

/** Whether the requests that were answered are a flood by themselves. */
export const isAnsweredFlood = (repeats: Repeats, second: number): boolean => {
  age(repeats, second);
  return repeats.requests.length >= FLOOD_LENGTH;
};

/**
 * A short run loses one request each second, so it grows only if the client is faster than the screens and devices that poll. The
 * jitter of those reaches a lower limit.
 */
const HABIT_LENGTH = 6;

export const isRepeating = (repeats: Repeats, second: number): boolean => {
  age(repeats, second);
  const { requests, connections, told } = repeats;
  return Math.max(requests.length, connections.length, told.length) >= HABIT_LENGTH;
};

const BLOCK_BYTES_MIN = 4_096;
const HEADER_BYTES_MAX = 1_024;
/** TLS records and HTTP/2 frames add less than this share to a block. */
const FRAMING_SHARE_MAX = 1 / 100;

/** Whether a response has the size of a power of two and its headers. */
const isBlock = (answerBytes: number): boolean => {
  const block = 2 ** (31 - Math.clz32(answerBytes));
  const extraMax = HEADER_BYTES_MAX + FRAMING_SHARE_MAX * block;
  return block >= BLOCK_BYTES_MIN && answerBytes - block <= extraMax;
};

/** The certificates and keys of a TLS handshake often add up to the size of a small block. */
const HANDSHAKE_BYTES_MAX = 32_768;

/** A program that reads a large file by range requests gets a different block each time, although all sizes are the same. */
const lengthUnlessBlocks = ({ length, answerBytes, hasHandshake }: Run): number => {
  if (hasHandshake && answerBytes < HANDSHAKE_BYTES_MAX) return length;
  return length > 0 && isBlock(answerBytes) ? 0 : length;
};

/**
 * How many of the `requestCount` requests since `fromSecond` repeated work that the server had just done, in REPEATS_UNIT. They were
 * seen to fetch the same thing, or each had a TLS handshake of its own.
 */
export const repeatsAmong = (
  repeats: Repeats,
  requestCount: number,
  fromSecond: number,
): number => {
  // The count is negative if turns of an earlier TLS handshake were taken back. In the record's byte, that would wrap to the maximum.
  if (repeats.second < fromSecond || requestCount <= 0) return 0;
  const { requests, connections, fetches } = repeats;
  const connectionCount = lengthUnlessBlocks(connections);
  const longest = Math.max(lengthUnlessBlocks(requests), connectionCount);
  const handshakes = connections.hasHandshake ? connectionCount : 0;
  const sameCount = Math.max(handshakes, Math.min(longest, fetches.length));
  return Math.floor(Math.min(requestCount, sameCount) / REPEATS_UNIT);
};
