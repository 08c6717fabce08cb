/** `start <topology>`: runs a node until it is told to stop, its time is over or its source has ended. */
import { fileURLToPath } from 'node:url';
import { filter, firstValueFrom, ReplaySubject, Subject } from 'rxjs';
import { monotonicMs } from '#native/clock.ts';
import { declineHugePages } from '#native/huge-pages.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { LogFields } from '#runtime/actor.ts';
import type { RuntimeEvent } from '#runtime/events.ts';
import { canRedraw } from '#runtime/live/screen.ts';
import { openLog } from '#runtime/log.ts';
import { incidentList } from '#runtime/metrics/incident-list.ts';
import { reportOf, reportTable } from '#runtime/metrics/report.ts';
import { actorNodes, type Snapshot } from '#runtime/metrics/snapshot.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import type { Topology } from '#runtime/topology/topology.ts';
import { readArguments, readDuration } from './arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from './command.ts';
import { watchStores } from './deleted-stores.ts';
import {
  addressSpaceWarning,
  checkMachine,
  type Launched,
  openFilesWarning,
  openNode,
  prepareActors,
} from './launch.ts';
import { leave } from './leave.ts';
import { type Lock, takeLock } from './lock.ts';
import { loadOptionsOf, TOPOLOGY_OPTIONS, TOPOLOGY_USAGE } from './options.ts';
import { recordOf } from './recording.ts';
import { connectNode } from './running-node.ts';
import {
  type Display,
  liveDisplay,
  logDisplay,
  type SessionEnd,
  sessionEnd,
  show,
} from './session.ts';
import { setTerminalBlocking } from './standard-output.ts';
import { onStopSignals, pendingSignalsHeard } from './stop-signals.ts';
import { SUMMARIES } from './summaries.ts';
import { delivered, printProblems } from './terminal.ts';
import { keepTrimming, letThreadsCollect } from './trimming.ts';
import { viewHeader } from './view-header.ts';

/** How long to wait for native calls after a normal shutdown, and after a second Ctrl-C. */
const NATIVE_END_MS = 10_000;
const NATIVE_FORCED_MS = 1000;

const HUGE_PAGES_STAY =
  'transparent huge pages cannot be turned off, so this node needs more memory';
const MEMORY_STAYS = 'freed memory cannot be given back to the system';

/** The default topology, which runs everything in one process on synthetic traffic. */
const OWN_TOPOLOGY = fileURLToPath(new URL('../../config/local.yaml', import.meta.url));

type Wanted = {
  readonly topology: Topology;
  readonly file: string;
  readonly actorsRoot: URL;
  readonly forMs: number | undefined;
};

const read = async (args: readonly string[], io: CliIo): Promise<Result<Wanted, number>> => {
  const kinds = { ...TOPOLOGY_OPTIONS, for: { type: 'string' } } as const;
  const parsed = readArguments(args, kinds, [], 1);
  if (!parsed.ok) return err(refuse(io, command, parsed.error));
  const { options, positionals } = parsed.value;
  const loading = loadOptionsOf(options);
  if (!loading.ok) return err(refuse(io, command, loading.error));
  const time = options.for === undefined ? undefined : readDuration(options.for);
  if (time?.ok === false) return err(refuse(io, command, `--for: ${time.error}`));
  const file = positionals[0] ?? OWN_TOPOLOGY;
  const topology = await loadTopology(file, loading.value);
  if (!topology.ok) {
    printProblems(io, topology.error);
    return err(EXIT.configuration);
  }
  if (positionals.length === 0) {
    io.err(`running ${file}, with its data in ${topology.value.view.node.dataDir}`);
  }
  const { actorsRoot } = loading.value;
  return ok({ topology: topology.value, file, actorsRoot, forMs: time?.value });
};

const isComplete = (event: RuntimeEvent): boolean =>
  event.kind === 'signal' && event.event.kind === 'complete';

/** Resolves with the message of the first actor that signals that the run has failed. */
const failureIn = (events: Subject<RuntimeEvent>): Promise<string> =>
  new Promise((resolve) => {
    events.subscribe((event) => {
      if (event.kind === 'signal' && event.event.kind === 'failed') resolve(event.event.text);
    });
  });

const isLive = (io: CliIo): boolean => !io.json && process.stdout.isTTY === true && canRedraw();

const displayFor = (wanted: Wanted, io: CliIo, launched: () => Launched | undefined): Display => {
  const { topology, file } = wanted;
  const take = async (): Promise<Snapshot> => {
    const running = launched();
    if (running === undefined) throw new Error('not started yet');
    return running.system.snapshot();
  };
  if (!isLive(io)) {
    // With -o json standard output is one JSON document, so the log goes to standard error.
    return logDisplay(openLog(topology.view.node.name, topology.logLevel, io.json ? 2 : 1), take);
  }
  // A terminal that hangs up refuses every write. That must not end the process: SIGHUP drains it.
  process.stdout.removeAllListeners('error').on('error', () => {});
  const startedAtMs = monotonicMs();
  return liveDisplay(
    process.stdout,
    () => viewHeader(topology.view, file, startedAtMs, launched()?.system.tree()),
    take,
  );
};

/**
 * Keeps Ctrl-S or a stalled SSH connection from blocking the main thread, which restarts actors and handles signals. Closing waits for
 * the terminal, so that the report or the error comes last and whole, unless a signal has asked the process to end.
 */
const unblocked = (signals: Subject<string>, display: Display, deafen: () => void): Display => {
  const terminals = [process.stdout, process.stderr].filter(({ isTTY }) => isTTY);
  if (terminals.length === 0) return display;
  let isSignalled = false;
  signals.subscribe(() => {
    isSignalled = true;
  });
  setTerminalBlocking(false);
  const close = async (): Promise<void> => {
    if (!isSignalled)
      await Promise.race([Promise.all(terminals.map(delivered)), firstValueFrom(signals)]);
    // No listener could run during a blocked write, so signals get their default action back.
    if (!isSignalled) deafen();
    setTerminalBlocking(!isSignalled);
    await display.close();
  };
  return { ...display, close };
};

const warnOf = (topology: Topology, display: Display): void => {
  for (const warning of topology.warnings()) {
    display.say({ level: 'warn', actor: 'runtime', text: formatProblem(warning), fields: {} });
  }
};

const inform = (display: Display, text: string, fields: LogFields = {}): void =>
  display.say({ level: 'info', actor: 'runtime', text, fields });

/** Logs the progress of startup. */
const tellStart = ({ system }: Launched, display: Display): void => {
  const beganMs = performance.now();
  const say = (text: string, fields?: LogFields): void => inform(display, text, fields);
  const sinceMs = (): number => Math.round(performance.now() - beganMs);
  say(`${actorNodes(system.tree()).length} actors start`);
  const missing = (): string[] =>
    actorNodes(system.tree()).flatMap((one) => (one.state === 'starting' ? [one.path] : []));
  // `runSystem` reports a failed start, so it is ignored here.
  const unsaid = (): void => {};
  void system.whenServing.then(() => {
    const left = missing();
    if (left.length > 0) {
      say('detection and consensus run; the remaining actors start in the background', {
        ms: sinceMs(),
        starting: left,
      });
    }
  }, unsaid);
  void system.whenStarted.then(() => say('every actor runs', { ms: sinceMs() }), unsaid);
};

const finish = async (
  { system }: Launched,
  end: SessionEnd,
  io: CliIo,
  display: Display,
): Promise<Snapshot> => {
  display.stopping(end.text);
  const stopped = await system.stop();
  const hadStarted = await system.whenStarted.then(
    () => true,
    () => false,
  );
  // A stop during the start is much shorter, so that actors miss its end through no fault of theirs.
  const why = hadStarted ? 'late' : 'the node was still starting, so it did not wait for';
  const late = stopped.late.length === 0 ? '' : `; ${why}: ${stopped.late.join(', ')}`;
  inform(display, `stopped in ${Math.round(stopped.elapsedMs)} ms${late}`);
  await display.close();
  if (isLive(io)) io.out(`stopped: ${end.text}${late}`);
  return system.snapshot();
};

type Ended = {
  readonly code: number;
  /** Undefined if the system was never launched. */
  readonly launched: Launched | undefined;
};

const runSystem = async (wanted: Wanted, io: CliIo, lock: Lock): Promise<Ended> => {
  const { topology, actorsRoot, forMs } = wanted;
  let launched: Launched | undefined;
  const signals = new ReplaySubject<string>(1);
  const shown = displayFor(wanted, io, () => launched);
  const display: Display = unblocked(signals, shown, () => deafen());
  const force = (): void => {
    io.err('stopped at once, without draining');
    void display.close();
    lock.release();
    const held = (): readonly string[] => launched?.system.held() ?? [];
    void leave(EXIT.failure, held, NATIVE_FORCED_MS, io.err);
  };
  const ended = (code: number): Ended => ({ code, launched });
  const drain = (name: string): void => {
    signals.next(name);
    if (launched !== undefined) return;
    // Keys and genesis are still being created. Exiting is safe, because the next start completes that work.
    void display.close();
    lock.release();
    io.err(`stopped: ${name}`);
    process.exit(EXIT.ok);
  };
  const deafen = onStopSignals({ drain, force });
  const events = new Subject<RuntimeEvent>();
  // A short capture may be fully processed before startup finishes.
  const complete = new ReplaySubject<RuntimeEvent>(1);
  events.pipe(filter(isComplete)).subscribe(complete);
  const givenUp = failureIn(events);
  const found = incidentList();
  events.subscribe(found.hear);
  const hide = show(events, display);
  try {
    warnOf(topology, display);
    await declineHugePages().catch((fault: unknown) =>
      inform(display, HUGE_PAGES_STAY, { reason: String(fault) }),
    );
    const genesis = await prepareActors(topology.view, actorsRoot);
    if (!genesis.ok) {
      // Ctrl-C may have caused the failure, by ending a program as it was started.
      await pendingSignalsHeard();
      const code = failure(io, genesis.error);
      return ended(genesis.isMisconfigured ? EXIT.configuration : code);
    }
    const record = await recordOf(topology.view, actorsRoot);
    const unwatch = watchStores(topology.view.node.dataDir, display.say);
    letThreadsCollect();
    launched = openNode(topology, genesis.value, (event) => events.next(event), record);
    tellStart(launched, display);
    keepTrimming((reason) => inform(display, MEMORY_STAYS, { reason }));
    const failed = Promise.race([launched.failed, givenUp]);
    const end = await sessionEnd({ ...launched, failed }, complete, signals, forMs);
    unwatch();
    if (end.why === 'unstarted') {
      await launched.system.whenStopped;
      await display.close();
      return ended(failure(io, end.text));
    }
    const report = reportOf(await finish(launched, end, io, display), found.incidents());
    if (io.json) io.out(JSON.stringify(report));
    else if (forMs !== undefined || end.why === 'complete') io.out(reportTable(report));
    return ended(end.why === 'failed' ? failure({ ...io, json: false }, end.text) : EXIT.ok);
  } finally {
    hide();
    await display.close();
    deafen();
  }
};

export const command: Command = {
  summary: SUMMARIES.start,
  usage: `start [topology] [--node name] [--for 30s] [options] [-o json]

Runs the actors of the topology file. Without a file, it runs everything in one process on generated traffic,
with its data in ./data. On a terminal it shows a live status; elsewhere it logs JSON lines.
Ctrl-C finishes pending work and stops; a second Ctrl-C stops at once. With a finite source, such as a
capture, the run ends when all resulting policies are acknowledged, and fails if nothing in it was usable.

  --for 30s           stop after this time at the latest and print the report (ms, s, m, h)
  -o json             print the report as one JSON document; the log goes to standard error
${TOPOLOGY_USAGE}`,
  run: async (args, io) => {
    const wanted = await read(args, io);
    if (!wanted.ok) return wanted.error;
    const { topology } = wanted.value;
    const { dataDir } = topology.view.node;
    for (const warning of [openFilesWarning(), addressSpaceWarning()]) {
      if (warning !== undefined) io.err(`warning: ${warning}`);
    }
    const other = await connectNode(dataDir);
    if (other.ok) other.value.close();
    const lock = takeLock(dataDir, Date.now(), other.ok);
    if (!lock.ok) return failure(io, lock.error);
    const known = await checkMachine(topology);
    if (!known.ok) {
      lock.value.release();
      printProblems(io, [known.error]);
      return EXIT.configuration;
    }
    const { code, launched } = await runSystem(wanted.value, io, lock.value).finally(
      lock.value.release,
    );
    const held = launched?.system.held ?? (() => []);
    return held().length === 0 ? code : await leave(code, held, NATIVE_END_MS, io.err);
  },
};
