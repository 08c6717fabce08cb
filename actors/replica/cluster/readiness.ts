/** Checks the readiness of a cluster's processes through their APIs, and restarts single processes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { err, ok, type Result } from '#proto/result.ts';
import { apiSocket, hostAndPort, readApi } from '#runtime/control/api-socket.ts';
import { type ControlClient, connectControl } from '#runtime/control/control.ts';
import { actorNodes } from '#runtime/metrics/snapshot.ts';
import type { MemberPlace } from './places.ts';
import type { Member } from './plan.ts';

const ANSWER_MS = 2000;
const LOOK_MS = 250;
export const READY_MS = 120_000;
/** How long a restart waits for another validator, which may be busy or starting again after a crash. */
const OTHERS_MS = 30_000;

type RunningMember = Pick<Member, 'name' | 'topology'> & MemberPlace;

export const apiUrl = ({ apiHost = '127.0.0.1', apiPort }: MemberPlace): string =>
  `http://${hostAndPort(apiHost, apiPort)}/api/v1`;

/** Asks the node on this data folder. Returns undefined if no node answers. */
const fromNode = async <T>(
  dataDir: string,
  ask: (node: ControlClient) => Promise<T>,
): Promise<T | undefined> => {
  try {
    const node = await connectControl(dataDir);
    try {
      return await ask(node);
    } finally {
      node.close();
    }
  } catch {
    return undefined; // The node has stopped or is still starting.
  }
};

/** Returns the address that the process reports, because only it knows its scheme and a port that it has picked. Undefined until its API listens. */
const reportedUrl = async (place: MemberPlace): Promise<string | undefined> => {
  const actors = await fromNode(place.dataDir, async (node) => actorNodes(await node.tree()));
  return actors?.find(({ actor }) => actor === 'api')?.facts?.url;
};

/** The body of a 200; undefined for anything else. */
const get = async (place: MemberPlace, route: string): Promise<unknown> => {
  try {
    const picked = place.apiPort === 0 ? await reportedUrl(place) : undefined;
    const url = `${picked ?? apiUrl(place)}/${route}`;
    const { status, body } = await readApi(apiSocket(place.dataDir), url, ANSWER_MS);
    if (status === 200) return body;
  } catch {
    // The process is not running yet or has stopped, which is an expected result of this check.
  }
  return undefined;
};

export const isReady = async (place: MemberPlace): Promise<boolean> =>
  (await get(place, 'ready')) !== undefined;

type Consensus = {
  readonly committee: readonly { readonly connected: boolean }[];
};

/** Readiness needs only a quorum. A rolling restart needs all peers connected, because any of them may be stopped next. */
const hasAllOthers = async (place: RunningMember): Promise<boolean> => {
  const consensus = (await get(place, 'consensus/overview')) as Consensus | undefined;
  return consensus?.committee.every((one) => one.connected) ?? false;
};

/** Whether the process is ready and, if it is a validator, connected to all its peers. */
const isBack = async (place: RunningMember): Promise<boolean> =>
  (await isReady(place)) && (place.topology !== 'validator' || (await hasAllOthers(place)));

const untilTrue = async (look: () => Promise<boolean>, withinMs: number): Promise<boolean> => {
  const deadline = performance.now() + withinMs;
  while (performance.now() < deadline) {
    if (await look()) return true;
    await sleep(LOOK_MS);
  }
  return false;
};

/**
 * Calls `told` for each process that becomes ready before `isOver`, however late. Resolves with the names that are not ready after
 * `withinMs`.
 */
export const awaitReady = async (
  places: readonly RunningMember[],
  told: (name: string, url: string) => void,
  isOver: () => boolean,
  withinMs = READY_MS,
): Promise<readonly string[]> => {
  const late: string[] = [];
  await Promise.all(
    places.map(async (place) => {
      let ready = false;
      const look = async () => {
        // Another node may answer on the port. The process then cannot listen there, and reports no address.
        const url = (await isReady(place)) ? await reportedUrl(place) : undefined;
        ready = url !== undefined;
        if (url !== undefined) told(place.name, url);
        return ready || isOver();
      };
      await untilTrue(look, withinMs);
      if (ready) return;
      late.push(place.name);
      void untilTrue(look, Number.POSITIVE_INFINITY);
    }),
  );
  return late;
};

/** Returns the process id of the node on this data folder, or undefined if no node answers. */
export const pidOf = (dataDir: string): Promise<number | undefined> =>
  fromNode(dataDir, async (node) => (await node.status()).pid);

/** Returns the validators without which `place` must not stop. One that is not ready itself is not needed for a quorum. */
const missingBeside = async (
  place: RunningMember,
  all: readonly RunningMember[],
): Promise<readonly string[]> => {
  if (place.topology !== 'validator' || !(await isReady(place))) return [];
  const others = all.filter((one) => one.topology === 'validator' && one.name !== place.name);
  const answers = await Promise.all(others.map((one) => untilTrue(() => isReady(one), OTHERS_MS)));
  return others.filter((_, at) => !answers[at]).map(({ name }) => name);
};

/**
 * Stops one process gracefully, and waits until the cluster has restarted it and it is ready. A
 * validator must also have reconnected to its peers. The wait is also over once the process `hasEnded` with its source.
 * The error is a message for the user.
 */
export const restartOne = async (
  place: RunningMember,
  all: readonly RunningMember[],
  hasEnded: () => boolean,
): Promise<Result<number, string>> => {
  const { name, dataDir } = place;
  const missing = await missingBeside(place, all);
  if (missing.length > 0) {
    const who = `${missing.join(', ')} ${missing.length === 1 ? 'is' : 'are'} not ready`;
    return err(`${who}, so there would be no quorum without ${name}: the rest is left as it is`);
  }
  const before = await pidOf(dataDir);
  if (before === undefined) return err(`${name} does not run: nothing answers in ${dataDir}`);
  const startedMs = performance.now();
  process.kill(before, 'SIGTERM');
  const look = async () => {
    if (hasEnded()) return true;
    const now = await pidOf(dataDir);
    return now !== undefined && now !== before && (await isBack(place));
  };
  return (await untilTrue(look, READY_MS))
    ? ok(performance.now() - startedMs)
    : err(`${name} is not back after ${READY_MS / 1000} s: the rest is left as it is`);
};
