/** The modules of the actors of a thread, and their settings. */
import { compile } from '#native/lanes/layout.ts';
import type { Actor } from '../actor.ts';
import { type MetricsWriter, storedName, writeMetrics } from '../metrics/metrics.ts';
import { placed } from '../own-place.ts';
import { type ActorPlace, ownPlaceOf } from '../system/directory.ts';
import { layoutsOf, sendingsOf, settingsReadBy } from '../system/sendings.ts';
import type { Protocol, Resident, Sending } from '../system/thread.ts';
import { checkDefinition, checkMessages } from './definition.ts';
import { defaultOf, explained } from './importing.ts';
import { withDeadline } from './port.ts';

export type Loaded = {
  readonly resident: Resident;
  readonly actor: Actor;
  readonly metrics: MetricsWriter;
};

/** Imports a module that a spare thread may come to need, and compiles what its actor reads and writes. */
export const preload = async (url: string): Promise<void> => {
  const actor = await defaultOf<Actor>(url);
  if (actor?.core === undefined) return; // The error is reported when the actor starts.
  compile(actor.self.declaration);
  if (typeof actor.sends === 'function') return;
  for (const to of actor.sends) compile(to.declaration);
};

/** Rejects with a TypeError that names the actor if its module exports no actor, or its definition or settings are wrong. */
export const loadAll = async (
  residents: readonly Resident[],
  places: readonly ActorPlace[],
): Promise<readonly Loaded[]> => {
  const loaded: Loaded[] = [];
  // Import sequentially. When two module graphs that share a CommonJS module are imported concurrently, Node 24 can give that module
  // to the second graph before its exports are set. It also refuses to `require` an ES module that is being imported.
  for (const one of residents) loaded.push(await load(one, places));
  return loaded;
};

/** An import that takes longer probably waits for something else, such as a server, and does not hold up other children. */
const PATIENCE_MS = 500;
/** The latest call of `loadInTurn` on this thread. */
let latest: Promise<unknown> | undefined;

/** Children that are added at the same time must not import concurrently either. */
const loadInTurn: typeof loadAll = (residents, places) => {
  const begin = (): ReturnType<typeof loadAll> => loadAll(residents, places);
  const loading = latest
    ? withDeadline(latest, PATIENCE_MS, 'loading').then(begin, begin)
    : begin();
  latest = loading;
  return loading;
};

/** Calls `loadAll` after `earlier`, and leaves out the actors that were stopped meanwhile, whose places may belong to others by now. */
export const loadStaying = async (
  residents: readonly Resident[],
  places: readonly ActorPlace[],
  earlier: Promise<unknown> | undefined,
): Promise<readonly Loaded[]> => {
  const before = residents.map(({ index }) => places[index]);
  if (earlier !== undefined) await earlier;
  const loaded = await loadInTurn(residents, places);
  return loaded.filter(({ resident }, k) => places[resident.index] === before[k]);
};

const load = async (given: Resident, places: readonly ActorPlace[]): Promise<Loaded> => {
  const place = places[given.index]!;
  const { path } = place;
  const module = await defaultOf<Actor>(given.module).catch((fault: unknown) => {
    throw explained(fault, path, given.module);
  });
  if (module?.core === undefined) {
    throw new TypeError(`${path}: ${given.module} exports no actor by default (defineActor)`);
  }
  checkDefinition(module, path);
  const { keeps } = given;
  const actor = keeps
    ? (await import('../durable/actor.ts')).keeperOf(module, keeps, places)
    : module;
  const config = given.rawConfig ? await checked(actor, given.config, path) : given.config;
  // A new thread reads the module from the disk again. Its peers and the messages in its lanes still have the old layouts.
  if (given.layouts !== undefined && given.layouts !== layoutsOf(actor, config)) {
    const change = `the messages that ${given.module} receives or sends have changed on disk`;
    throw new TypeError(`${path}: ${change} since the actor first started; restart the program`);
  }
  const metrics = writeMetrics(given.metrics);
  for (const name of actor.counters ?? []) metrics.count(storedName(name), 0);
  return { resident: { ...given, config }, actor: placed(actor, ownPlaceOf(place)), metrics };
};

export const protocolOf = ({ resident, actor }: Loaded): Protocol => ({
  index: resident.index,
  address: actor.self.name,
  declaration: actor.self.declaration,
  layouts: layoutsOf(actor, resident.config),
  sendsBy: resident.rawConfig ? [] : settingsReadBy(actor, resident.config),
});

/** The sendings that the loaded actors declare. Throws a TypeError that names an actor whose messages are wrong. */
export const sendingsOfAll = (
  loaded: readonly Loaded[],
  places: readonly ActorPlace[],
): readonly Sending[] =>
  loaded.flatMap(({ resident: { index, config }, actor }) => {
    checkMessages(actor, config, places[index]!.path);
    return sendingsOf(places[index]!, actor, config);
  });

const checked = async (actor: Actor, given: unknown, path: string): Promise<unknown> => {
  if (actor.config === undefined) {
    if (Object.keys(given ?? {}).length === 0) return given;
    throw new TypeError(`${path}.config: the actor takes no settings (defineActor has no config)`);
  }
  const result = actor.config.safeParse(given);
  if (result.success) return result.data;
  const { prettifyError } = await import('zod'); // The actor's module has already loaded zod.
  throw new TypeError(`${path}.config: ${prettifyError(result.error)}`);
};
