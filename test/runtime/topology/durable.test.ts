/** Durable mailboxes and restart decisions in a topology file. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { checkMachine } from '#runtime/cli/launch.ts';
import { openTopic } from '#runtime/durable/topic.ts';
import type { RuntimeEvent } from '#runtime/events.ts';
import { type System, startSystem } from '#runtime/system.ts';
import { loadText } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { systemSpec } from '#runtime/topology/system-spec.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { expectAll, handled } from '../durable/running.ts';

const made = temporaryFolder('durable-lines-');
let system: System | undefined;
afterEach(async () => {
  await system?.stop();
  system = undefined;
  made.remove();
});

const actorsRoot = new URL('../fixtures-durable/actors/', import.meta.url);
const file = path.join(import.meta.dirname, 't.yaml');
const letters = path.join(made.path, 'letters');
const node = `node: { dataDir: ${made.path}, threads: { spares: 0 } }`;
const load = (lines: string, head = '') =>
  loadText(file, `${node}\ngenesis: { create: true }\n${head}supervise:\n  children:\n${lines}`, {
    actorsRoot,
    env: {},
  });
const specOf = async (lines: string, head = '') => {
  const loaded = await load(lines, head);
  if (!loaded.ok) throw new Error(loaded.error.map(formatProblem).join('\n'));
  return systemSpec(loaded.value, { file: '', sha256: '' });
};
const problems = async (lines: string, head = ''): Promise<string> => {
  const loaded = await load(lines, head);
  return loaded.ok ? '' : loaded.error.map(formatProblem).join('\n').replaceAll(file, 't.yaml');
};
const receiver = (settings: string, name = 'receiver'): string =>
  `    - { name: ${name}, actor: receiver, config: { file: ${letters} }, ${settings} }\n`;
const sender = (last: number, settings = ''): string =>
  `    - { name: sender, actor: sender, config: { last: ${last}, who: a }${settings} }\n`;

test('with `durable: true` in a file what was delivered needs no sender any more', async () => {
  const seen: RuntimeEvent[] = [];
  const isKept = () => seen.some((e) => e.kind === 'signal' && e.event.kind === 'fact');
  const first = await specOf(receiver('durable: true') + sender(60));
  system = await startSystem(first, (event) => void seen.push(event));
  await until(isKept);
  await system.stop();
  system = await startSystem(await specOf(receiver('durable: { maxMb: 8 }')), () => {});
  await until(() => handled(letters).each === 60);
  expectAll(letters, 60);
});

const bus = '    - { name: bus, actor: bus, config: $bus }\n';
const kafka = (rest = '') =>
  `bus: { driver: kafka, brokers: ['127.0.0.1:1'], clientId: me${rest} }\n`;

test('a topic is with the brokers of the bus, and refused without them', async () => {
  const lines = bus + receiver('durable: { topic: letters }');
  const refused =
    /^t\.yaml:7:\d+ receiver\.durable: the topic letters needs brokers; name them in the section bus, with driver: kafka$/;
  expect(await problems(lines, 'bus: { driver: embedded }\n')).toMatch(refused);
  const { root } = await specOf(lines, kafka());
  expect(root.children[0]).toMatchObject({
    name: 'mailboxes',
    children: [
      { keeps: { topic: 'letters', kafka: { brokers: ['127.0.0.1:1'], clientId: 'me' } } },
    ],
  });
});

test('a password that this machine lacks is named before anything starts', async () => {
  const sasl = ', sasl: { mechanism: plain, username: me, passwordEnv: NOBODY_SETS_THIS }';
  const check = async (settings: string) => {
    const loaded = await load(bus + receiver(settings), kafka(sasl));
    return loaded.ok && (await checkMachine(loaded.value));
  };
  expect(await check('durable: true')).toEqual({ ok: true, value: null });
  expect(await check('durable: { topic: letters }')).toMatchObject({
    error: { at: { line: 3 }, message: expect.stringContaining('NOBODY_SETS_THIS is empty') },
  });
});

test('the thread of a mailbox reads the files of the credentials itself, so it sees them change', async () => {
  const pem = path.join(made.path, 'client.pem');
  mkdirSync(made.path, { recursive: true });
  writeFileSync(pem, 'at the start');
  const tls = `, tls: { cert: ${pem}, key: ${pem} }`;
  const spec = await specOf(bus + receiver('durable: { topic: letters }'), kafka(tls));
  const inThread = structuredClone(spec.kafka!);
  writeFileSync(pem, 'ENCRYPTED');
  const log = vi.fn();
  const post = await openTopic('letters', inThread, { now: Date.now, log } as never, undefined);
  await post.close();
  expect(log.mock.calls[0]![1]).toContain('the key is encrypted');
});

test('a decider is a module beside the file, for a group and for a pool', async () => {
  const decider = '../fixtures-deciders/decider.ts';
  const pool = receiver(`pool: { size: 2, decider: ${decider} }`);
  const { root } = await specOf(pool);
  const url = new URL('../fixtures-deciders/decider.ts', import.meta.url).href;
  expect(root.children[0]).toMatchObject({ decider: url });
  const group = `    - name: group\n      decider: ${decider}\n      children:\n    ${sender(0).replace('    -', '      -')}`;
  expect((await specOf(group)).root.children[0]).toMatchObject({ decider: url });
});

test.each([
  [sender(0, ', durable: true'), /sender\.durable: sender receives only tells and requests/],
  [receiver('durable: { topic: a b }'), /receiver\.durable\.topic: letters, digits and/],
  [receiver('durable: true, pool: { size: 2 }'), /receiver\.durable: .* route consistent-hash/],
  [receiver('durable: true', 'mailboxes'), /mailboxes.*: this name is taken/],
  [
    receiver('pool: { size: 2, decider: ./none.ts }'),
    /receiver\.pool\.decider: .*there is no file .*none\.ts/,
  ],
  [
    receiver('pool: { size: 2, decider: ../fixtures-deciders/faller.ts }'),
    /receiver\.pool\.decider: .* exports no function by default/,
  ],
])('what cannot be is refused with its place: %s', async (lines, said) => {
  expect(await problems(lines)).toMatch(said);
  expect(await problems(lines)).toMatch(/^t\.yaml:5:\d+ /);
});
