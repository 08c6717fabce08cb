/** Starts real systems in tests: threads, lanes and supervision, with a dataDir of their own. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Actor } from '#runtime/actor.ts';
import type { RuntimeEvent } from '#runtime/events.ts';
import type {
  ActorSpec,
  ChildSpec,
  Intensity,
  Strategy,
  SupervisorSpec,
  SystemSpec,
} from '#runtime/spec.ts';
import { type Stopped, type System, startSystem } from '#runtime/system.ts';
import { PATIENCE_MS } from '../test-run/patience.ts';

/**
 * An actor of the tree. `module` is the file that exports it by default; give `new URL('./fixtures/x.ts', import.meta.url)`.
 * `actor` (the name that addresses look for) is the same as `name` unless given.
 */
export const actor = (
  name: string,
  module: URL,
  given: Partial<Omit<ActorSpec, 'kind' | 'name' | 'module'>> = {},
): ActorSpec => ({
  kind: 'actor',
  name,
  actor: name,
  module: module.href,
  config: {},
  thread: 'own',
  restart: 'permanent',
  shutdownMs: 10_000,
  mailbox: { depth: 4096, onFull: 'backpressure' },
  ...given,
});

export const supervisor = (
  name: string,
  children: readonly ChildSpec[],
  strategy: Strategy = 'one_for_one',
  intensity: Intensity = { restarts: 100, periodS: 10 },
): SupervisorSpec => ({ kind: 'supervisor', name, strategy, intensity, children });

export type TestSystem = System & {
  readonly dataDir: string;
  /** Every event since the start. */
  readonly seen: readonly RuntimeEvent[];
  /** Resolves with the first value of `look` that is not undefined or false; fails after `ms`. */
  until<T>(look: () => T | undefined | false, ms?: number): Promise<T>;
  /** The newest fact that an actor has signalled. */
  fact(path: string, name: string): string | undefined;
  /** Stops and removes the dataDir (unless it was given). */
  end(): Promise<Stopped>;
};

/** The polling interval grows with the time waited. Promptness matters less by then, and constant polling slows the awaited work. */
const PAUSE_MS = { least: 5, most: 50, share: 0.05 };

const pauseAfter = (waitedMs: number): number =>
  Math.min(PAUSE_MS.most, Math.max(PAUSE_MS.least, waitedMs * PAUSE_MS.share));

/**
 * Polls `look` and resolves with its first value that is not undefined or false. `ms` only guards against a hang: milliseconds of
 * work can take a minute on an overloaded machine. `pauseMs` sets a fixed interval, for short-lived conditions or expensive
 * checks.
 */
export const until = async <T>(
  look: () => T | undefined | false | Promise<T | undefined | false>,
  ms = PATIENCE_MS,
  pauseMs?: number,
): Promise<T> => {
  const beganMs = performance.now();
  for (;;) {
    const value = await look();
    if (value !== undefined && value !== false) return value;
    const waitedMs = performance.now() - beganMs;
    if (waitedMs > ms) throw new Error(`not within ${ms} ms: ${look.toString()}`);
    await pause(pauseMs ?? pauseAfter(waitedMs));
  }
};

/** Parses each configuration with its actor's schema and fills in defaults, as the topology loader does. */
const parsed = async <Spec extends ChildSpec>(spec: Spec): Promise<Spec> => {
  if (spec.kind === 'supervisor') {
    return { ...spec, children: await Promise.all(spec.children.map(parsed)) };
  }
  // Like the loader, look for the schema in the config.ts next to the actor, or else in the actor itself.
  const beside = new URL('config.ts', spec.module);
  const { config } = existsSync(beside)
    ? ((await import(beside.href)) as Pick<Actor, 'config'>)
    : ((await import(spec.module)) as { readonly default: Actor }).default;
  return config === undefined ? spec : { ...spec, config: await config.parseAsync(spec.config) };
};

/** Starts a system, by default without a control socket or a spare thread. */
export const testSystem = async (
  root: SupervisorSpec | readonly ChildSpec[],
  given: Partial<Omit<SystemSpec, 'root'>> & { readonly dataDir?: string } = {},
): Promise<TestSystem> => {
  const { dataDir: kept, ...rest } = given;
  const dataDir = kept ?? (await mkdtemp(join(tmpdir(), 'cybermesh-')));
  const seen: RuntimeEvent[] = [];
  const spec: SystemSpec = {
    root: await parsed('kind' in root ? root : supervisor('root', root)),
    node: {
      name: 'test',
      dataDir,
      genesis: { file: '', sha256: '' },
      database: { url: 'embedded' },
    },
    controlSocket: false,
    spares: 0,
    ...rest,
  };
  const system = await startSystem(spec, (event) => seen.push(event));
  return {
    ...system,
    dataDir,
    seen,
    until,
    fact: (path, name) => system.facts()[path]?.[name],
    end: async () => {
      const stopped = await system.stop();
      if (kept === undefined) await rm(dataDir, { recursive: true, force: true });
      return stopped;
    },
  };
};
