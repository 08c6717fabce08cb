/**
 * Finds deadlocks that span nodes, of which each watchdog sees only a part. While actors are blocked for long, their node adds its part
 * of the wait-for graph to a greeting each second. Every node thus sees the same cycle, and that of its first actor breaks it.
 */
import { monotonicMs } from '#native/clock.ts';
import type { Circle } from '../system/thread.ts';
import type { Hello, Vertex, Wait } from './hello.ts';
import type { Line } from './line.ts';
import type { Stage } from './stage.ts';

/** A report that has not been renewed for this long is out of date. */
const FRESH_MS = 1_500;

const keyOf = ({ node, path }: Vertex): string => `${node} ${path}`;

const isWait = (wait: Partial<Wait> | null): boolean =>
  [wait?.who, wait?.on].every(
    (end) => typeof end?.node === 'string' && typeof end.path === 'string',
  );

/** Returns the cycle through `start`, unless there is none or another actor in it comes first. */
const cycleFrom = (start: Wait, graph: ReadonlyMap<string, Wait>): readonly Wait[] | undefined => {
  const cycle = new Set([start]);
  for (let at = graph.get(keyOf(start.on)); at !== start; at = graph.get(keyOf(at.on))) {
    if (at === undefined || cycle.has(at)) return undefined;
    if (at.kind === 'actor' && keyOf(at.who) < keyOf(start.who)) return undefined;
    cycle.add(at);
  }
  return [...cycle];
};

export class WaitGraph {
  private readonly stage: Stage;
  private readonly reports = new Map<string, { waits: readonly Wait[]; atMs: number }>();

  constructor(stage: Stage) {
    this.stage = stage;
  }

  heard(node: string, { waits }: Hello): void {
    if (Array.isArray(waits))
      this.reports.set(node, { waits: waits.filter(isWait), atMs: monotonicMs() });
  }

  /** `blocked` maps each local actor or stand-in that has waited long to the one it waits for. Returns a cycle for this node to break. */
  search(blocked: ReadonlyMap<number, number>, lines: readonly Line[]): Circle | undefined {
    const { stage } = this;
    const { name } = stage.self();
    const vertex = (actor: number): Vertex => ({ node: name, path: stage.pathOf(actor) });
    const own = new Map<number, Wait>();
    for (const [actor, on] of blocked) {
      const kind = stage.isStandIn(actor) ? 'stand-in' : 'actor';
      own.set(actor, { who: vertex(actor), on: vertex(on), kind });
    }
    const waits = [...own.values()];
    for (const line of lines) {
      // Whoever holds the credit, it comes back if its receiver goes on (overdraft.ts).
      for (const to of line.credit.short()) {
        const actors = line.children.actorsOf(to);
        const on = actors.find((actor) => blocked.has(actor)) ?? actors[0];
        if (on === undefined) continue;
        const who = { node: line.name, path: line.children.pathThere(to) };
        waits.push({ who, on: vertex(on), kind: 'credit' });
      }
    }
    for (const line of lines) if (line.isUp) line.greet([], waits);
    const graph = this.graphWith(waits);
    for (const [first, wait] of own) {
      const cycle = wait.kind === 'actor' ? cycleFrom(wait, graph) : undefined;
      if (cycle === undefined) continue;
      return { first, paths: cycle.flatMap(({ who, kind }) => (kind === 'actor' ? who.path : [])) };
    }
    return undefined;
  }

  /** A stand-in may lack both room and credit. It waits for the room first. */
  private graphWith(own: readonly Wait[]): ReadonlyMap<string, Wait> {
    const fresh = [...this.reports.values()].filter(({ atMs }) => monotonicMs() - atMs < FRESH_MS);
    const graph = new Map<string, Wait>();
    for (const wait of [...fresh.flatMap(({ waits }) => waits), ...own]) {
      if (wait.kind !== 'credit' || !graph.has(keyOf(wait.who))) graph.set(keyOf(wait.who), wait);
    }
    return graph;
  }
}
