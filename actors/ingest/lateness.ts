/**
 * Messages that have waited for a quorum. A block can carry only messages whose timestamps lie within
 * `blockTimeSkewMs` of its header time, which is the clock of the chain. Without a quorum that clock
 * stands still. When the quorum is back, the clock continues from there, and it moves on only as the
 * blocks take up the messages that have waited.
 */
import type { ChainContext } from '#proto/chain-context.ts';
import type { IngestConfig } from './config.ts';
import type { Item } from './intake.ts';
import type { Mempool } from './mempool.ts';

export type Lateness = {
  /** Header time of the newest block. */
  headMs: number;
  /** When this validator last committed a block, by its own clock. */
  committedMs: number;
  /** Whether there was no block for too long and messages from that time still wait. */
  isBehind: boolean;
  /** The latest header time at which a block can carry all waiting messages. 0 means any time. */
  latestMs: number;
  /** How many messages were admitted too late since the chain was last on time. */
  admitted: number;
};

type Chain = { readonly context: ChainContext };
type State = {
  readonly lateness: Lateness;
  readonly config: IngestConfig;
  readonly pool: Mempool;
  readonly chain: Chain | undefined;
};

export const onTime = (): Lateness => ({
  headMs: 0,
  committedMs: 0,
  isBehind: false,
  latestMs: 0,
  admitted: 0,
});

/** Leaves this much time for further blocks, in case one block has no room for all messages. */
const ROOM_MS = 5000;
/** After this time without a commit, a waiting message has not merely been outranked. */
const STILL_MS = 5000;

const skewOf = ({ context }: Chain): number => context.parameters.blockTimeSkewMs;

/** No block can carry a message with a timestamp before this time any more. */
export const oldestOf = ({ lateness }: Pick<State, 'lateness'>, chain: Chain): number =>
  lateness.headMs - skewOf(chain);

/**
 * The time with which the timestamp of a message is compared. A message that was on time when the bus
 * appended it is still admitted if there was no block since then. Such messages hold back the clock
 * of the chain, so their number is bounded. Otherwise a detector that sends old messages all the time
 * would keep new ones out. Only our own clock says that a message is from the future, because that of
 * the bus may be behind. A message whose content is `known` to the chain needs no block any more, so
 * the time since the bus appended it does not count.
 */
export const judgedAt = (
  { lateness, config }: Pick<State, 'lateness' | 'config'>,
  { sentMs, tsMs }: Item,
  known: boolean,
  atMs: number,
): number => {
  if (known) return Math.min(atMs, Math.max(sentMs, tsMs));
  if (lateness.admitted >= config.lateMax) return atMs;
  return Math.min(atMs, Math.max(sentMs, tsMs, lateness.headMs));
};

/**
 * Whether a message is late because the clock of the chain has stood still. It must not wait outside
 * the mempool, because that clock waits only for what is inside.
 */
export const isOverdue = (
  { lateness, config }: Pick<State, 'lateness' | 'config'>,
  chain: Chain,
  tsMs: number,
  atMs: number,
): boolean =>
  lateness.admitted < config.lateMax && Math.max(tsMs, lateness.headMs) < atMs - skewOf(chain);

export const admitted = (
  { lateness }: Pick<State, 'lateness'>,
  chain: Chain,
  tsMs: number,
  atMs: number,
): void => {
  const skewMs = skewOf(chain);
  if (tsMs >= atMs - skewMs) return;
  const latestMs = tsMs + skewMs - ROOM_MS;
  lateness.admitted += 1;
  lateness.isBehind = true;
  lateness.latestMs = lateness.latestMs === 0 ? latestMs : Math.min(lateness.latestMs, latestMs);
};

/**
 * Only our copy of the chain has stood still, and the others have probably committed the late messages. They hold back no clock, so they
 * do not count against `lateMax`. The size of the mempool bounds them.
 */
export const catchingUp = ({ lateness }: Pick<State, 'lateness'>): void => {
  lateness.admitted = 0;
};

/**
 * Updates the lateness every second and at each commit. While blocks are committed on time, an old
 * message does not hold back the clock, because it has only been outranked by more urgent ones.
 */
export const look = ({ lateness, pool, chain }: State, atMs: number): void => {
  if (chain === undefined) return;
  const skewMs = skewOf(chain);
  let oldestMs = Number.POSITIVE_INFINITY;
  for (const { tsMs } of pool.byTx.values()) oldestMs = Math.min(oldestMs, tsMs);
  const isLate = oldestMs + skewMs - ROOM_MS < atMs;
  lateness.isBehind = isLate && (lateness.isBehind || lateness.headMs < atMs - skewMs);
  // On an idle chain a late message would otherwise neither fit a block nor expire, because only a block makes it expire.
  const isStuck = isLate && atMs - lateness.committedMs > STILL_MS;
  lateness.latestMs = lateness.isBehind || isStuck ? oldestMs + skewMs - ROOM_MS : 0;
  if (!lateness.isBehind && lateness.headMs >= atMs - skewMs) lateness.admitted = 0;
};

/**
 * The latest header time for the next block, or 0 for any. An empty block does not move on a clock that has stood still. After a crash
 * the validators may finish their last block before the bus is back, and that would outdate all messages that wait there.
 */
export const latestOf = ({ lateness, pool, chain }: State, atMs: number): number => {
  const hasStood = chain !== undefined && lateness.headMs < atMs - skewOf(chain);
  return hasStood && pool.byTx.size === 0 ? lateness.headMs : lateness.latestMs;
};

/**
 * Whether a block has an old time that no waiting message needs, because the leader began it while the mempool was empty. Policies last
 * from the time of their block, so one in this block could be over at once.
 */
export const isOutdated = ({ lateness, chain }: State, timeMs: number, atMs: number): boolean =>
  chain !== undefined && lateness.latestMs === 0 && timeMs < atMs - skewOf(chain);
