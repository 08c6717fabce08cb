import { expect, test } from 'vitest';
import { spread } from '#runtime/remote/spread.ts';
import type { ChildSpec, Nodes, SupervisorSpec } from '#runtime/spec.ts';
import { actorsOf } from '#runtime/system/directory.ts';
import { actor, supervisor } from '#test/kit/actors/system.ts';
import { scripted } from '../fixtures/scripted.ts';
import { scriptedLine } from '../scripts.ts';
import { nodesOf } from './pair.ts';

const here = new URL(import.meta.url);
const all = ['home', 'away', 'attic'].map((name) => ({ name, address: '', key: '' }));
const nodes = (me: string): Nodes => ({ me, all, keyFile: '', unreachableMs: 1000 });
const tree = (...children: ChildSpec[]): SupervisorSpec => ({
  ...supervisor('root', children),
  at: 'home',
});
const at = (node: string, spec: ChildSpec): ChildSpec => ({ ...spec, at: node });
const linesOf = (me: string, root: SupervisorSpec) =>
  actorsOf(spread(root, nodes(me))).map(({ path, spec }) => `${path} ${spec.at ?? '-'}`);

test('each node runs its own lines, and has a stand-in for each of the others', () => {
  const far = at('away', supervisor('far', [actor('b', here), at('attic', actor('c', here))]));
  const root = tree(actor('a', here), far);
  expect(linesOf('home', root)).toEqual([
    ...['nodes.away away', 'nodes.attic attic', 'a -', 'far.b away', 'far.c attic'],
  ]);
  expect(linesOf('away', root)).toEqual([
    ...['nodes.home home', 'nodes.attic attic', 'a home', 'far.b -', 'far.c attic'],
  ]);
});

test('an actor can share the thread that speaks with the other nodes, whatever they are called', () => {
  const root = tree(actor('a', here, { thread: '.nodes' }));
  const threadOf = (given: Nodes) =>
    actorsOf(spread(root, given)).find(({ path }) => path === 'a')!.spec.thread;
  expect(threadOf(nodes('home'))).toBe('.nodes.away');
  expect(threadOf({ ...nodes('home'), all: all.slice(0, 1) })).toBe('own');
  expect(threadOf(nodes('attic'))).toBe('.nodes.home'); // as all stand-ins do
});

test('a child that is started at run time may ask for the network thread of a node that has no others', async () => {
  const begin = await nodesOf(['home']);
  const home = await begin('home', { children: [scriptedLine('a', { at: 'home' })] });
  const started = await home.start(scripted, scriptedLine('b', { thread: '.nodes' }));
  expect(started.ok || started.reason).toBe(true);
});

test('what cannot be spread is refused by its name', () => {
  const refused = (...children: ChildSpec[]) => expect(() => linesOf('home', tree(...children)));
  refused(at('moon', actor('a', here))).toThrow('a: there is no node moon');
  const rest = supervisor('rest', [actor('a', here), at('away', actor('b', here))], 'rest_for_one');
  refused(rest).toThrow('rest: with rest_for_one all of it has to run on one node');
  const guest = actor('guest', here, { thread: 'a' });
  refused(at('away', actor('a', here)), guest).toThrow(
    'guest: it shares the thread of a, which runs on away',
  );
  refused(supervisor('nodes', [actor('a', here)])).toThrow('nodes: this name is taken');
});
