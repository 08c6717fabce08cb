/** A counter that may be used in an alert must be exported as 0 from the start, or Prometheus misses its first increment. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { isDistributed, metricsBytes, readCounts } from '#runtime/metrics/metrics.ts';
import type { ActorPlace } from '#runtime/system/directory.ts';
import type { Resident } from '#runtime/system/thread.ts';
import { loadAll } from '#runtime/thread/loading.ts';
import { ACTORS_ROOT, actorNames } from '#runtime/topology/actors.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { pages } from './pages.ts';

/** Matches the names of counters that count faults. */
const FAULT =
  /abandon|broken|disbelieved|diverg|drop|evict|fail|fault|late|lost|malformed|misbehav|refus|reject|stall|timeout|truncat|unavailable/;

const namesIn = (actor: string, call: RegExp): string[] => {
  const folder = path.join(ROOT, 'actors', actor);
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .flatMap((file) => [...readFileSync(path.join(folder, file), 'utf8').matchAll(call)])
    .map((match) => match[1]!)
    .filter((name) => !isDistributed(name));
};
const countedBy = (actor: string): string[] => namesIn(actor, /\.(?:emit|count)\(\s*'(\w+)'/g);

/** The counters that an actor has right after its thread has loaded it. */
const countersAtStart = async (actor: string): Promise<string[]> => {
  const metrics = new SharedArrayBuffer(metricsBytes());
  const module = new URL(`${actor}/actor.ts`, ACTORS_ROOT).href;
  const resident = { index: 0, module, metrics } as Resident;
  await loadAll([resident], [{ path: actor, actor } as ActorPlace]);
  return Object.keys(readCounts(metrics).counters);
};

test.for(actorNames(ACTORS_ROOT))(
  'the counters of %s that documents name or that signal a fault are there from its start',
  async (actor) => {
    const named = new RegExp(`cybermesh_${actor}_(\\w+)_total`, 'g');
    const wanted = [
      ...pages().flatMap(({ text }) => [...text.matchAll(named)].map((match) => match[1]!)),
      ...countedBy(actor).filter((name) => FAULT.test(name)),
    ];
    const there = await countersAtStart(actor);
    expect(wanted.filter((name) => !there.includes(name))).toEqual([]);
  },
);

test('no name is both a counter and a gauge, which would share one value', () => {
  for (const actor of actorNames(ACTORS_ROOT)) {
    const gauges = namesIn(actor, /\.gauge\(\s*'(\w+)'/g);
    expect(countedBy(actor).filter((name) => gauges.includes(name))).toEqual([]);
  }
});
