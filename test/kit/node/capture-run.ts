/** Runs a node on a finite source from the command line, in a fresh data folder, and reads the results from its files. */
import path from 'node:path';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import type { Report } from '#runtime/metrics/report.ts';
import { type Fates, fatesOf, payloadsOf } from './fates.ts';
import { LOCAL_TOPOLOGY, ownPorts } from './local-node.ts';
import { giveDatabase } from './new-database.ts';
import { lastWords, launchCybermesh, type Running, temporaryFolder } from './processes.ts';
import { VALIDATORS } from './validators.ts';

export type LogLine = {
  readonly level: string;
  readonly actor: string;
  readonly msg: string;
  readonly [field: string]: unknown;
};

/** Counts of the reader of captures, from its line in the log. */
export type Read = {
  readonly packets: number;
  readonly notIp: number;
  readonly malformed: number;
};

export type SourceRun = {
  readonly exitCode: number | null;
  /** The duration of the whole process, including startup and shutdown. */
  readonly tookMs: number;
  /** Whether the node stopped by itself, after everything that the source caused was acknowledged. */
  readonly complete: boolean;
  readonly report: Report;
  /** The lines of standard error. Those that are not JSON get the level 'raw'. */
  readonly log: readonly LogLine[];
  /** Undefined unless the source is a capture. */
  readonly read: Read | undefined;
  readonly fates: Fates;
  readonly payloads: ReadonlyMap<string, AnomalyPayload>;
};

const parseLine = (line: string): LogLine => {
  if (line.startsWith('{')) return JSON.parse(line) as LogLine;
  return { level: 'raw', actor: '', msg: line };
};

const readOf = (log: readonly LogLine[]): Read | undefined =>
  log.find(({ msg }) => msg === 'capture read') as (LogLine & Read) | undefined;

export type SourceRunOptions = {
  /** The run's time limit in seconds, 60 by default. */
  readonly forS?: number;
  /** A copy of config/local.yaml with further lines. */
  readonly topology?: string;
  /** Further `--set` lines. */
  readonly set?: readonly string[];
  /** Called with the new data folder before the launch. */
  readonly prepare?: (dataDir: string) => void;
  /** Called with the process right after it is launched. */
  readonly watch?: (running: Running) => void;
};

/** `source` as `--source` takes it, e.g. `pcap:/captures/scan.pcap`. Throws when there is no report. */
export const runSource = async (
  source: string,
  { forS = 60, topology = LOCAL_TOPOLOGY, set: more = [], prepare, watch }: SourceRunOptions = {},
): Promise<SourceRun> => {
  const made = temporaryFolder('cybermesh-run-');
  try {
    const { set } = await ownPorts();
    const dataDir = path.join(made.path, 'data');
    await giveDatabase(dataDir);
    prepare?.(dataDir);
    const sets = [...set, `node.dataDir=${dataDir}`, ...more].flatMap((one) => ['--set', one]);
    const startedMs = performance.now();
    const running = launchCybermesh([
      'start',
      topology,
      ...sets,
      '--source',
      source,
      '--for',
      `${forS}s`,
      '-o',
      'json',
    ]);
    watch?.(running);
    const done = await running.done;
    const tookMs = performance.now() - startedMs;
    if (done.code !== 0) {
      const said = lastWords(done.stdout + done.stderr);
      throw new Error(`${source} ended with ${done.code ?? done.signal}: ${said}`);
    }
    const log = done.stderr.split('\n').filter(Boolean).map(parseLine);
    return {
      exitCode: done.code,
      tookMs,
      complete: log.some(({ msg }) => msg.startsWith('stopping: the source has ended')),
      report: JSON.parse(done.stdout) as Report,
      log,
      read: readOf(log),
      fates: fatesOf(dataDir),
      payloads: payloadsOf(dataDir),
    };
  } finally {
    made.remove();
  }
};

const missingIn = (from: Iterable<string>, of: Iterable<string>): string[] => {
  const known = new Set(of);
  return [...from].filter((one) => !known.has(one));
};

const rootProblems = ({ report, fates }: SourceRun): string[] => {
  const stored = Object.entries(fates.heads);
  const heads = new Set(stored.map(([, { height, root }]) => `${height} ${root}`));
  const reported = Object.entries(report.stateRoots);
  const problems: string[] = [];
  if (stored.length !== VALIDATORS.length) problems.push(`${stored.length} chains on disk`);
  if (heads.size > 1) problems.push(`heads differ: ${[...heads].join(', ')}`);
  if (new Set(reported.map(([, root]) => root)).size !== 1) problems.push('reported roots differ');
  // Skip empty chains: they are at the genesis, which is not stored as a block.
  for (const [name, { height, root }] of stored) {
    if (height > 0 && report.stateRoots[name] !== root)
      problems.push(`${name} reports another root`);
  }
  return problems;
};

/** Formats the log lines above the level info, with their extra fields. */
export const warningsOf = ({ log }: SourceRun): readonly string[] =>
  log
    .filter(({ level }) => level !== 'info' && level !== 'debug')
    // This warning only means that other load on the machine delayed the peers.
    .filter(({ msg }) => msg !== 'a peer is silent')
    .map(({ level, actor, msg, time: _, node: __, ...fields }) => {
      const beside = Object.keys(fields).length === 0 ? '' : ` ${JSON.stringify(fields)}`;
      return `${level} ${actor}: ${msg}${beside}`;
    });

/** Lists the inconsistencies between the topic, the dead letters, the chains and the acks. */
export const discrepancies = (run: SourceRun): string[] => {
  const { fates, complete } = run;
  const { published, committed, rejected, open, policies, acks } = fates;
  const problems = rootProblems(run);
  const counted = (many: readonly unknown[], what: string): void => {
    if (many.length > 0) problems.push(`${many.length} ${what}`);
  };
  if (!complete) problems.push('it did not end by itself');
  counted(fates.forks, 'forks');
  counted(fates.twice, 'committed twice');
  counted(fates.invented, 'committed and never published');
  counted(open, 'published, neither committed nor rejected');
  counted(
    committed.filter((id) => rejected.has(id)),
    'both committed and rejected',
  );
  if (published.length !== committed.length + rejected.size + open.length) {
    problems.push(`${published.length} published do not add up`);
  }
  counted(acks.failed, 'policies failed at the enforcer');
  counted(missingIn(policies.keys(), acks.applied), 'policies without an ack');
  counted(missingIn(acks.applied, policies.keys()), 'acks without a policy');
  const { listed, omitted } = run.report.incidents;
  const firstIds = [...run.payloads].map(([id, { previous }]) => previous || id);
  const unlisted = missingIn(
    new Set(firstIds),
    listed.map(({ firstId }) => firstId),
  );
  counted(unlisted.slice(omitted), 'incidents missing from the report');
  return problems;
};

/** The first anomaly of each incident; the others tell how it grew. */
export const incidentsOf = (run: SourceRun): readonly AnomalyPayload[] =>
  [...run.payloads.values()].filter(({ previous }) => previous === '');
