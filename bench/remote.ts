/**
 * Measures 64-byte tells and asks between actors in two processes on one machine, through the whole API, against Erlang
 * distribution and NATS. Erlang's processes run on the threads that read its sockets, like actors placed on our network thread.
 * When the actors have their own threads, four threads take turns on this machine. Questions of 64 KiB are measured too.
 *
 *   node runtime bench remote [--rounds n] [-o json]
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { writeKeyPair } from '#native/crypto.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { openDistributed } from './baselines/distributed.ts';
import { echoed } from './baselines/echo.ts';
import { type Between, openNats } from './baselines/nats.ts';
import type { Given } from './fixtures/pair.ts';
import { fixtureFile } from './kit/lane-system.ts';
import { benchMain, type Options } from './kit/main.ts';
import { betweenTwo } from './kit/processes.ts';
import { type Figures, interleave, type Party } from './kit/rounds.ts';
import { compared, figure, type Measured } from './kit/rows.ts';

/** Enough for several seconds per party. In the first second, a JIT runtime spends as much time compiling as sending. */
const TOLD = 1 << 20;
const WARM = TOLD / 4;
const ASKS = 1 << 16;
const OPEN = 1000;
/** The same numbers are in distributed.erl. */
const UPLOADS = { asks: 1 << 14, warm: 1 << 12, open: 100, uploadBytes: 1 << 16 };

const nodeIn = async (dataDir: string, name: string) => {
  mkdirSync(path.join(dataDir, name));
  const { publicKey } = writeKeyPair(path.join(dataDir, name, 'node.pem'));
  const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
  return { address, key: Buffer.from(publicKey).toString('hex') };
};

const ours = async (given: Pick<Given, 'sender' | 'thread' | 'config'>): Promise<Figures> => {
  const dataDir = mkdtempSync(path.join(tmpdir(), 'cybermesh-remote-'));
  try {
    const nodes = { home: await nodeIn(dataDir, 'home'), away: await nodeIn(dataDir, 'away') };
    const all: Given = { nodes, dataDir, ...given };
    const node = (name: string) => ({
      command: process.execPath,
      args: [fixtureFile('pair.ts'), name, JSON.stringify(all)],
    });
    return await betweenTwo(node('away'), node('home'));
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
};

/** Processor time of all processes that took part, in microseconds a message. */
const costed = async (figures: Promise<Figures>, messages: number): Promise<Figures> => {
  const { cpu = 0, ...rest } = await figures;
  return { ...rest, us: (cpu * 1e6) / messages };
};

const told = (name: string, perStep: number, thread: Given['thread']): Party => ({
  name,
  measure: () => {
    const config = { job: 'tell small', messages: TOLD, perStep, warm: WARM };
    return costed(ours({ sender: 'source', thread, config }), TOLD);
  },
});

/** Like the baselines, it warms up with a quarter of the measured count. */
const asked = (name: string, thread: Given['thread'], open = 1, asks = ASKS): Party => ({
  name,
  measure: () => ours({ sender: 'caller', thread, config: { asks, warm: asks / 4, open } }),
});

const others = (name: 'Erlang' | 'NATS', between: Between): readonly Party[] => [
  { name, measure: () => costed(between.measure('tell', TOLD), TOLD) },
  { name: `${name} asked`, measure: () => between.measure('ask', ASKS) },
];

const run = async ({ rounds, note }: Options): Promise<Measured[]> => {
  const found = { Erlang: await openDistributed(), NATS: await openNats() };
  const names = (['Erlang', 'NATS'] as const).filter((name) => {
    if (found[name] === undefined) note(`remote: no ${name} here (erlang-base, nats-server)`);
    return found[name] !== undefined;
  });
  const tellers = [
    told('32 a step', 32, 'own'),
    told('one a step', 1, 'own'),
    told('32 a step beside the network', 32, '.nodes'),
  ];
  const { Erlang } = found;
  const uploads: Party[] = [
    { name: 'uploaded', measure: () => ours({ sender: 'caller', thread: 'own', config: UPLOADS }) },
    ...(Erlang
      ? [{ name: 'Erlang uploaded', measure: () => Erlang.measure('upload', UPLOADS.asks) }]
      : []),
  ];
  const parties: Party[] = [
    ...tellers,
    ...uploads,
    asked('asked', 'own'),
    asked('asked beside the network', '.nodes'),
    asked('asked at once', 'own', OPEN, ASKS * 4),
    { name: 'echo', measure: () => echoed(ASKS, 'direct') },
    { name: 'relayed echo', measure: () => echoed(ASKS, 'relayed') },
    ...names.flatMap((name) => others(name, found[name]!)),
  ];
  try {
    const all = await interleave(parties, rounds);
    const what = (name: string, unit: 'msg/s' | 'us') => ({ bench: 'remote', name, unit });
    const rates = tellers.flatMap(({ name }) =>
      names.map((other) =>
        compared(what(`64 B, ${name}, against ${other}`, 'msg/s'), all.of(name), all.of(other), {
          gate: 2,
        }),
      ),
    );
    const answers = ['asked', 'asked beside the network'].flatMap((name) =>
      names.map((other) =>
        compared(
          what(`question, p50, ${name}, against ${other}`, 'us'),
          all.of(name, 'p50'),
          all.of(`${other} asked`, 'p50'),
          { gate: 1 },
        ),
      ),
    );
    const costs = [...tellers.map(({ name }) => name), ...names].map((name) =>
      figure(what(`processor time a message, ${name}`, 'us'), all.of(name, 'us')),
    );
    return [
      ...rates,
      ...answers,
      figure(what(`questions answered, ${OPEN} open`, 'msg/s'), all.of('asked at once')),
      ...uploads.map(({ name }) =>
        figure(what(`64 KiB, ${UPLOADS.open} open, ${name}`, 'msg/s'), all.of(name)),
      ),
      figure(what('echo by a socket of Node, p50', 'us'), all.of('echo', 'p50')),
      figure(what('the same through four threads, p50', 'us'), all.of('relayed echo', 'p50')),
      ...costs,
    ];
  } finally {
    await Promise.all(names.map((name) => found[name]!.close()));
  }
};

await benchMain(run, 3);
