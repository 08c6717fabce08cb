/** Stops actors on their threads, and ends the threads that become empty. */
import { oncePer } from '#proto/once-per.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import { type Thread, whileAlive } from './threads.ts';

export const isAlive = (m: Member): boolean => m.state === 'running' || m.state === 'starting';

const needsThread = (m: Member): boolean => isAlive(m) || m.state === 'stopping';

/** The paths of the actors whose threads keep the process from exiting. */
export const heldIn = (population: Population): readonly string[] => {
  const threads = population.threads().filter((t) => t.clings());
  return threads.flatMap((t) => population.residents(t.index).map((m) => m.place.path));
};

/** The closings under way on a thread, each of which ends within its time limit. A neighbour's failure must not cut them short. */
export const closingsOn = oncePer((_: Thread) => new Set<Promise<boolean>>());

/** The whole system is about to stop. Other nodes must not take the ends that follow as permanent, because it may start again. */
export const markLeaving = (population: Population): void => {
  for (const member of population.members) {
    if (!population.isGone(member)) population.register.leave(member.place.index);
  }
};

/**
 * Closes an actor within its shutdownMs. Resolves to false if that times out or fails, and the thread must then be terminated. With
 * brutal_kill the thread ends at once, unless other actors run, start or close on it.
 */
export const closeActor = async (population: Population, member: Member): Promise<boolean> => {
  const thread = population.thread(member);
  member.state = 'stopping';
  if (!thread?.alive()) return true;
  const { index, path } = member.place;
  if (member.spec.shutdownMs !== 'brutal_kill') {
    const closed = thread.control.close(index);
    const closing = whileAlive(thread, closed, `${path}: stop`, member.spec.shutdownMs).then(
      () => true,
      () => false,
    );
    closingsOn(thread).add(closing);
    return closing.finally(() => closingsOn(thread).delete(closing));
  }
  const others = population.residents(thread.index).filter((m) => m !== member);
  if (!others.some(needsThread)) return thread.terminate('asked');
  thread.control.close(index, false).catch(() => {}); // The thread may have ended meanwhile.
  return true;
};

/** Stops an actor, and terminates its thread if it does not close in time. Resolves to false if the termination fails too. */
export const stopActor = async (
  population: Population,
  member: Member,
  forGood: boolean,
): Promise<boolean> => {
  const thread = population.thread(member);
  const inTime = await closeActor(population, member);
  member.state = 'stopped';
  population.end(member, forGood);
  if (inTime || thread === undefined || !thread.alive()) return true;
  await Promise.all(closingsOn(thread));
  const text = `${member.place.path} failed to close, or did not stop within its time limit`;
  return thread.terminate('killed', text);
};

/**
 * A crash is reported at once, while the actor's thread is still closing its io. Resolves when that is over or the actor's shutdownMs
 * has passed, so that its thread may be ended and its folder removed.
 */
export const closedAfterCrash = async (population: Population, member: Member): Promise<void> => {
  const thread = population.thread(member);
  const { shutdownMs } = member.spec;
  if (member.state !== 'failed' || shutdownMs === 'brutal_kill' || !thread?.alive()) return;
  const { index, path } = member.place;
  // The thread answers this call after the closing that it has begun. If that fails, the thread reports it.
  await whileAlive(thread, thread.control.close(index), path, shutdownMs).catch(() => {});
};

/** Ends the threads of `members` on which no actor is alive, closing or due to start. Returns one actor of each thread that is stuck. */
export const endEmptyThreads = async (
  population: Population,
  members: readonly Member[],
  isDue: (member: Member) => boolean,
): Promise<readonly Member[]> => {
  const stuck: Member[] = [];
  for (const thread of new Set(members.map((m) => population.thread(m)))) {
    if (thread === undefined || !thread.alive()) continue;
    const isNeeded = (): boolean =>
      population.residents(thread.index).some((m) => needsThread(m) || isDue(m));
    if (isNeeded()) continue;
    const inside = population.residents(thread.index);
    await Promise.all(inside.map((m) => closedAfterCrash(population, m)));
    if (isNeeded()) continue; // A child may have been started on this thread meanwhile.
    if (!(await thread.terminate('asked'))) stuck.push(inside[0]!);
  }
  return stuck;
};
