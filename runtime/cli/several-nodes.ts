/** Merges the traces of running nodes. With more than one node, paths are prefixed with the node's name: `n1:bus`. */
import { isNoActor } from '#runtime/control/actor-names.ts';
import type { ControlClient } from '#runtime/control/control.ts';
import type { Span, TapReading, TapWish, TraceSummary } from '#runtime/trace/sightings.ts';
import { type TraceTree, traceTrees } from '#runtime/trace/tree.ts';

type Node = Pick<ControlClient, 'openTap' | 'readTap' | 'closeTap' | 'traces' | 'spansOf'>;

/** A node and the prefix for its actor paths. */
export type Named = { readonly node: Node; readonly label: string };

/** Asks nodes for their names where there is more than one. */
export const namedNodes = async (nodes: readonly ControlClient[]): Promise<readonly Named[]> => {
  if (nodes.length === 1) return nodes.map((node) => ({ node, label: '' }));
  const all = await Promise.all(nodes.map((node) => node.status()));
  return nodes.map((node, k) => ({ node, label: `${all[k]!.node}:` }));
};

const labelled = (label: string, path: string): string => (path === '' ? '' : label + path);

export type Taps = {
  /** Why nodes are not followed, except for those that lack the requested actors. */
  readonly refusals: readonly string[];
  /** Returns the messages since the last read, in time order. */
  readonly read: () => Promise<TapReading>;
  readonly close: () => Promise<void>;
};

/** Opens a live trace on each node that has the requested actors. Rejects if no node does. */
export const openTaps = async (nodes: readonly Named[], wish: TapWish): Promise<Taps> => {
  const opened = await Promise.allSettled(nodes.map(({ node }) => node.openTap(wish)));
  const taps = opened.flatMap((one, k) =>
    one.status === 'fulfilled' ? [{ ...nodes[k]!, id: one.value }] : [],
  );
  const refused = opened.flatMap((one, k) =>
    one.status === 'rejected' && !isNoActor(one.reason)
      ? [{ label: nodes[k]!.label, fault: one.reason as Error }]
      : [],
  );
  if (taps.length === 0) throw refused[0]?.fault ?? (opened[0] as PromiseRejectedResult).reason;
  const readOne = async ({ node, label, id }: (typeof taps)[number]): Promise<TapReading> => {
    const { lines, leftOut } = await node.readTap(id);
    const shown = lines.map((line) => ({
      ...line,
      from: labelled(label, line.from),
      to: labelled(label, line.to),
    }));
    return { lines: shown, leftOut };
  };
  return {
    refusals: refused.map(({ label, fault }) => `${label} ${fault.message}`),
    read: async () => {
      const readings = await Promise.all(taps.map(readOne));
      const lines = readings.flatMap((one) => one.lines).sort((a, b) => a.atMs - b.atMs);
      return { lines, leftOut: readings.reduce((sum, one) => sum + one.leftOut, 0) };
    },
    close: async () => {
      await Promise.all(taps.map(({ node, id }) => node.closeTap(id)));
    },
  };
};

/** Collects the spans of all nodes. The parent span of a message between nodes is on the sending node. */
export const spansOf = async (
  nodes: readonly Named[],
  prefix: string,
): Promise<readonly Span[]> => {
  const all = await Promise.all(
    nodes.map(async ({ node, label }) =>
      (await node.spansOf(prefix)).map((span) => ({
        ...span,
        actor: labelled(label, span.actor),
        from: labelled(label, span.from),
      })),
    ),
  );
  return all.flat();
};

const joined = (first: TraceSummary, later: TraceSummary): TraceSummary => ({
  ...first,
  elapsedMs: Math.max(first.elapsedMs, later.startMs + later.elapsedMs - first.startMs),
  spans: first.spans + later.spans,
  actors: first.actors + later.actors,
});

/** Merges the summaries of each trace. Traces with the most actors come first, then the newest. */
const merged = (parts: readonly TraceSummary[]): TraceSummary[] => {
  const byTrace = new Map<string, TraceSummary>();
  for (const one of parts.toSorted((a, b) => a.startMs - b.startMs)) {
    const known = byTrace.get(one.trace);
    byTrace.set(one.trace, known === undefined ? one : joined(known, one));
  }
  return [...byTrace.values()].sort((a, b) => b.actors - a.actors || b.startMs - a.startMs);
};

const summaryOf = ({ roots, ...figures }: TraceTree): TraceSummary => {
  const { actor, kind } = roots[0]!.span;
  return { ...figures, actor, kind };
};

/** Lists the largest traces of the nodes, each with its steps on all of them. */
export const tracesOf = async (
  nodes: readonly Named[],
  most: number,
): Promise<readonly TraceSummary[]> => {
  const lists = await Promise.all(
    nodes.map(async ({ node, label }) =>
      (await node.traces(most)).map((one) => ({ ...one, actor: labelled(label, one.actor) })),
    ),
  );
  const listed = merged(lists.flat()).slice(0, most);
  const rest: TraceSummary[] = [];
  // A trace that is large on one node may be too small on another to be in its list.
  for (const { trace } of listed) {
    const silent = nodes.filter((_, k) => !lists[k]!.some((one) => one.trace === trace));
    const trees = traceTrees(await spansOf(silent, trace));
    rest.push(...trees.filter(({ roots }) => roots.length > 0).map(summaryOf));
  }
  return merged([...listed, ...rest]);
};
