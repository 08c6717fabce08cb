/** Messages that only ever go on to a later stage all arrive, wherever the stages run and however their backlogs pile up. */
import path from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Random, random } from '#test/kit/simulator/random.ts';
import { fakeNetwork, turns } from './fake-network.ts';
import { type FakeNode, startNode } from './fake-node.ts';
import { type Step, to } from './obedient.ts';

const made = temporaryFolder('pipelines-');
const keyFile = path.join(made.path, 'node.pem');
writeKeyPair(keyFile);
afterAll(made.remove);

const NEVER_MS = 600_000;
const MESSAGES = 300;
/** These bodies fit into a lane record, into one slab, and into four slabs. */
const BODIES = [6_000, 60_000, 250_000].map((size) => new Uint8Array(size));
const NONE = new Uint8Array();
const MODULE = new URL('./obedient.ts', import.meta.url).href;
const NODES = ['home', 'away'];
type Way = 'tell' | 'ask' | 'deliver';
type Tally = { arrived: number; open: number; errors: unknown[] };

/** A stage sends runs of messages of one size to one of the later stages. It crashes now and then if it gets only tells. */
const stepOf = (
  chance: Random,
  later: readonly string[],
  ways: readonly Way[],
  tally: Tally,
): Step => {
  const draw = () => ({
    next: to(chance.chance(0.5) ? later[0]! : chance.pick(later)),
    way: chance.pick(ways),
    bytes: chance.pick(BODIES),
  });
  let run: ReturnType<typeof draw> | undefined;
  let n = 0;
  return ({ kind, result, delivery, replyTo }, fx) => {
    if (kind === 'outcome') {
      // Too many open questions are refused, which their asker learns.
      if (result.error === 'mailbox-full') tally.arrived++;
      else if (!result.ok) tally.errors.push(result);
      return void tally.open--;
    }
    if (ways.length === 1 && kind === 'note' && chance.chance(0.003))
      throw new Error('told to fall');
    if (delivery) fx.confirm(delivery);
    if (replyTo) fx.reply(replyTo, {});
    if (later.length === 0) return void tally.arrived++;
    if (run === undefined || chance.chance(0.03)) run = draw();
    const { next, way, bytes } = run;
    if (way === 'tell') return fx.tell(next, { kind: 'note', n: 0, bytes });
    tally.open++;
    const [bulk, resume] = [{ head: bytes, tail: NONE }, { kind: 'outcome' }];
    if (way === 'ask') fx.ask(next, { kind: 'weigh', ...bulk }, resume, NEVER_MS);
    else fx.deliver(next, { kind: 'job', ...bulk }, ++n, resume);
  };
};

const flow = async (seed: number, ways: readonly Way[]): Promise<void> => {
  const chance = random(seed);
  const tally: Tally = { arrived: 0, open: 0, errors: [] };
  const names = Array.from({ length: chance.int(4, 7) }, (_, k) => `stage${k}`);
  const stages = names.map((name, k) => ({
    name,
    at: chance.pick(NODES),
    cameLater: k < names.length - 1 && chance.chance(0.25),
  }));
  const lines = stages.map((stage, k) => {
    // Only its own node can send to an actor that was started at run time.
    const later = stages
      .slice(k + 1)
      .flatMap(({ name, at, cameLater }) => (cameLater && at !== stage.at ? [] : name));
    return { ...stage, module: MODULE, config: { step: stepOf(chance, later, ways, tally) } };
  });
  const network = fakeNetwork(chance);
  const running = new Map<string, FakeNode>();
  const all = NODES.map((name) => ({ name, address: '', key: '' }));
  for (const me of NODES) {
    const nodes = { me, all, keyFile, unreachableMs: NEVER_MS };
    const crashed = (text: string): void => void tally.errors.push(text);
    const limits = { slabs: 8, reserve: 4 * names.length, offHeapMb: 1 };
    const node = await startNode(me, nodes, lines, network.open(me), crashed, limits);
    onTestFinished(node.kill);
    running.set(me, node);
  }
  await until(async () => {
    await Promise.all([network.mend('home', 'away'), network.mend('away', 'home')]);
    const isUp = ({ register, indexOf }: FakeNode) =>
      stages.every(({ name, cameLater }) => cameLater || register.life(indexOf(name)) === 'up');
    return [...running.values()].every(isUp);
  });
  const [first, last] = [lines[0]!, lines.at(-1)!];
  const sink = running.get(last.at)!;
  sink.suspend(sink.indexOf(last.name), true);
  for (let k = 0; k < MESSAGES; k++) running.get(first.at)!.tell(first.name, { kind: 'run' });
  await turns(200);
  sink.suspend(sink.indexOf(last.name), false);
  await until(() => tally.errors.length > 0 || (tally.arrived >= MESSAGES && tally.open === 0));
  expect(tally).toEqual({ arrived: MESSAGES, open: 0, errors: [] });
};

/** With these seeds, tells stall if the slabs have no reserve. */
const SEEDS = [2, 19, 26, 48];
test.each(SEEDS)('tells, seed %i', (seed) => flow(seed, ['tell']));
test.each(SEEDS)('tells, questions and deliveries, seed %i', (seed) =>
  flow(seed, ['tell', 'ask', 'deliver']),
);
