/** Checks of a topology that concern several lines at once. */
import type { Result } from '#proto/result.ts';
import { SPEAKING } from '#runtime/remote/spread.ts';
import { PHASE_DEFAULT } from '#runtime/spec.ts';
import type { KnownActor } from './actors.ts';
import { get, type Located, nearest, plain, text } from './document.ts';
import { didYouMean } from './nearest.ts';
import type { Problem } from './problem.ts';
import { SECTION_NAMES, THREADS_MAX } from './sections.ts';
import { type Line, linesOf } from './tree.ts';
import type { CheckMessage } from './view.ts';

const threadOf = (line: Line): string => text(get(line.settings, 'thread')) ?? 'own';

const isPool = (line: Line): boolean => get(line.settings, 'pool') !== undefined;

/** The unchecked settings of a pool. If they are no map, the schema reports that. */
const poolOf = (line: Line): { readonly [key: string]: unknown } | undefined => {
  const node = get(line.settings, 'pool');
  return node?.type === 'map' ? (plain(node) as { [key: string]: unknown }) : undefined;
};

/** How many threads a line adds. */
const threadsOf = (line: Line): number => {
  if (line.kind !== 'actor' || threadOf(line) !== 'own') return 0;
  const pool = poolOf(line);
  return pool === undefined ? 1 : Number(pool.threads ?? pool.size) || 1;
};

/** `.path` names an earlier actor anywhere in the tree. It must have a thread of its own. */
const checkThreadsElsewhere = (lines: readonly Line[]): Problem[] => {
  const actors = lines.filter((line) => line.kind === 'actor');
  return actors.flatMap((line, k) => {
    const thread = threadOf(line);
    if (!thread.startsWith('.') || thread === SPEAKING || isPool(line)) return [];
    const found = actors.findIndex((other) => other.path === thread.slice(1));
    const host = actors[found];
    const paths = actors.slice(0, k).map((other) => `.${other.path}`);
    const message =
      host === undefined
        ? `no actor has the path ${thread.slice(1)}${didYouMean(thread, paths)}`
        : found >= k
          ? `${host.path} must stand before ${line.path} in the tree`
          : isPool(host) || threadOf(host) !== 'own'
            ? `${host.path} has no thread of its own`
            : undefined;
    const at = get(line.settings, 'thread')?.at ?? line.at;
    return message === undefined ? [] : [{ at, path: `${line.path}.thread`, message }];
  });
};

/**
 * The name of a thread must be that of an earlier sibling. The sibling must have a thread of its
 * own, or share one elsewhere in the tree.
 */
const checkThreads = (parent: Line): Problem[] => {
  const actors = parent.children.filter((line) => line.kind === 'actor');
  return actors.flatMap((line, k) => {
    const thread = threadOf(line);
    if (thread === 'own') return [];
    if (isPool(line)) {
      const path = `${line.path}.thread`;
      const message = 'a pool has threads of its own: leave it out, and see pool.threads';
      return [{ at: get(line.settings, 'thread')!.at, path, message }];
    }
    if (thread.startsWith('.')) return [];
    const at = get(line.settings, 'thread')?.at ?? line.at;
    const path = `${line.path}.thread`;
    const host = actors.findIndex((other) => other.name === thread);
    const names = actors.slice(0, k).map((other) => other.name);
    if (host < 0) {
      const hint = didYouMean(thread, ['own', ...names]);
      return [{ at, path, message: `no sibling is called ${thread}${hint}` }];
    }
    if (host >= k) {
      return [{ at, path, message: `${thread} must stand before ${line.name} in the list` }];
    }
    if (isPool(actors[host]!)) {
      return [{ at, path, message: `${thread} is a pool, whose threads are its own` }];
    }
    const shared = threadOf(actors[host]!);
    if (shared === 'own' || shared.startsWith('.')) return [];
    return [{ at, path, message: `${thread} has no thread of its own; write ${shared}` }];
  });
};

/** A permanent actor is always restarted, so its end can never count. OTP refuses it, too. */
const checkSignificant = (line: Line): Problem[] => {
  const node = get(line.settings, 'significant');
  const kind = text(get(line.settings, 'restart')) ?? 'permanent';
  if (line.kind !== 'actor' || node === undefined || plain(node) !== true) return [];
  if (kind !== 'permanent') return [];
  const message = 'a permanent actor always comes back; write restart: transient or temporary';
  return [{ at: node.at, path: `${line.path}.significant`, message }];
};

/** Every line with the node that runs it, which is '' if none is named. */
const placed = (line: Line, above = ''): { readonly line: Line; readonly node: string }[] => {
  const node = text(get(line.settings, 'at')) ?? above;
  return [{ line, node }, ...line.children.flatMap((child) => placed(child, node))];
};

/** `lines` are those of one node. */
const checkThreadCount = (lines: readonly Line[]): Problem[] => {
  let threads = 0;
  const first = lines.find((line) => {
    threads += threadsOf(line);
    return threads > THREADS_MAX;
  });
  if (first === undefined) return [];
  const all = lines.reduce((n, line) => n + threadsOf(line), 0);
  const message = `${all} threads; a node has at most ${THREADS_MAX} (share some)`;
  return [{ at: first.at, path: first.path, message }];
};

/** Checks that do not need valid settings. */
export const checkLines = (tree: Line): Problem[] => {
  const lines = linesOf(tree);
  const problems = lines.filter((line) => line.kind === 'group').flatMap(checkThreads);
  problems.push(...checkThreadsElsewhere(lines), ...lines.flatMap(checkSignificant));
  for (const ofNode of Map.groupBy(placed(tree), ({ node }) => node).values()) {
    problems.push(...checkThreadCount(ofNode.map(({ line }) => line)));
  }
  return [...problems, ...lines.flatMap(checkPool)];
};

/** A pool that routes by a key must name it, and it cannot have more threads than members. */
const checkPool = (line: Line): Problem[] => {
  const node = get(line.settings, 'pool');
  const pool = poolOf(line);
  if (node === undefined || pool === undefined) return [];
  const path = `${line.path}.pool`;
  const hashed = pool.route === 'consistent-hash';
  if (hashed && pool.by === undefined) {
    return [{ at: node.at, path, message: 'consistent-hash needs by, the field with the key' }];
  }
  if (!hashed && pool.by !== undefined) {
    return [{ at: node.at, path, message: 'by is for route: consistent-hash only' }];
  }
  if (Number(pool.threads ?? 1) > Number(pool.size)) {
    return [{ at: node.at, path, message: `${pool.threads} threads for ${pool.size} members` }];
  }
  return [];
};

/** The shutdown phase of an actor must exist. */
export const checkPhases = (
  tree: Line,
  phases: readonly { readonly name: string }[],
): Problem[] => {
  const names = phases.map((phase) => phase.name);
  return linesOf(tree).flatMap((line) => {
    const node = get(line.settings, 'phase');
    const phase = text(node) ?? PHASE_DEFAULT;
    if (line.kind !== 'actor' || names.includes(phase)) return [];
    const message =
      node === undefined
        ? `node.shutdown has no phase ${phase}, the default: name one of ${names.join(', ')}`
        : `node.shutdown has no phase ${phase}${didYouMean(phase, names)}`;
    return [{ at: node?.at ?? line.at, path: `${line.path}.phase`, message }];
  });
};

/** The node at a tree path, or the deepest one on the way there. */
export const nodeAt = (tree: Line, document: Located, path: string): Located => {
  const segments = path.split('.');
  let line = tree;
  let used = 0;
  for (const segment of segments) {
    const next = line.children.find((child) => child.name === segment);
    if (next === undefined) break;
    line = next;
    used++;
  }
  if (used === 0 && SECTION_NAMES.includes(segments[0]!)) return nearest(document, segments);
  return nearest(line.settings, segments.slice(used));
};

/** Finds the place of each message. */
export const problemsAt = (
  messages: readonly CheckMessage[],
  tree: Line,
  document: Located,
): Problem[] =>
  messages.map(({ path, message }) => ({ at: nodeAt(tree, document, path).at, path, message }));

/** Runs a check that the actors bring (`actors/<actor>/check.ts`), once for each, and finds the places of what it reports. */
export const checkActors = (
  run: (actor: KnownActor) => readonly CheckMessage[] | undefined,
  tree: Line,
  document: Located,
  actors: ReadonlyMap<string, Result<KnownActor, string>>,
): Problem[] =>
  problemsAt(
    [...actors.values()].flatMap((known) => (known.ok && run(known.value)) || []),
    tree,
    document,
  );
