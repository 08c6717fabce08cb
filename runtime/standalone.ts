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
import { type TuningOptions, tuningOf } from './system-options.ts';
import { nodeSection } from './topology/sections.ts';
import { openReporter } from './unwatched.ts';

export type SystemOptions = Omit<
  GroupOptions,
  'name' | 'concurrency' | 'restart' | 'significant' | 'start'
> &
  NodesOptions &
  TuningOptions &
  Pick<SystemSpec, 'settleMs' | 'waitsFor'> & {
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

/** Builds the specification. Defaults are those of a topology, except that a thread's heap has V8's own limit. */
export const specOf = (
  options: SystemOptions,
  warn: (text: string) => void = () => {},
): SystemSpec => {
  // An unknown option is not refused, because programs that have always passed one must still start.
  for (const option of Object.keys(options))
    if (!Object.hasOwn(OPTIONS, option)) warn(`startSystem has no option ${option}`);
  const { name, dataDir, shutdown, controlSocket, kafka, ...above } = options;
  const { children, strategy, intensity, autoShutdown, backoff, decider, at, ...line } = above;
  const { nodes: _, keyFile: __, unreachableMs: ___, ...tuned } = line;
  const { lanes, slabs, trace, otlp, codeCache, ...rest } = tuned;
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
  const tuning = tuningOf(tuned, warn);
  checkDuration('settleMs', options.settleMs ?? 0);
  checkPhases(lines, node.shutdown);
  if (kafka !== undefined) parsed(kafkaOptions, kafka, 'kafka');
  const root = withMailboxes(lines, { me: node.name, kafka });
  return {
    ...rest,
    ...tuning,
    offHeapMb: tuning.offHeapMb ?? node.threads.offHeapMb,
    ...(kafka && { kafka }),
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
  const warnings: RuntimeEvent[] = [];
  const alone = specOf(options, (text) =>
    warnings.push({ kind: 'log', path: '', level: 'warn', text, fields: {}, atMs: unixMs() }),
  );
  checkNotImporting(alone.root, importing);
  avoidExitDeadlock();
  if (alone.controlSocket) await checkSocketFree(alone.node.dataDir);
  // The networking code is loaded only for a system that has other nodes.
  if (options.nodes === undefined) checkAlone(alone.root);
  const spec = options.nodes ? (await import('./remote/nodes.ts')).onNodes(alone, options) : alone;
  const reporter = watch === undefined ? openReporter() : undefined;
  const watcher = watch ?? reporter!.watch;
  // A watcher that throws must not fail the start here, as it does not for any other event.
  from(warnings).subscribe(watcher);
  const system = await startSpec(spec, watcher);
  reporter?.started(system);
  return system;
};
