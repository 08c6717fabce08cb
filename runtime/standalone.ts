/** A system without a topology file: its tree as plain data, each actor's module by its URL. */
import path from 'node:path';
import { from } from 'rxjs';
import { unixMs } from '#native/clock.ts';
import type { GroupOptions } from './child-options.ts';
import { checkAlone, checkNotImporting, checkPhases, groupOf, parsed } from './child-spec.ts';
import { connectControl, controlPath } from './control/control.ts';
import { kafkaOptions } from './durable/kafka-options.ts';
import type { KafkaOptions } from './durable/keeping.ts';
import { withMailboxes } from './durable/lines.ts';
import type { RuntimeEvent } from './events.ts';
import { avoidExitDeadlock } from './exit-deadlock.ts';
import type { NodesOptions } from './remote/nodes.ts';
import type { ShutdownPhase, SystemSpec } from './spec.ts';
import { checkDuration } from './system/quiescence.ts';
import { type System, startSystem as startSpec } from './system.ts';
import { nodeSection } from './topology/sections.ts';
import { openReporter } from './unwatched.ts';

export type SystemOptions = Omit<
  GroupOptions,
  'name' | 'concurrency' | 'restart' | 'significant' | 'start'
> &
  NodesOptions &
  Partial<
    Pick<
      SystemSpec,
      | 'lanes'
      | 'slabs'
      | 'spinUs'
      | 'silentMs'
      | 'settleMs'
      | 'memoryMb'
      | 'offHeapMb'
      | 'spares'
      | 'waitsFor'
      | 'codeCache'
      | 'seed'
      | 'trace'
      | 'flightMessages'
      | 'otlp'
    >
  > & {
    /** The brokers of durable mailboxes that have a topic. */
    readonly kafka?: KafkaOptions | undefined;
    /** Name of the node (default `local`). */
    readonly name?: string;
    /** Folder for the actors' data and for crash reports (default `./data`). It is created on first use. */
    readonly dataDir?: string;
    readonly shutdown?: readonly ShutdownPhase[];
    /** Serve the control socket in dataDir, for `cybermesh status --data` (default false). */
    readonly controlSocket?: boolean;
  };

const OPTIONS: { readonly [option in keyof SystemOptions]-?: true } = {
  ...{ children: true, strategy: true, intensity: true, autoShutdown: true },
  ...{ backoff: true, decider: true, at: true, nodes: true },
  ...{ keyFile: true, unreachableMs: true, lanes: true, slabs: true },
  ...{ spinUs: true, silentMs: true, memoryMb: true, offHeapMb: true },
  ...{ spares: true, waitsFor: true, codeCache: true, seed: true },
  ...{ trace: true, flightMessages: true, otlp: true, kafka: true },
  ...{ name: true, dataDir: true, shutdown: true, settleMs: true, controlSocket: true },
};

/** An unknown option is not refused, because programs that have always passed one must still start. */
const optionWarnings = (options: SystemOptions): RuntimeEvent[] =>
  Object.keys(options)
    .filter((option) => !Object.hasOwn(OPTIONS, option))
    .map((option) => {
      const text = `startSystem has no option ${option}`;
      return { kind: 'log', path: '', level: 'warn', text, fields: {}, atMs: unixMs() };
    });

/** No thread can start with less, and V8 ends the whole process if not even its own objects fit. */
const HEAP_MIN_MB = 8;

const checkHeap = (memoryMb: number | undefined): void => {
  if (!((memoryMb ?? HEAP_MIN_MB) < HEAP_MIN_MB)) return;
  const remedy = "leave it out for V8's own limit";
  throw new TypeError(`memoryMb: a thread needs at least ${HEAP_MIN_MB} MiB; ${remedy}`);
};

/** Only values with which no actor could run are refused, because programs that have passed other odd ones must still start. */
const checkLimits = ({ offHeapMb, flightMessages, slabs }: SystemOptions): void => {
  const reserve = slabs?.reserve ?? 0;
  if (!Number.isInteger(reserve) || reserve < 0) {
    throw new TypeError(`slabs.reserve: expected a number of blocks, not ${reserve}`);
  }
  if (offHeapMb !== undefined && !(offHeapMb > 0)) {
    const remedy = 'Infinity sets no limit';
    throw new TypeError(`offHeapMb: expected a number above 0, not ${offHeapMb}; ${remedy}`);
  }
  // The flight recorder rounds up to a power of two, which is no whole number up to 0.5.
  const isFraction = flightMessages !== undefined && flightMessages > 0 && flightMessages <= 0.5;
  if (flightMessages === Number.POSITIVE_INFINITY || isFraction) {
    const expected = 'expected the number of messages to keep';
    throw new TypeError(`flightMessages: ${expected}, not ${flightMessages}`);
  }
};

/** Builds the specification. Defaults are those of a topology, except that a thread's heap has V8's own limit. */
export const specOf = (options: SystemOptions): SystemSpec => {
  const { name, dataDir, shutdown, controlSocket, kafka, ...above } = options;
  const { children, strategy, intensity, autoShutdown, backoff, decider, at, ...line } = above;
  const { nodes: _, keyFile: __, unreachableMs: ___, ...rest } = line;
  const lines = groupOf(
    {
      ...{ name: 'root', children },
      ...(at && { at }),
      ...(strategy && { strategy }),
      ...(intensity && { intensity }),
      ...(autoShutdown && { autoShutdown }),
      ...(backoff && { backoff }),
      ...(decider && { decider }),
    },
    '',
  );
  const given = {
    ...(name && { name }),
    ...(dataDir && { dataDir }),
    ...(shutdown && { shutdown }),
  };
  const node = parsed(nodeSection, given, 'system');
  checkHeap(rest.memoryMb);
  checkLimits(options);
  checkDuration('settleMs', options.settleMs ?? 0);
  checkPhases(lines, node.shutdown);
  if (kafka !== undefined) parsed(kafkaOptions, kafka, 'kafka');
  const root = withMailboxes(lines, { me: node.name, kafka });
  return {
    ...rest,
    offHeapMb: rest.offHeapMb ?? node.threads.offHeapMb,
    ...(kafka && { kafka }),
    ...(rest.codeCache && { codeCache: path.resolve(rest.codeCache) }),
    root,
    node: {
      name: node.name,
      dataDir: path.resolve(node.dataDir),
      genesis: { file: '', sha256: '' },
      database: { url: 'embedded' },
    },
    shutdown: node.shutdown,
    controlSocket: controlSocket ?? false,
  };
};

/** A system has no lock on its folder, as a node has, so it would replace the socket of one that runs, and delete it at its stop. */
const checkSocketFree = async (dataDir: string): Promise<void> => {
  const other = await connectControl(dataDir).catch(() => undefined);
  if (other === undefined) return;
  other.close();
  throw new Error(`another system serves ${controlPath(dataDir)}: give each its own dataDir`);
};

/**
 * Starts the actors in order, each on its thread. Rejects when one does not start; nothing is left running then. `watch` gets
 * every event from the first on. Without it, problems are printed on standard error (unwatched.ts). `importing` are the
 * modules of actors that this thread was importing at the call.
 */
export const startSystem = async (
  options: SystemOptions,
  watch?: (event: RuntimeEvent) => void,
  importing: readonly string[] = [],
): Promise<System> => {
  const alone = specOf(options);
  checkNotImporting(alone.root, importing);
  avoidExitDeadlock();
  if (alone.controlSocket) await checkSocketFree(alone.node.dataDir);
  // The networking code is loaded only for a system that has other nodes.
  if (options.nodes === undefined) checkAlone(alone.root);
  const spec = options.nodes ? (await import('./remote/nodes.ts')).onNodes(alone, options) : alone;
  const reporter = watch === undefined ? openReporter() : undefined;
  const watcher = watch ?? reporter!.watch;
  // A watcher that throws must not fail the start here, as it does not for any other event.
  from(optionWarnings(options)).subscribe(watcher);
  const system = await startSpec(spec, watcher);
  reporter?.started(system);
  return system;
};
