import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterEach, expect, test } from 'vitest';
import { at, str, u32 } from '#runtime/actor.ts';
import { parseReport, replayDump } from '#runtime/flight/replay.ts';
import { hashOf, nextInTurn, rendezvous, routingFault } from '#runtime/mailbox/router.ts';
import { type PoolShape, poolOf } from '#runtime/pool-spec.ts';
import { supervisorOf } from '#runtime/system/supervision-tree.ts';
import { decide, type History, NO_HISTORY } from '#supervisors/decide.ts';
import { actor, supervisor, testSystem } from '#test/kit/actors/system.ts';
import { member } from '../fixtures/member.ts';
import { puppet, type Step, type Theatre, theatre } from './puppets.ts';

const SEED = 20_261_220;

let stage: Theatre | undefined;
afterEach(async () => {
  await stage?.end();
  stage = undefined;
});

const tells: Step = ({ say, message }) => say('note', [message.n, message.key]);
const withPool = async (shape: PoolShape): Promise<Theatre> => {
  stage = await theatre([
    poolOf(
      puppet('worker', {
        on: {
          note: tells,
          query: ({ fx, message, say }) => {
            say('query', message.n);
            fx.reply(message.replyTo as never, { n: message.n, by: '' } as never);
          },
        },
      }),
      shape,
    ),
    puppet('sender', { sends: ['worker', 'worker-2/worker'] }),
  ]);
  return stage;
};
const perMember = (theatre_: Theatre): { [member: string]: number[] } => {
  const by: { [member: string]: number[] } = {};
  for (const { from, data } of theatre_.heard('note')) {
    by[from] = [...(by[from] ?? []), (data as [number, string])[0]];
  }
  return by;
};

test('a significant pool has ended when all of its members have, and then its own supervisor shuts down', () => {
  const like = puppet('worker', { restart: 'transient', significant: true });
  const others = { ...puppet('other'), restart: 'permanent' } as const;
  const pool = poolOf(like, { size: 2, route: 'round-robin' });
  const tree = supervisorOf(supervisor('root', [pool, others]));
  const ends = (path: string, history: History) =>
    decide(tree, history, { paths: [path], reason: 'normal', atMs: 0 }, { seed: 1 });
  const first = ends('worker.worker-1', NO_HISTORY);
  expect(first).toMatchObject({ stop: [], start: [], system: 'goes on' });
  const last = ends('worker.worker-2', first.history);
  expect(last).toMatchObject({ stop: ['other'], start: [], system: 'shutdown' });
});

test('round-robin: each member in turn, each sender for itself, and one member by its name', async () => {
  const { run, wait, system } = await withPool({ size: 3, route: 'round-robin' });
  run('sender', ({ fx, to }) => {
    for (let n = 0; n < 9; n++) fx.tell(to('worker'), { kind: 'note', n, key: '' });
    fx.tell(to('worker-2/worker'), { kind: 'note', n: 9, key: '' });
  });
  await wait('note', 10);
  expect(perMember(stage!)).toEqual({
    'worker-1': [0, 3, 6],
    'worker-2': [1, 4, 7, 9],
    'worker-3': [2, 5, 8],
  });
  const paths = system.metrics().actors.map((a) => a.path);
  expect(paths).toEqual(['worker.worker-1', 'worker.worker-2', 'worker.worker-3', 'sender']);
  expect(new Set(system.metrics().actors.map((a) => a.thread)).size).toBe(4);
});

test('members may share threads', async () => {
  const { system } = await withPool({ size: 4, threads: 2, route: 'round-robin' });
  const threads = system
    .metrics()
    .actors.slice(0, 4)
    .map((a) => a.thread);
  expect(threads).toEqual([threads[0], threads[1], threads[0], threads[1]]);
  expect(new Set(threads).size).toBe(2);
});

test('consistent-hash: one key always meets the same member, whoever sends; others go on when one has ended', async () => {
  const workers = puppet('worker', { restart: 'temporary', on: { note: tells } });
  stage = await theatre([
    poolOf(workers, { size: 4, route: 'consistent-hash', by: 'key' }),
    puppet('a', { sends: ['worker'] }),
    puppet('b', { sends: ['worker'] }),
  ]);
  const { run, wait, system, heard } = stage;
  const keys = 40;
  const tellAll: Step = ({ fx, to }) => {
    for (let n = 0; n < 40; n++) fx.tell(to('worker'), { kind: 'note', n, key: `k${n}` });
  };
  run('a', tellAll);
  run('b', tellAll);
  await wait('note', 2 * keys);
  const homes = new Map<string, Set<string>>();
  for (const { from, data } of heard('note')) {
    const key = (data as [number, string])[1];
    homes.set(key, (homes.get(key) ?? new Set()).add(from));
  }
  expect([...homes.values()].every((members) => members.size === 1)).toBe(true);
  const home = (key: string): string => [...homes.get(key)!][0]!;
  expect(new Set([...homes.keys()].map(home)).size).toBe(4);
  await system.kill('worker.worker-2');
  await stage.until(() => system.seen.some((e) => e.kind === 'ended'));
  run('a', tellAll);
  await wait('note', 3 * keys);
  for (const { from, data } of heard('note').slice(2 * keys)) {
    const before = home((data as [number, string])[1]);
    if (before === 'worker-2') expect(from).not.toBe('worker-2');
    else expect(from).toBe(before);
  }
});

test('broadcast: a message reaches every member; of their answers the first counts', async () => {
  const { run, wait, heard, system } = await withPool({ size: 3, route: 'broadcast' });
  run('sender', ({ fx, to }) => {
    for (let n = 0; n < 3; n++) fx.tell(to('worker'), { kind: 'note', n, key: '' });
    fx.ask(to('worker'), { kind: 'query', n: 7, key: '' }, { kind: 'answered' } as never, 9000);
  });
  await wait('note', 9);
  expect(perMember(stage!)).toEqual({
    'worker-1': [0, 1, 2],
    'worker-2': [0, 1, 2],
    'worker-3': [0, 1, 2],
  });
  await wait('query', 3);
  await wait('answered');
  run('sender', ({ say }) => say('done'));
  await wait('done');
  expect(heard('answered')).toHaveLength(1);
  expect(heard('answered')[0]!.data).toMatchObject({ result: { ok: true, value: { n: 7 } } });
  expect(system.deadLetters().total).toBe(0);
});

test('broadcast: a question outlives a member that ends', async () => {
  const holds: Step = ({ state, message, say }) => {
    state.replyTo = message.replyTo;
    say('query');
  };
  stage = await theatre([
    poolOf(puppet('worker', { restart: 'temporary', on: { query: holds } }), {
      size: 2,
      route: 'broadcast',
    }),
    puppet('sender', { sends: ['worker', 'worker-2/worker'] }),
  ]);
  const { run, wait, heard } = stage;
  run('sender', ({ fx, to }) => {
    fx.watch(to('worker-2/worker'), { kind: 'over' } as never);
    fx.ask(to('worker'), { kind: 'query', n: 7, key: '' }, { kind: 'answered' } as never, 600_000);
  });
  await wait('query', 2);
  run('worker-2', ({ fx }) => fx.stop('normal'));
  await wait('over');
  run('worker-1', ({ fx, state }) => fx.reply(state.replyTo as never, { n: 7, by: '' } as never));
  await wait('answered');
  expect(heard('answered')).toMatchObject([{ data: { result: { ok: true, value: { n: 7 } } } }]);
});

test('broadcast: giving a question up ends it at every member', async () => {
  const { run, wait, heard } = await withPool({ size: 3, route: 'broadcast' });
  run('sender', ({ fx, to }) => {
    const ask = (n: number, key: string): void =>
      fx.ask(
        to('worker'),
        { kind: 'query', n, key: '' },
        { kind: 'answered' } as never,
        600_000,
        key,
      );
    ask(1, 'withdrawn');
    fx.giveUp('withdrawn');
    ask(2, 'kept');
  });
  // Each member answers in order, so all answers to the first question are sent by then.
  await stage!.until(() => heard('query').filter(({ data }) => data === 2).length === 3);
  await wait('answered');
  run('sender', ({ say }) => say('done'));
  await wait('done');
  expect(heard('answered')).toMatchObject([{ data: { result: { ok: true, value: { n: 2 } } } }]);
});

test('a pool whose members have all ended: watchers learn it with the last, messages are dead letters', async () => {
  stage = await theatre([
    poolOf(puppet('worker', { restart: 'temporary' }), { size: 2, route: 'round-robin' }),
    puppet('sender', { sends: ['worker'] }),
  ]);
  const { run, wait, heard, system } = stage;
  run('sender', ({ fx, to, say }) => {
    fx.watch(to('worker'), { kind: 'over' } as never);
    say('watching');
  });
  await wait('watching');
  const ended = () => system.seen.filter((e) => e.kind === 'ended').length;
  await system.kill('worker.worker-1');
  await stage.until(() => ended() === 1);
  run('sender', ({ fx, to }) => {
    for (let n = 0; n < 2; n++) fx.tell(to('worker'), { kind: 'note', n, key: '' });
  });
  await wait('note', 2, 'worker-2');
  expect(heard('over')).toEqual([]);
  await system.kill('worker.worker-2');
  await wait('over');
  const letters = () => system.deadLetters().byReason['actor-stopped'] ?? 0;
  // The last note is already a dead letter if the worker was killed while handling it.
  const before = letters();
  run('sender', ({ fx, to }) => {
    fx.tell(to('worker'), { kind: 'note', n: 0, key: '' });
    fx.ask(to('worker'), { kind: 'query', n: 0, key: '' }, { kind: 'answered' } as never);
  });
  expect((await wait('answered')).data).toMatchObject({ result: { error: 'no-such-actor' } });
  expect(letters() - before).toBe(2);
});

test('a watch on a pool of one member does not fire when that member restarts', async () => {
  const { run, wait, heard, system } = await withPool({ size: 1, route: 'round-robin' });
  run('sender', ({ fx, to, say }) => {
    fx.watch(to('worker'), { kind: 'over' } as never);
    say('watching');
  });
  await wait('watching');
  await system.inside.restart('worker.worker-1');
  run('sender', ({ fx, to }) => fx.tell(to('worker'), { kind: 'note', n: 0, key: '' }));
  await wait('note');
  expect(heard('over')).toEqual([]);
  run('worker-1', ({ fx }) => fx.stop('halt'));
  expect((await wait('over')).data).toMatchObject({ terminated: { forGood: true } });
});

test('a pool that hashes by a field which some message lacks is refused at the start, by name', async () => {
  const pool = poolOf(puppet('worker'), { size: 2, route: 'consistent-hash', by: 'flow' });
  await expect(theatre([pool])).rejects.toThrow(/pool worker: its message note has no field flow/);
  const declaration = { a: { key: str, n: u32 } };
  expect(routingFault({ route: 'consistent-hash', by: 'key' }, declaration)).toBeUndefined();
  expect(routingFault({ route: 'consistent-hash' }, declaration)).toMatch(/needs `by`/);
});

const keys = fc.uniqueArray(fc.oneof(fc.string(), fc.integer(), fc.uint8Array()), { minLength: 1 });
const everybody = (): boolean => true;

test('rendezvous: a member more takes its keys from all and moves no other; one less gives only its own away', () => {
  fc.assert(
    fc.property(keys, fc.integer({ min: 1, max: 63 }), (all, size) => {
      for (const key of all) {
        const before = rendezvous(hashOf(key), size, everybody);
        const after = rendezvous(hashOf(key), size + 1, everybody);
        expect(after === before || after === size).toBe(true);
        const without = rendezvous(hashOf(key), size + 1, (member) => member !== after);
        expect(without).not.toBe(after);
        for (let gone = 0; gone <= size; gone++) {
          if (gone === after) continue;
          expect(rendezvous(hashOf(key), size + 1, (member) => member !== gone)).toBe(after);
        }
      }
    }),
    { seed: SEED, numRuns: 50 },
  );
});

test('rendezvous: keys spread evenly, and a member more takes its share', () => {
  for (const size of [2, 3, 8, 16]) {
    const counts = new Array<number>(size).fill(0);
    let moved = 0;
    const n = 20_000;
    for (let k = 0; k < n; k++) {
      const hash = hashOf(`10.0.${k >> 8}.${k & 255}:${k}`);
      const at = rendezvous(hash, size, everybody);
      counts[at]!++;
      if (rendezvous(hash, size + 1, everybody) !== at) moved++;
    }
    for (const count of counts) expect(Math.abs(count / (n / size) - 1)).toBeLessThan(0.1);
    expect(Math.abs(moved / (n / (size + 1)) - 1)).toBeLessThan(0.15);
  }
});

test('in turn: every usable member once a round, whichever are not', () => {
  fc.assert(
    fc.property(fc.array(fc.boolean(), { minLength: 1, maxLength: 20 }), (usable) => {
      const alive = usable.flatMap((is, k) => (is ? k : []));
      let last = -1;
      const round = alive.map(() => {
        last = nextInTurn(last, usable.length, (k) => usable[k]!);
        return last;
      });
      expect(round).toEqual(alive);
      if (alive.length === 0) expect(nextInTurn(0, usable.length, (k) => usable[k]!)).toBe(-1);
    }),
  );
});

test('a member knows which one it is, in its next life and in the replay of its crash, too', async () => {
  const like = actor('member', new URL('../fixtures/member.ts', import.meta.url));
  const system = await testSystem([poolOf(like, { size: 3, route: 'round-robin' })]);
  try {
    const places = () =>
      [1, 2, 3].map((n) => JSON.parse(system.fact(`member.member-${n}`, 'place') ?? 'null'));
    const all = [1, 2, 3].map((n) => ({
      path: `member.member-${n}`,
      pool: { member: n, size: 3 },
    }));
    expect(await system.until(() => places().every(Boolean) && places())).toEqual(all);
    await system.tell(at(member, 'member-2'), { kind: 'fall' });
    const folder = join(system.dataDir, 'crashes');
    const written = () => readdirSync(folder).find((name) => name.endsWith('.json'));
    const file = await system.until(() => existsSync(folder) && written());
    const text = readFileSync(join(folder, file), 'utf8');
    const dump = parseReport(text).dump!;
    expect(dump.error.message).toBe('member 2 fell');
    const { default: fallen } = await import('../fixtures/member.ts');
    expect(replayDump({ ...dump, stateIs: 'none', state: null }, fallen).reproduced).toBe(true);
  } finally {
    await system.end();
  }
});
