/** Starts a checked topology: locks its data folder, lets its actors prepare, and starts the system. */
import type { Observable } from 'rxjs';
import { err, ok, type Result } from '#proto/result.ts';
import type { RuntimeEvent } from '#runtime/events.ts';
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
import { codeFolder } from './compiled.ts';
import { domainModules } from './domain-modules.ts';
import { recordOf } from './recording.ts';

export type Launched = {
  readonly system: System;
  readonly events: Observable<RuntimeEvent>;
  /** Resolves when every actor runs; the error says in a sentence why one does not start. */
  readonly started: Promise<Result<null, string>>;
  /** Resolves with a sentence when a system that runs cannot go on; never otherwise. */
  readonly failed: Promise<string>;
};

type Genesis = { readonly file: string; readonly sha256: string };

/** Calls `prepare` of every actor of the topology that has one; the genesis is what one of them made. */
export const prepareActors = async (
  view: TopologyView,
  actorsRoot: URL,
): Promise<Result<Genesis, string>> => {
  const named = new Set(view.actors.map((one) => one.actor));
  let genesis: Genesis = { file: view.genesis.file, sha256: view.genesis.sha256 };
  for (const [name, module] of await domainModules(actorsRoot, (actor) => named.has(actor))) {
    if (!module.ok) return module;
    const prepared = await module.value.prepare?.(view);
    if (prepared === undefined) continue;
    if (!prepared.ok) return err(`${name}: ${prepared.error}`);
    genesis = prepared.value.genesis ?? genesis;
  }
  return ok(genesis);
};

/**
 * What this machine has to have: the passwords for the brokers of durable mailboxes, and the key by which the other nodes know it.
 * The error stands at its line.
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

const CODE = /\bE[A-Z]{4,}\b|address already in use/;
const ADDRESS = /\/ip4\/[\d.]+\/tcp\/\d+|(?:\d+\.){3}\d+:\d+|\[[\da-f:]+\]:\d+|:::\d+/i;

/** An operating system's code in the words of a user; of a longer message the line that holds it. Passwords are masked. */
export const inWords = (error: string): string => {
  const fault = shownError(error);
  if (/^the node \S+ cannot listen on /.test(fault)) return fault; // It is in words already.
  const lines = fault.split('\n').map((line) => line.trim());
  const said = lines.find((line) => CODE.test(line)) ?? lines.find((line) => line !== '') ?? fault;
  if (/EADDRINUSE|address already in use/i.test(said)) {
    const address = ADDRESS.exec(said)?.[0];
    const where = address === undefined ? 'an address' : `the address ${address}`;
    return `${where} is in use by another program (${said})`;
  }
  if (/EACCES|EPERM/.test(said)) return `permission denied (${said})`;
  if (/ENOSPC/.test(said)) return `the disk is full (${said})`;
  return said;
};

/** Remembers what went wrong last, to name why a system failed. */
const witness = () => {
  let crash = '';
  let supervisor: string | undefined;
  let tell: (text: string) => void = () => undefined;
  const failed = new Promise<string>((resolve) => {
    tell = resolve;
  });
  const because = (): string => (crash === '' ? '' : `; last crash: ${crash}`);
  return {
    failed,
    see: (event: RuntimeEvent): void => {
      if (event.kind === 'crash') crash = `${event.crash.path}: ${inWords(event.crash.error)}`;
      if (event.kind === 'escalated') supervisor = event.path === '' ? 'root' : event.path;
      if (event.kind === 'stuck') {
        tell(`a native call of ${event.paths.join(', ')} does not return: only a restart helps`);
      }
    },
    /** What an error at the start is called: the crash behind it, where there is one. */
    startFault: (error: Error): string => (crash === '' ? inWords(error.message) : crash),
    stopped: ({ reason }: Stopped): void => {
      if (reason !== 'failed') return;
      tell(`the ${supervisor ?? 'root'} supervisor gave up after too many restarts${because()}`);
    },
  };
};

/** An intervention that cannot be written down is carried out all the same, and the log says so. */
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
 * Begins to start the system. Every event goes to `watch`, those of the start included. `record` writes down what is done to
 * the node over its control socket.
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

/** Starts the system, and waits until every actor runs; the error is a sentence, and nothing of it is left then. */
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
