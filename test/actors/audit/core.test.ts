import { expect, test } from 'vitest';
import { config } from '#actors/audit/config.ts';
import { type Commands, core, type Self, type State } from '#actors/audit/core.ts';
import type { Deed, Entry } from '#actors/audit/entry.ts';
import { DROPPED, INTERRUPTED } from '#actors/audit/protocol.ts';
import { recorder } from '#runtime/recorder.ts';
import { coreDriver, type Driver, drained } from '#test/kit/actors/core-driver.ts';
import { deed } from './deeds.ts';

type Disk = {
  readonly driver: Driver<Self>;
  readonly state: State;
  readonly entries: Entry[];
  readonly answers: { readonly to: unknown; readonly seq: number }[];
  readonly forgotten: number[];
  readonly discarded: string[];
  isFull: boolean;
  surplus: { readonly seq: number; readonly hash: string } | undefined;
};

const begin = (settings: object = {}, lastSeq = 0): Disk => {
  const state = core.init(config.parse(settings));
  const [entries, answers, forgotten]: [Entry[], Disk['answers'], number[]] = [[], [], []];
  const discarded: string[] = [];
  const disk = { state, entries, answers, forgotten, discarded, isFull: false } as Disk;
  const carryOut = (command: string, argument: unknown): void => {
    if (command === 'open') {
      disk.driver.deliver({
        kind: 'opened',
        node: 'n1',
        key: 'ab'.repeat(32),
        lastSeq,
        tornBytes: 0,
      });
    }
    if (command === 'forget') forgotten.push((argument as Commands['forget']).upToSeq);
    if (command === 'discard') discarded.push(...(argument as Commands['discard']).letters);
    if (command !== 'write') return;
    if (disk.isFull) return disk.driver.deliver({ kind: 'refused', detail: 'the disk is full' });
    entries.push(...(argument as Commands['write']).entries);
    disk.driver.deliver({ kind: 'written', surplus: disk.surplus, head: `head ${entries.length}` });
  };
  const hands = {
    ask: () => undefined,
    io: carryOut,
    reply: (to: unknown, answer: unknown) => {
      answers.push({ to, seq: (answer as { readonly seq: number }).seq });
    },
  };
  Object.assign(disk, { driver: coreDriver(core, state, hands, 1_800_000_000_000) });
  disk.driver.settle();
  return disk;
};

const record = (disk: Disk, to: string, about: Partial<Deed> = {}): void =>
  disk.driver.send({ kind: 'record', replyTo: to as never, ...deed(about) });

test('the log begins with its own start, goes on behind what is there, and answers with the number', () => {
  const disk = begin({}, 7);
  record(disk, 'a');
  expect(disk.entries.map(({ seq, action }) => [seq, action])).toEqual([
    [8, 'audit.open'],
    [9, 'policy.add'],
  ]);
  expect(disk.answers).toEqual([{ to: 'a', seq: 9 }]);
});

test('nobody is told that an entry is written while the disk takes none, and none is lost', () => {
  const disk = begin();
  disk.isFull = true;
  record(disk, 'a');
  record(disk, 'b');
  disk.driver.advance(5000);
  expect(disk.answers).toEqual([]);
  disk.isFull = false;
  disk.driver.advance(1000);
  expect(disk.answers).toEqual([
    { to: 'a', seq: 2 },
    { to: 'b', seq: 3 },
  ]);
});

test('the gauge of waiting entries rises with the first that the disk refuses, and falls when it is written', () => {
  const disk = begin();
  const fx = recorder<Self, Commands>(true);
  const gaugeAfter = (...messages: Self[]) => {
    for (const message of messages) core.step(disk.state, message, fx, 0);
    return fx.take().findLast(({ effect, name }) => effect === 'gauge' && name === 'waiting')
      ?.value;
  };
  const entry: Self = { kind: 'record', replyTo: 'a' as never, ...deed() };
  expect(gaugeAfter(entry, { kind: 'refused', detail: 'the disk is full' })).toBe(1);
  expect(gaugeAfter({ kind: 'retry' }, { kind: 'written', surplus: undefined, head: '' })).toBe(0);
});

test('of what has no room while the disk is full an entry tells how many are missing', () => {
  const disk = begin({ waitingMax: 16 });
  disk.isFull = true;
  for (let n = 0; n < 20; n++) record(disk, `${n}`);
  expect(disk.answers.map(({ seq }) => seq)).toEqual(Array(4).fill(DROPPED));
  disk.isFull = false;
  disk.driver.advance(1000);
  const last = disk.entries.at(-1)!;
  expect(last).toMatchObject({ action: 'audit.lose', outcome: 'failed' });
  expect(disk.entries.length - 2 + Number.parseInt(last.reason, 10)).toBe(20);
});

test('a burst beyond waitingMax loses nothing while the disk is writable', () => {
  const disk = begin({ waitingMax: 16 });
  const message = { kind: 'record', ...deed(), replyTo: 'client' as never } as const;
  for (let n = 0; n < 39; n++) disk.driver.deliver(message);
  disk.driver.send(message);
  expect(disk.entries.filter(({ who }) => who === 'ada')).toHaveLength(40);
});

test('however long the disk is full, no more entries wait than may', () => {
  const disk = begin({ waitingMax: 16 });
  disk.isFull = true;
  for (let n = 0; n < 100; n++) {
    record(disk, `${n}`);
    disk.driver.advance(1000);
  }
  expect(disk.state.waiting).toHaveLength(16);
  disk.isFull = false;
  disk.driver.advance(1000);
  expect(disk.entries.at(-1)?.reason).toMatch(/^84 entries are missing/);
});

test('entries are deleted only after an entry that names the last of them is written', () => {
  const disk = begin();
  disk.surplus = { seq: 1, hash: 'ab'.repeat(32) };
  record(disk, 'a');
  expect(disk.entries.at(-1)).toMatchObject({
    action: 'audit.forget',
    target: `1-1 ${'ab'.repeat(32)}`,
  });
  expect(disk.forgotten).toEqual([1]);
});

test('a stop writes what waits and a last entry', () => {
  const disk = begin();
  const effects = drained(core, disk.state, 1_800_000_001_000);
  expect(effects).toMatchObject([{ command: 'write', argument: { entries: [{ seq: 2 }] } }]);
  disk.driver.send({ kind: 'written', surplus: undefined, head: '' });
  expect(disk.state.waiting).toEqual([]);
});

test('secrets are masked, and hostile text is one line that steers nothing', () => {
  const disk = begin();
  record(disk, 'a', {
    who: 'eve\n{"seq":3}',
    target: 'postgres://me:hunter2@db/x?password=hunter2',
    reason:
      'token=hunter2, "apiKey": "hunter2", Authorization: Bearer hunter2hunter2 \u001b[2J\u202e',
  });
  const text = JSON.stringify(disk.entries.at(-1));
  expect(text).not.toContain('hunter2');
  expect(text).not.toMatch(/[\p{Cc}\p{Cf}]|\\[nu]/u);
  expect(disk.entries.at(-1)).toMatchObject({ who: 'eve {"seq":3}' });
});

test('a target that is too long for one entry continues in the next ones, so no address is lost', () => {
  const disk = begin();
  const addresses = Array.from({ length: 100 }, (_, k) => `2001:db8:aaaa:bbbb:cccc:dddd:eeee:${k}`);
  const target = ['/orders/block', ...addresses].join(' ');
  record(disk, 'a', { target });
  const typed = `node.yaml --reason ${'x'.repeat(230)} token: hunter2 --block 203.0.113.9`;
  const letter = { name: 'a.json', deed: deed({ target: typed, request: 'r-2' }) };
  disk.driver.send({ kind: 'posted', letters: [letter] });
  const joined = (request: string): string =>
    disk.entries.flatMap((one) => (one.request === request ? one.target : [])).join(' ');
  expect([joined('r-1'), joined('r-2')]).toEqual([target, typed.replace('hunter2', '***')]);
  expect([disk.answers.length, disk.discarded]).toEqual([1, ['a.json']]);
});

test('a time of nonsense and endless texts still make an entry', () => {
  const disk = begin();
  record(disk, 'a', { atMs: Number.NaN, reason: 'x'.repeat(30_000) });
  expect(disk.entries.at(-1)?.at).toBe('1970-01-01T00:00:00.000Z');
  expect(disk.entries.at(-1)?.reason).toHaveLength(256);
});

test('a flood of refusals pushes nothing out of the log: from the hundredth in a minute on they are counted', () => {
  const disk = begin();
  for (let n = 0; n < 1000; n++) record(disk, `${n}`, { outcome: 'refused', who: 'eve' });
  record(disk, 'ada');
  expect(disk.answers).toHaveLength(1001);
  expect(disk.entries.filter(({ outcome }) => outcome === 'refused')).toHaveLength(100);
  expect(disk.entries.at(-1)).toMatchObject({ who: 'ada', outcome: 'done' });
  disk.driver.send({ kind: 'minute' });
  expect(disk.entries.at(-1)).toMatchObject({
    action: 'audit.omit',
    reason: '900 more were refused or failed within a minute, the last one by eve from 10.0.0.7',
  });
  record(disk, 'eve', { outcome: 'refused', who: 'eve' });
  expect(disk.entries.at(-1)).toMatchObject({ who: 'eve' });
});

test("an account that logs in again and again pushes nothing out of the log, and hides nobody's login", () => {
  const disk = begin();
  const actions = ['POST /login', 'POST /logout', 'GET /login/oidc/callback'];
  for (let n = 0; n < 300; n++) record(disk, `${n}`, { who: 'eve', action: actions[n % 3]! });
  record(disk, 'a', { who: 'ada', action: 'POST /login' });
  record(disk, 'b', { who: 'eve' });
  expect(disk.answers).toHaveLength(302);
  expect(disk.entries.slice(1).map(({ who }) => who)).toEqual([
    ...Array(10).fill('eve'),
    ...['ada', 'eve'],
  ]);
  disk.driver.send({ kind: 'minute' });
  expect(disk.entries.at(-1)).toMatchObject({
    ...{ action: 'audit.omit', target: 'eve', outcome: 'done' },
    reason: '290 more logins and logouts within a minute, the last one from 10.0.0.7',
  });
  record(disk, 'c', { who: 'eve', action: 'POST /login' });
  expect(disk.entries.at(-1)).toMatchObject({ who: 'eve' });
});

test('a call that may have taken effect has its own entry even in a flood of refusals', () => {
  const disk = begin();
  for (let n = 0; n < 100; n++) record(disk, `${n}`, { outcome: 'refused', who: 'eve' });
  record(disk, 'a', { outcome: 'failed', reason: `${INTERRUPTED}; a scan` });
  expect(disk.entries.at(-1)).toMatchObject({ who: 'ada', outcome: 'failed' });
});

test('what a command has left in the inbox is written once, and only then thrown away', () => {
  const disk = begin();
  disk.isFull = true;
  disk.driver.send({ kind: 'posted', letters: [{ name: 'a.json', deed: deed({ who: 'bob' }) }] });
  expect(disk.discarded).toEqual([]);
  disk.isFull = false;
  disk.driver.advance(1000);
  expect(disk.discarded).toEqual(['a.json']);
  expect(disk.entries.map(({ who }) => who)).toEqual(['audit', 'bob']);
});
