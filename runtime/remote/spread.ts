/** Divides a tree among nodes. Each node runs its own actors and has stand-ins for the others. */
import type { ActorSpec, ChildSpec, Nodes, SupervisorSpec } from '../spec.ts';
import { hostOf, joinPath } from '../system/directory.ts';

/** The group that holds a stand-in for the program of each other node. */
const GROUP = 'nodes';
/** An actor with this `thread` runs on the network thread, so its remote messages need not wake another thread. */
export const SPEAKING = `.${GROUP}`;
export const programPath = (node: string): string => `${GROUP}.${node}`;
/** The fact of another node's program that lists, a line each, on what that node and this one disagree. */
export const DISAGREEMENTS = 'disagreements';
/** Like all modules, this one is identified by the URL of its source (own-modules.ts). */
const PROGRAM = new URL('program.ts', new URL('./', import.meta.url)).href;

/** A setting that prevents the tree from being spread over its nodes. */
export type Misplaced = {
  readonly path: string;
  readonly setting: 'at' | 'strategy' | 'thread' | 'name';
  readonly message: string;
};

const nodesIn = (spec: ChildSpec, above: string | undefined): readonly (string | undefined)[] => {
  const at = spec.at ?? above;
  return spec.kind === 'actor' ? [at] : spec.children.flatMap((child) => nodesIn(child, at));
};

/** Returns all errors in the placement of a tree's actors and groups. */
export const misplaced = (root: SupervisorSpec, names: readonly string[]): readonly Misplaced[] => {
  const found: Misplaced[] = [];
  const places = new Map<string, string | undefined>();
  const lookAt = (spec: ChildSpec, path: string, above: string | undefined): void => {
    const at = spec.at ?? above;
    const say = (setting: Misplaced['setting'], message: string): void =>
      void found.push({ path, setting, message });
    if (spec.at !== undefined && !names.includes(spec.at)) {
      say('at', `there is no node ${spec.at} in nodes, which has ${names.join(', ')}`);
    }
    if (spec.kind === 'supervisor') {
      const nodes = new Set(nodesIn(spec, above));
      if (spec.strategy !== 'one_for_one' && nodes.size > 1) {
        say('strategy', `with ${spec.strategy} all of it has to run on one node`);
      }
      for (const child of spec.children) lookAt(child, joinPath(path, child.name), at);
      return;
    }
    if (at === undefined) say('at', `which node runs it? Name one of ${names.join(', ')}`);
    places.set(path, at);
    const host = hostOf(path, spec.thread);
    const there = spec.thread === 'own' ? at : places.get(host);
    if (there !== undefined && there !== at) {
      say('thread', `it shares the thread of ${host}, which runs on ${there}`);
    }
  };
  lookAt(root, '', undefined);
  if (root.children.some(({ name }) => name === GROUP)) {
    const message = 'this name is taken by the group for the other nodes';
    found.push({ path: GROUP, setting: 'name', message });
  }
  return found;
};

type Spread = { readonly me: string; readonly host: string };

const actorAt = (spec: ActorSpec, at: string | undefined, { me, host }: Spread): ActorSpec => {
  const { at: _, ...own } = spec;
  if (at === me) {
    if (own.thread !== SPEAKING) return own;
    return { ...own, thread: host === '' ? 'own' : `.${host}` };
  }
  const { passivateMs, nice, start, significant, ...line } = own;
  // A stand-in has no work to finish, and startup does not wait for the remote actor, whose node may start later.
  const standIn = { thread: `.${host}`, restart: 'permanent', shutdownMs: 1000 } as const;
  return { ...line, ...standIn, ...(at === undefined ? {} : { at }) };
};

const groupAt = (spec: SupervisorSpec, above: string | undefined, to: Spread): SupervisorSpec => {
  const { at = above, ...group } = spec;
  const children = spec.children.map((child) =>
    child.kind === 'actor' ? actorAt(child, child.at ?? at, to) : groupAt(child, at, to),
  );
  return { ...group, children };
};

/** Returns the tree as the node `me` runs it. Throws a TypeError for an invalid placement. */
export const spread = (
  root: SupervisorSpec,
  { me, all }: Omit<Nodes, 'keyFile'>,
): SupervisorSpec => {
  const names = all.map(({ name }) => name);
  const [fault] = misplaced(root, names);
  if (fault !== undefined) {
    throw new TypeError(`${fault.path || 'the tree'}: ${fault.message}`);
  }
  const others = names.filter((name) => name !== me);
  if (others.length === 0) return groupAt(root, undefined, { me, host: '' });
  const host = programPath(others[0] ?? '');
  const programs = others.map(
    (name, k): ActorSpec => ({
      ...{ kind: 'actor', name, actor: 'program', module: PROGRAM, config: {}, at: name },
      ...{ thread: k === 0 ? 'own' : `.${host}`, restart: 'permanent', shutdownMs: 1000 },
      mailbox: { depth: 4096, onFull: 'backpressure' },
    }),
  );
  const nodes: SupervisorSpec = {
    ...{ kind: 'supervisor', name: GROUP, strategy: 'one_for_one', isInternal: true },
    ...{ intensity: { restarts: 5, periodS: 10 }, children: programs },
  };
  const own = groupAt(root, undefined, { me, host });
  return { ...own, children: [nodes, ...own.children] };
};
