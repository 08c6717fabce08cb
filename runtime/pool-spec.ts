/** The specification of a pool: a group of actors of one kind behind one address. */
import type { Backoff } from '#supervisors/backoff.ts';
import type { ActorSpec, Intensity, PoolRouting, SupervisorSpec } from './spec.ts';

export type PoolShape = PoolRouting & {
  readonly size: number;
  /** Threads that the members share; by default each has its own. */
  readonly threads?: number | undefined;
  /** Restarts of all members together beyond which the pool fails (default: 5 in 10 s). */
  readonly intensity?: Intensity;
  /** How long restarts of its members are delayed (default: supervisors/backoff.ts). */
  readonly backoff?: Backoff;
  /** How many members may restart, drain or close at a time (default 1). */
  readonly concurrency?: number | undefined;
  /** See SupervisorSpec. */
  readonly decider?: string | undefined;
};

const INTENSITY: Intensity = { restarts: 5, periodS: 10 };

/** Name and thread of each member: `scorer-1` on its own, `scorer-3` on that of `scorer-1` when there are two threads. */
export const membersOf = (
  name: string,
  { size, threads = size }: Pick<PoolShape, 'size' | 'threads'>,
): readonly { readonly name: string; readonly thread: string }[] =>
  Array.from({ length: size }, (_, k) => ({
    name: `${name}-${k + 1}`,
    thread: k < threads ? 'own' : `${name}-${(k % threads) + 1}`,
  }));

/** `line` is the specification of each member. A significant pool has ended when all of its members have. */
export const poolOf = (line: ActorSpec, shape: PoolShape): SupervisorSpec => {
  const { route, by, intensity = INTENSITY, backoff, concurrency, decider } = shape;
  const { start, ...like } = line;
  return {
    kind: 'supervisor',
    name: like.name,
    strategy: 'one_for_one',
    intensity,
    ...(backoff === undefined ? {} : { backoff }),
    ...(concurrency === undefined ? {} : { concurrency }),
    ...(decider === undefined ? {} : { decider }),
    ...(start === undefined ? {} : { start }),
    ...(like.significant ? { significant: true, autoShutdown: 'all_significant' } : {}),
    children: membersOf(like.name, shape).map((member) => ({ ...like, ...member })),
    pool: { route, ...(by === undefined ? {} : { by }) },
  };
};
