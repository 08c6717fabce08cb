/** Whole nodes in this process. Each has a session of its own name, which hands out the addresses of its node's children. */
import { at, type System } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { nodesOf } from './pair.ts';
import { type Any, type Script, session } from './session.ts';

export const to = (path: string): Any => at(session, `.${path}`);
export const moduleOf = (name: string): URL => new URL(`./${name}.ts`, import.meta.url);
const line = { actor: 'session', module: moduleOf('session') };

/** Resolves to what the script returns, or to the failure. */
export const run = async (
  from: System,
  whom: Any,
  script: Script | string,
  ...peers: Any[]
): Promise<Any> => {
  const message = { kind: 'run', n: 0, code: `${script}`, peers };
  const { ok, error, value }: Any = await from.ask(whom, message as never, 600_000);
  return ok ? (value.json === '' ? value.peers : JSON.parse(value.json)) : error;
};

export const pathOf = (from: System, whom: Any) => run(from, whom, ({ state }) => state.path);

/** Waits until the actor has received so many messages, and takes them off its list. */
export const seen = (from: System, whom: Any, least: number): Promise<string[]> =>
  until(async () => {
    const all = await run(
      from,
      whom,
      `({ state }) => state.seen.length >= ${least} && state.seen.splice(0)`,
    );
    return Array.isArray(all) && all;
  });

export const startSessions = async (
  names: readonly string[] = ['home', 'away'],
  whenOver?: Parameters<typeof nodesOf>[1],
) => {
  const startNode = await nodesOf(names, whenOver);
  const children = names.map((name) => ({ ...line, name, at: name }));
  const tree = { children, intensity: { restarts: 1000, periodS: 1 } };
  const nodes: Any = {};
  const events: Any[] = [];
  const begin = async (name: string): Promise<void> => {
    nodes[name] = await startNode(name, tree, (event) => void events.push(event));
  };
  const meet = async (): Promise<void> => {
    for (const from of names)
      for (const name of names)
        await until(async () => (await pathOf(nodes[from], to(name))) === name);
  };
  await Promise.all(names.map(begin));
  await meet();
  /** Resolves to the child's address on its own node. */
  const start = async (node: string, name: string, more: object = {}): Promise<Any> => {
    const child = { ...line, name, thread: `.${node}`, restart: 'transient', ...more };
    const started = await nodes[node].start(session, child);
    if (!started.ok) throw new Error(started.reason);
    return started.value;
  };
  /** The address that `home` gets for this path of `away`. */
  const fetch = async (path: string): Promise<Any> =>
    (await run(nodes.home, to('away'), `({ me }) => [{ ...me, branch: '.${path}' }]`))[0];
  const startFar = async (name: string, more?: object): Promise<Any> => {
    await start('away', name, more);
    return fetch(name);
  };
  const errors = (): string[] =>
    events.splice(0).flatMap(({ level, text }) => (level === 'error' ? text : []));
  return { nodes, events, begin, meet, start, fetch, startFar, errors };
};
