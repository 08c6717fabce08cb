/** Starts a checked topology: locks its data folder, lets its actors prepare, and starts the system. */
import type { Observable } from 'rxjs';
import { addressBytesMax, openFilesMax } from '#native/processes.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { type RuntimeEvent, whyEscalated } from '#runtime/events.ts';
import { shownError } from '#runtime/flight/report.ts';
import type { RecordIntervention } from '#runtime/intervention.ts';
import { openSystem, type Stopped, type System } from '#runtime/system.ts';
import { ACTORS_ROOT } from '#runtime/topology/actors.ts';
import { brokersOf } from '#runtime/topology/brokers.ts';
import { nearest } from '#runtime/topology/document.ts';
import type { Problem } from '#runtime/topology/problem.ts';
import { nodesOf, systemSpec } from '#runtime/topology/system-spec.ts';
import type { Topology } from '#runtime/topology/topology.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import type { Preparation } from './command.ts';
import { codeFolder } from './compiled.ts';
import { domainModules } from './domain-modules.ts';
import { recordOf } from './recording.ts';

export type Launched = {
  readonly system: System;
  readonly events: Observable<RuntimeEvent>;
  /** Resolves when every actor is running, or with an error message if one fails to start. */
  readonly started: Promise<Result<null, string>>;
  /** Resolves with an error message if the running system cannot continue. Otherwise it stays pending. */
  readonly failed: Promise<string>;
};

type Genesis = { readonly file: string; readonly sha256: string };

/** Calls `prepare` of every actor that has one. Returns the genesis that one of them created, or else the topology's. */
export const prepareActors = async (
  view: TopologyView,
  actorsRoot: URL,
): Promise<Preparation<Genesis>> => {
  const named = new Set(view.actors.map((one) => one.actor));
  let genesis: Genesis = { file: view.genesis.file, sha256: view.genesis.sha256 };
  for (const [name, module] of await domainModules(actorsRoot, (actor) => named.has(actor))) {
    if (!module.ok) return module;
    const prepared = await module.value.prepare?.(view);
    if (prepared === undefined) continue;
    if (!prepared.ok) return { ...prepared, error: `${name}: ${prepared.error}` };
    genesis = prepared.value.genesis ?? genesis;
  }
  return ok(genesis);
};

/**
 * Checks that this machine has the broker passwords for durable mailboxes, and the key that identifies it to other nodes. An error
 * points to the setting's line in the topology.
 */
export const checkMachine = async (topology: Topology): Promise<Result<null, Problem>> => {
  try {
    brokersOf(topology.root);
  } catch (fault) {
    const { at } = nearest(topology.document, ['bus']);
    return err({ at, path: 'bus', message: (fault as Error).message });
  }
  const nodes = nodesOf(topology);
  if (nodes === undefined) return ok(null);
  const { keyFault } = await import('#runtime/remote/nodes.ts');
  const message = keyFault(nodes);
  if (message === undefined) return ok(null);
  const steps = ['nodes', nodes.me, 'key'];
  return err({ at: nearest(topology.document, steps).at, path: steps.join('.'), message });
};

/** The usual limit of Linux. A node with the default topology needs about 300. */
const OPEN_FILES_MIN = 1024;
const MORE_FILES = 'raise the limit with ulimit -n, or with LimitNOFILE= in a systemd unit';

/** Warns ahead of a failure, because SQLite and other libraries do not say that they have run out of file descriptors. */
export const openFilesWarning = (): string | undefined => {
  const limit = openFilesMax();
  if (limit === undefined || limit >= OPEN_FILES_MIN) return undefined;
  return `this process may open only ${limit} files, and a node can need several hundred: ${MORE_FILES}`;
};

/** V8 reserves far more than it uses, above all 8 GiB for each instance of WebAssembly: up to 61 GiB with the default topology. */
const ADDRESS_SPACE_MIN_GIB = 72;

/** Warns ahead of a failure, because V8 aborts the process as "out of memory", however much memory is free. */
export const addressSpaceWarning = (): string | undefined => {
  const limitGib = Math.round((addressBytesMax() ?? Number.POSITIVE_INFINITY) / 2 ** 30);
  if (limitGib >= ADDRESS_SPACE_MIN_GIB) return undefined;
  return `this process may reserve only ${limitGib} GiB of address space, and a node can need dozens, although it uses little of that: lift the limit with ulimit -v unlimited, or with LimitAS= in a systemd unit`;
};

const MORE_THREADS = "raise ulimit -u, systemd's TasksMax or the container's limit of pids";
const CODE = /\bE[A-Z]{4,}\b|address already in use/;
const ADDRESS = /\/ip4\/[\d.]+\/tcp\/\d+|(?:\d+\.){3}\d+:\d+|\[[\da-f:]+\]:\d+|:::\d+/i;

/** Explains an OS error code in plain words and masks passwords. A multi-line message is reduced to the line with the code. */
export const inWords = (error: string): string => {
  const fault = shownError(error);
  if (/^the node \S+ cannot listen on /.test(fault)) return fault; // This message is already plain.
  const lines = fault.split('\n').map((line) => line.trim());
  const said = lines.find((line) => CODE.test(line)) ?? lines.find((line) => line !== '') ?? fault;
  if (/EADDRINUSE|address already in use/i.test(said)) {
    const address = ADDRESS.exec(said)?.[0];
    const where = address === undefined ? 'an address' : `the address ${address}`;
    return `${where} is in use by another program (${said})`;
  }
  if (/EACCES|EPERM/.test(said)) return `permission denied (${said})`;
  if (/EMFILE/.test(said)) return `too many files are open: ${MORE_FILES} (${said})`;
  // Node's whole message for a worker that gets no thread is this code.
  if (/(^|: )EAGAIN$/.test(said)) return `a thread cannot be started: ${MORE_THREADS} (${said})`;
  if (/ENOSPC/.test(said)) return `the disk is full (${said})`;
  return said;
};

/** Remembers what went wrong last, to name why a system failed. */
const witness = () => {
  let crash = '';
  let gaveUp = 'the root supervisor gave up after too many restarts';
  let tell: (text: string) => void = () => undefined;
  const failed = new Promise<string>((resolve) => {
    tell = resolve;
  });
  const because = (): string => (crash === '' ? '' : `; last crash: ${crash}`);
  return {
    failed,
    see: (event: RuntimeEvent): void => {
      if (event.kind === 'crash') crash = `${event.crash.path}: ${inWords(event.crash.error)}`;
      if (event.kind === 'escalated') {
        const why = `${event.byDecider ? 'because' : 'after'} ${whyEscalated(event)}`;
        gaveUp = `the ${event.path === '' ? 'root' : event.path} supervisor gave up ${why}`;
      }
      if (event.kind === 'stuck') {
        tell(`a native call of ${event.paths.join(', ')} does not return: only a restart helps`);
      }
    },
    /** Describes a failed start by the crash that caused it, if there was one. */
    startFault: (error: Error): string => (crash === '' ? inWords(error.message) : crash),
    stopped: ({ reason }: Stopped): void => {
      if (reason !== 'failed') return;
      tell(`${gaveUp}${because()}`);
    },
  };
};

/** If an intervention cannot be recorded, it is still carried out, and an error is logged. */
const orTold =
  (
    record: RecordIntervention | undefined,
    watch: (event: RuntimeEvent) => void,
  ): RecordIntervention =>
  (what) => {
    try {
      record?.(what);
    } catch (fault) {
      const text = `not in the audit log: ${(fault as Error).message}`;
      const { atMs, who, action, target } = what;
      watch({ kind: 'log', path: '', level: 'error', text, fields: { who, action, target }, atMs });
    }
  };

/**
 * Starts the system without waiting for it. `watch` receives every event, including those during startup. `record` records
 * interventions made through the control socket.
 */
export const openNode = (
  topology: Topology,
  genesis: Genesis,
  watch: (event: RuntimeEvent) => void,
  record?: RecordIntervention,
): Launched => {
  const seen = witness();
  const spec = systemSpec(topology, genesis);
  const codeCache = codeFolder(process.env) ?? spec.codeCache!;
  const system = openSystem({ ...spec, codeCache, record: orTold(record, watch) }, (event) => {
    seen.see(event);
    watch(event);
  });
  const started = system.whenStarted.then(
    () => ok(null),
    (fault: Error) => err(seen.startFault(fault)),
  );
  void Promise.all([started, system.whenStopped]).then(([start, stopped]) => {
    if (start.ok) seen.stopped(stopped);
  });
  return { system, events: system.events, started, failed: seen.failed };
};

/** Starts the system and waits until every actor is running. On failure, it returns the error after the system has stopped. */
export const launchSystem = async (
  topology: Topology,
  genesis: Genesis,
  watch: (event: RuntimeEvent) => void,
  actorsRoot: URL = ACTORS_ROOT,
): Promise<Result<Launched, string>> => {
  const record = await recordOf(topology.view, actorsRoot);
  const launched = openNode(topology, genesis, watch, record);
  const started = await launched.started;
  if (started.ok) return ok(launched);
  await launched.system.whenStopped;
  return started;
};
