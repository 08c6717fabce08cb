/**
 * Claim: the victim's kernel drops the source of a connection flood within 1.5 s of its first packet, with the flood, the flooded
 * service and the whole pipeline on one machine. Each node is first flooded right after startup, while it is still creating its
 * database and has compiled little code, and then again from other sources. The time per stage is read from the trace of the
 * packets that triggered the detection. Needs root, ip and nft.
 *
 *   node bench/packet-to-drop.ts [nodes] [--floods n] [-o json]
 */

import { connectControl } from '#runtime/control/control.ts';
import type { Span } from '#runtime/trace/sightings.ts';
import { attackers, type Scene, scene, VICTIM } from '#test/kit/machine/namespaces.ts';
import { payloadsOf } from '#test/kit/node/fates.ts';
import { type Running, temporaryFolder } from '#test/kit/node/processes.ts';
import { startInVictim } from '#test/kit/node/victim-node.ts';
import { argumentsOf } from './kit/arguments.ts';
import { exitOnSignals } from './kit/interruption.ts';
import { markdown } from './kit/markdown.ts';
import { provenance } from './kit/provenance.ts';
import { medianOf } from './kit/rows.ts';

exitOnSignals();

const SERVICE = 80;
/** Long enough that no block expires during the run. */
const TTL_S = 600;
const SURE_MS = 2000;
const LAST_MS = 60_000;
const LIMIT_MS = 1500;
const FLOODS_MAX = 8;
const NODES_MAX = 1000;

/** Each entry is [stage, actor, kind of step]. The stage ends at that actor's first step of that kind. */
const STEPS = [
  ['read by telemetry', 'telemetry', 'read'],
  ['counted by features', 'ensemble', 'batch'],
  ['decided by the ensemble', 'signer', 'detection'],
  ['signed', 'signer', 'signed'],
  ['with a validator', 'ingest', 'fetched'],
  ['proposed', 'replica', 'heard.proposal'],
  ['committed', 'dispatch', 'proven'],
  ['with the agent', 'enforcer', 'fetched'],
  ['confirmed by the kernel', 'enforcer', 'enforced'],
] as const;

/** Times are in ms since the first packet of the flood. */
type Flood = {
  readonly opened: number;
  readonly droppedMs: number;
  /** When the last of the packets that triggered the detection arrived. */
  evidenceMs: number;
  readonly stepsMs: readonly number[];
};
type Seen = Flood & { readonly source: string; readonly beganUnixMs: number };

/** Returns the end time of each stage, or Infinity if the trace lacks it. Steps after a timer or a retry may belong to another trace. */
const momentsOf = (spans: readonly Span[], beganUnixMs: number): number[] => {
  const since = spans.filter(({ startMs }) => startMs >= beganUnixMs);
  const enforced = since.find(({ kind }) => kind === 'enforced');
  const way = since.filter(({ trace }) => trace === enforced?.trace);
  return STEPS.map(([, actor, step]) => {
    const found = way.filter((one) => one.actor.endsWith(actor) && one.kind === step);
    return Math.min(...found.map(({ startMs }) => startMs)) - beganUnixMs;
  });
};

const flood = async ({ attacker, victim }: Scene, dataDir: string, k: number): Promise<Seen> => {
  const source = attackers(4, k + 1);
  const target = { from: source, to: VICTIM[4], port: SERVICE };
  const answer = await attacker.ask({ op: 'flood', ...target, sureMs: SURE_MS, lastMs: LAST_MS });
  const [opened, droppedMs, beganUnixMs] = String(answer).split(' ').map(Number);
  if (beganUnixMs === undefined || !(droppedMs! > 0)) throw new Error(`the flood: ${answer}`);
  const refused = victim.refusedByListeners();
  if (refused > 0) throw new Error(`${refused} connections were refused by the listener`);
  const control = await connectControl(dataDir);
  const stepsMs = momentsOf(await control.spansOf(''), beganUnixMs);
  control.close();
  return { source, beganUnixMs, opened: opened!, droppedMs: droppedMs!, evidenceMs: 0, stepsMs };
};

/** Takes each flood's `evidenceMs` from the first anomaly that names its source. */
const withEvidence = (floods: readonly Seen[], dataDir: string): Flood[] => {
  const payloads = [...payloadsOf(dataDir).values()];
  return floods.map(({ source, beganUnixMs, ...rest }) => {
    const told = payloads.find(({ src_ip }) => src_ip === source);
    return { ...rest, evidenceMs: (told?.last_seen_ms ?? Number.NaN) - beganUnixMs };
  });
};

/** Starts a node, floods it `count` times, and stops it. */
const floodNode = async (count: number): Promise<Flood[]> => {
  const folder = temporaryFolder('cybermesh-flood-');
  const world = await scene([SERVICE]);
  let node: Running | undefined;
  try {
    node = await startInVictim(world, folder.path, TTL_S, ['node.trace.ratio=1']);
    const seen: Seen[] = [];
    for (let k = 0; k < count; k++) seen.push(await flood(world, folder.path, k));
    node.signal('SIGINT');
    await node.done;
    return withEvidence(seen, folder.path);
  } finally {
    node?.signal('SIGKILL');
    world.remove();
    folder.remove();
  }
};

const stagesOf = ({ evidenceMs, stepsMs, droppedMs }: Flood): number[] => [
  evidenceMs,
  ...stepsMs,
  droppedMs,
];
const STAGES = ['evidence on the wire', ...STEPS.map(([stage]) => stage), 'first dropped packet'];

/** Formats the median, minimum and maximum of the known values, and the number of unknown ones. */
const spread = (all: readonly number[]): string => {
  const known = all.filter(Number.isFinite);
  if (known.length === 0) return '-';
  const text = [medianOf(known), Math.min(...known), Math.max(...known)]
    .map((ms) => ms.toFixed(0))
    .join(' / ');
  return known.length === all.length ? text : `${text} (${all.length - known.length} unknown)`;
};

const tableOf = (started: readonly Flood[], inService: readonly Flood[]): string => {
  const columns = [started, inService].map((floods) => floods.map(stagesOf));
  const lines = STAGES.map((stage, at) => [
    stage,
    ...columns.map((rows) => spread(rows.map((row) => row[at]!))),
  ]);
  const counted = (floods: readonly Flood[], what: string): string =>
    `${what}: ${floods.length} floods, ms (median / least / most)`;
  return markdown(['', counted(started, 'just started'), counted(inService, 'in service')], lines);
};

const main = async (): Promise<void> => {
  const { values, positionals } = argumentsOf({
    options: { floods: { type: 'string' }, output: { type: 'string', short: 'o' } },
    allowPositionals: true,
  });
  const nodes = Number(positionals[0] ?? 10);
  const floods = Number(values.floods ?? 3);
  const isCount = (n: number, most: number): boolean => Number.isInteger(n) && n >= 1 && n <= most;
  if (!isCount(nodes, NODES_MAX) || !isCount(floods, FLOODS_MAX)) {
    console.error(`nodes: 1 to ${NODES_MAX} (a number), --floods: 1 to ${FLOODS_MAX}`);
    process.exit(2);
  }
  const all: Flood[][] = [];
  for (let k = 0; k < nodes; k++) all.push(await floodNode(floods));
  const started = all.map(([first]) => first!);
  const inService = all.flatMap(([, ...later]) => later);
  const late = all.flat().filter(({ droppedMs }) => droppedMs > LIMIT_MS).length;
  if (values.output === 'json')
    console.log(JSON.stringify({ at: provenance(), started, inService }));
  else {
    const rows = tableOf(started, inService);
    console.log(`${provenance()}\n\n${rows}\n\nlater than ${LIMIT_MS} ms: ${late}`);
  }
  process.exitCode = late > 0 ? 1 : 0;
};

await main();
// The agents in the namespaces would otherwise keep the process alive.
process.exit();
