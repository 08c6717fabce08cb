/** Two nodes on a fake network, each with two actors that run the scripts of a test. */
import path from 'node:path';
import { onTestFinished } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { random } from '#test/kit/simulator/random.ts';
import { fakeNetwork } from './fake-network.ts';
import { type FakeNode, type Limits, startNode } from './fake-node.ts';
import { type Step, to } from './obedient.ts';

const running = new Map<string, FakeNode>();

const AT = { ann: 'home', amy: 'home', bob: 'away', ben: 'away' } as const;
type Name = keyof typeof AT;
type Fx = Parameters<Step>[1];
/** A note with this number crashes its receiver. */
export const FATAL = 1 << 30;
export const NEVER_MS = 600_000;
export const bulk = (size: number) => ({ head: new Uint8Array(size), tail: new Uint8Array(size) });
export const nodeOf = (name: Name): FakeNode => running.get(AT[name])!;

/** Resolves when the actor has run the script in a step. */
export const run = (name: Name, script: (fx: Fx) => void): Promise<void> =>
  new Promise((done) => {
    const message = { kind: 'run', script, done };
    nodeOf(name).tell(name, message);
  });

/** Resolves to `ok` or to the failure of the question or delivery that the script sends. */
export const outcome = (name: Name, script: (fx: Fx, resume: object) => void): Promise<string> =>
  new Promise((done) => void run(name, (fx) => script(fx, { kind: 'outcome', done })));

export const ask = (from: Name, whom: Name, size = 0): Promise<string> =>
  outcome(from, (fx, resume) => fx.ask(to(whom), { kind: 'fetch', size }, resume, NEVER_MS));

export const openPair = async (ofHome?: Limits, ofAway = ofHome) => {
  const network = fakeNetwork(random(1));
  // A connected node that is short of credit keeps setting a timer, which would spin under the fake timers of later files.
  onTestFinished(() => network.cut('home', 'away').then(() => network.cut('away', 'home')));
  const made = temporaryFolder('crossings-');
  const keyFile = path.join(made.path, 'node.pem');
  writeKeyPair(keyFile);
  onTestFinished(() => {
    for (const node of running.values()) node.kill();
    made.remove();
  });
  const errors: string[] = [];
  const notes: Record<string, number[]> = { ann: [], amy: [], bob: [], ben: [] };
  const jobs: number[] = [];
  const kinds = new Set<string>();
  const lines = Object.entries(AT).map(([name, at]) => {
    const step: Step = ({ kind, result, done, script, ...message }, fx) => {
      kinds.add(kind);
      done?.(result?.reason ?? result?.error ?? 'ok');
      script?.(fx);
      if (message.n === FATAL) throw new Error('told to fall');
      if (kind === 'note') notes[name]!.push(message.n);
      if (kind === 'job') jobs.push(message.delivery.n);
      if (kind === 'job') fx.confirm(message.delivery);
      if (kind === 'fetch') fx.reply(message.replyTo, bulk(message.size));
    };
    return { name, at, module: new URL('./obedient.ts', import.meta.url).href, config: { step } };
  });
  const all = ['home', 'away'].map((name) => ({ name, address: '', key: '' }));
  const begin = async (me: string): Promise<void> => {
    const nodes = { me, all, keyFile, unreachableMs: NEVER_MS };
    const crashed = (text: string): void => void errors.push(text);
    const limits = me === 'home' ? ofHome : ofAway;
    running.set(me, await startNode(me, nodes, lines, network.open(me), crashed, limits));
  };
  const meet = (): Promise<unknown> =>
    until(async () => {
      await Promise.all([network.mend('home', 'away'), network.mend('away', 'home')]);
      return [...running.values()].every(({ register, indexOf }) =>
        lines.every(({ name }) => register.life(indexOf(name)) === 'up'),
      );
    });
  for (const { name } of all) await begin(name);
  await meet();
  return { network, errors, notes, jobs, kinds, begin, meet };
};

export const suspend = (name: Name, isSuspended = true): void =>
  nodeOf(name).suspend(nodeOf(name).indexOf(name), isSuspended);

export const flood = (from: Name, whom: Name, count: number, size: number): Promise<void> =>
  run(from, (fx) => {
    const bytes = new Uint8Array(size);
    for (let n = 0; n < count; n++) fx.tell(to(whom), { kind: 'note', n, bytes });
  });
