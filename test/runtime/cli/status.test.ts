import { expect, test } from 'vitest';
import { findVerb } from '#runtime/cli/console-verbs.ts';
import { statusJson, statusText } from '#runtime/cli/status.ts';
import { actorNode } from '#test/kit/actors/snapshots.ts';

const status = {
  node: 'n',
  pid: 1,
  state: 'running',
  uptimeS: 2,
  deadLetters: { total: 0, byReason: {}, newest: [] },
  facts: {},
} as const;
const executor = (path: string, height: number) =>
  actorNode(path, { actor: 'executor', gauges: { height } });
const tree = {
  name: 'root',
  path: '',
  kind: 'supervisor',
  state: 'running',
  restarts: 0,
  children: [
    actorNode('v1.replica', { actor: 'replica', gauges: { peers: 3, consensus_view: 9 } }),
    executor('v1.executor', 12),
    actorNode('v2.replica', { actor: 'replica', gauges: {} }),
    executor('v2.executor', 0),
    actorNode('persistence', { actor: 'persistence', gauges: { height: 11 } }),
  ],
} as const;

test('status names what an agent cannot see or enforce, and is silent about agents that can do everything', () => {
  const agent = (path: string, limitations: string) =>
    actorNode(path, { actor: 'enforcer', facts: { limitations } });
  const agents = [agent('a.enforcer', 'no IPv6'), agent('b.enforcer', '')];
  const some = { ...tree, children: agents };
  expect(statusText(status, some, [])).toContain('limitations\n  a  no IPv6');
  expect(statusJson(status, some, [])).toMatchObject({ limitations: { a: 'no IPv6' } });
  const none = { ...tree, children: agents.slice(1) };
  expect(statusText(status, none, [])).not.toContain('limitations');
});

test('of each validator status says the height and how many peers it has', () => {
  expect(statusJson(status, tree, [])).toMatchObject({
    actors: expect.arrayContaining([expect.objectContaining({ actor: 'persistence' })]),
    heights: { v1: 12, v2: 0 },
    peers: { v1: 3, v2: 0 },
  });
  const text = statusText(status, tree, []);
  expect(text).toContain('validators\n  v1  height 12, 3 peers\n  v2  height 0, 0 peers');
});

test('a validator that does not vote is named with the reason, and one that does is not', () => {
  const why = 'observer: its data folder does not know all that its key has signed';
  const standing = (path: string, value: string) =>
    actorNode(path, { actor: 'replica', facts: { standing: value } });
  const children = [standing('v1.replica', why), standing('v2.replica', 'member')];
  const both = { ...tree, children };
  expect(statusJson(status, both, [])).toMatchObject({ bystanders: { v1: why } });
  expect(statusText(status, both, [])).toContain(`not voting\n  v1  ${why}`);
  expect(statusText(status, tree, [])).not.toContain('not voting');
});

test('a stalled validator is named with the reason, and one that has recovered is not', () => {
  const replica = (path: string, stalled: string) => actorNode(path, { facts: { stalled } });
  const some = { ...tree, children: [replica('v1.replica', 'why'), replica('v2.replica', '')] };
  expect(statusText(status, some, [])).toMatch(/\ncommitting nothing\n {2}v1 {2}why$/);
  expect(statusJson(status, some, [])).toHaveProperty('stalled', { v1: 'why' });
  expect(statusText(status, tree, [])).not.toContain('committing nothing');
});

test('status says which other nodes are reached, and counts what runs on this one only', () => {
  const program = (at: string, state: 'running' | 'starting') =>
    actorNode(`nodes.${at}`, { actor: 'program', at, state });
  const others = [program('center', 'running'), program('north', 'starting')];
  const far = actorNode('far', { actor: 'far', at: 'north', state: 'starting' });
  const spread = { ...tree, children: [...others, far, executor('v1.executor', 1)] };
  const text = statusText(status, spread, []);
  expect(text).toContain('actors        1 of 1 running\n');
  expect(text).toContain('other nodes\n  center  reached\n  north  unreachable');
  expect(statusJson(status, spread, [])).toMatchObject({
    others: { center: 'reached', north: 'unreachable' },
  });
  expect(statusText(status, tree, [])).not.toContain('other nodes');
});

test('a member whose clock is behind the chain is among those that do not vote', () => {
  const replica = (path: string, clock: string) =>
    actorNode(path, { actor: 'replica', facts: { standing: 'member', clock } });
  const some = { ...tree, children: [replica('v1.replica', 'behind'), replica('v2.replica', '')] };
  expect(statusJson(status, some, [])).toHaveProperty('bystanders', { v1: 'behind' });
});

test('status names the policies that an agent does not enforce, and the incident that a guardrail left without one', () => {
  const fact = (path: string, facts: Record<string, string>) => actorNode(path, { facts });
  const children = [
    ...[fact('a.enforcer', { unenforced: 'held p1\nrefused p2' })],
    ...[fact('b.enforcer', { unenforced: '' })],
    ...['v1', 'v2'].map((name) => fact(`${name}.executor`, { guarded: 'incident i1' })),
  ];
  const some = { ...tree, children };
  expect(statusText(status, some, [])).toMatch(
    /\nnot enforced\n {2}a {2}held p1\n {2}a {2}refused p2\nlast stopped by a guardrail\n {2}incident i1$/,
  );
  expect(statusJson(status, some, [])).toMatchObject({
    unenforced: { a: ['held p1', 'refused p2'] },
    guarded: ['incident i1'],
  });
  expect(statusText(status, tree, [])).not.toMatch(/not enforced|guardrail/);
});

test('the console names the actor and the fact on each line of its value', async () => {
  const facts = { enforcer: { unenforced: 'held p1\nrefused p2' } };
  const said: string[] = [];
  const io = { json: false, out: (text: string) => void said.push(text) };
  const node = { status: async () => ({ ...status, facts }) };
  await findVerb('facts')!.run({ node, io } as never, { positionals: [], options: {} } as never);
  expect(said).toEqual(['enforcer  unenforced  held p1\nenforcer  unenforced  refused p2']);
});
