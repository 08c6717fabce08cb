/** Runs one variant of a lab scenario through the product's detection chain. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { config, type LogConfig } from '#actors/telemetry/config.ts';
import type { SourceBatch } from '#actors/telemetry/core.ts';
import { conversations } from '#actors/telemetry/exporters/conversations.ts';
import type { Sight } from '#actors/telemetry/exporters/domain.ts';
import { recordWriter } from '#actors/telemetry/exporters/rows.ts';
import { logReading } from '#actors/telemetry/logs/reading.ts';
import type { Reporter, Step } from '#actors/telemetry/step.ts';
import { BATCH_MAX, bytesOf } from '#proto/flow-batch.ts';
import { suricataLogOf, wholeCaptureOf } from '#test/kit/traffic/suricata.ts';
import type { Allowed } from '#test/lab/allowed-scanner.ts';
import { captureOf, isArp, type LabPacket, UDP } from '#test/lab/packet.ts';
import { exportsOf, samplesOf } from '#test/lab/router.ts';
import { ROUTER_QUIRKS } from '#test/lab/router-quirks.ts';
import { type Made, make, type Scenario, type Split } from '#test/lab/scenarios.ts';
import { address } from '#test/lab/scene.ts';
import { eveLogOf } from '#test/lab/suricata.ts';
import { zeekLogsOf } from '#test/lab/zeek.ts';
import type { Told } from '../chain.ts';
import { isOfAttack } from './attribution.ts';
import { expectedOf } from './classes.ts';
import type { Sighted } from './incidents.ts';
import { judge, type Steps } from './run.ts';

export type Judged = {
  readonly hours: number;
  readonly incidents: readonly Sighted[];
  /** Those of the incidents that are not about the attack. */
  readonly unrelated: readonly Sighted[];
  /** Seconds from the attack's first packet to its first incident with an expected threat. */
  readonly rightS: number | undefined;
  readonly told: readonly Told[];
  readonly allowed: Allowed | undefined;
};

const stepsOf = function* (heard: readonly LabPacket[]): Generator<Step, void, void> {
  const reader = captureReader(0, BATCH_MAX);
  const packets = (bytes: Uint8Array, count: number): SourceBatch => ({
    ...{ shape: 'packets', count, packets: bytes },
  });
  for (const { bytes, count } of reader.push(captureOf(heard))) {
    yield { batch: packets(bytes, count), fileEnd: false };
  }
  const { batch } = reader.end();
  const { malformed, notIp } = reader.counts;
  const broken = malformed + Math.max(0, notIp - heard.filter(isArp).length);
  if (broken > 0) throw new Error(`the lab wrote ${broken} broken packets`);
  yield { batch: packets(batch?.bytes ?? new Uint8Array(0), batch?.count ?? 0), fileEnd: true };
};

/** The default time for which a node's collector holds flow records. */
const WAIT_S = 20;

const PRELUDE_S = 480;

/** Warm-up traffic of one DNS exchange a second, so that the collector learns the export delay. */
const preludeOf = (packets: readonly LabPacket[]): readonly LabPacket[] => {
  const beganUs = packets.reduce((first, { timeUs }) => Math.min(first, timeUs), Infinity);
  const [client, server] = [address('192.168.250.2'), address('192.168.250.1')];
  return Array.from({ length: packets.length === 0 ? 0 : PRELUDE_S }, (_, k) => {
    const [alike, port] = [
      { timeUs: beganUs - (k + 1) * 1e6, protocol: UDP, payload: 40 },
      40_000 + k,
    ];
    return [
      { ...alike, from: client, to: server, fromPort: port, toPort: 53 },
      { ...alike, from: server, to: client, fromPort: 53, toPort: port },
    ];
  }).flat();
};

type Exporting = Pick<Scenario, 'sampling' | 'quirk' | 'timeouts'> & { readonly isSflow?: boolean };

/**
 * Feeds the router's records to the collector, second by second. The collector starts out knowing
 * whether the router exports both directions, as if it had seen it before.
 */
export const exportedSteps = function* (
  packets: readonly LabPacket[],
  { sampling = 1, quirk, timeouts, isSflow }: Exporting,
  oneWay: boolean,
): Generator<Step, void, void> {
  const passed = timeouts === undefined ? packets : [...preludeOf(packets), ...packets];
  const exported = (isSflow ? samplesOf : exportsOf)(passed, sampling, timeouts)
    .flatMap((one) => (quirk === undefined ? [one] : ROUTER_QUIRKS[quirk](one)))
    .sort((a, b) => a.atUs - b.atUs);
  const flags = quirk === 'zero-flags' ? 'none' : quirk === 'first-flags' ? 'first' : 'all';
  const sight = (): Sight => ({ both: oneWay || quirk === 'nat' ? 0 : 500, one: 0, flags });
  const routers = ['first', 'second'].map((name) => ({ name, sight: sight() }));
  const waiting = conversations(WAIT_S, exported.length + 1);
  const rows = recordWriter(BATCH_MAX);
  const taken = (): SourceBatch => {
    const { count, vectors, columns } = rows.take();
    return { shape: 'rows', count, vectors: bytesOf(vectors), columns };
  };
  let next = 0;
  for (let nowUs = 0; next < exported.length || waiting.waiting() > 0; nowUs += 1e6) {
    if (waiting.waiting() === 0) nowUs = Math.max(nowUs, exported[next]!.atUs);
    while (waiting.take(nowUs, BATCH_MAX, (record) => rows.put(record, 1)) > 0) {
      yield { batch: taken(), fileEnd: false };
    }
    for (; next < exported.length && exported[next]!.atUs <= nowUs; next += 1) {
      const { record, isOfSecond } = exported[next]!;
      const fate = waiting.put(record, routers[Number(isOfSecond === true)]!);
      // Late records are expected with long timeouts: unclosed connections outlast any wait.
      if ((fate === 'late' && timeouts === undefined) || fate === 'full')
        throw new Error(`a flow of the lab's router is not taken: ${fate}`);
    }
  }
  yield { batch: taken(), fileEnd: true };
};

const STRICT: Reporter = {
  emit: () => undefined,
  log: (level, text, fields) => {
    if (level === 'warn') throw new Error(`${text}: ${JSON.stringify(fields)}`);
  },
};

const LOGS = {
  zeek: zeekLogsOf,
  eve: eveLogOf,
  suricata: (packets: readonly LabPacket[]) => suricataLogOf(wholeCaptureOf(packets)),
} as const;

/** Writes the packets as logs, and reads those with the log reader's default settings. */
const loggedSteps = async function* (
  writer: keyof typeof LOGS,
  packets: readonly LabPacket[],
): AsyncGenerator<Step> {
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-lab-'));
  try {
    const logs = Object.entries(await LOGS[writer](packets));
    for (const [file, text] of logs) writeFileSync(path.join(folder, file), text);
    const kind = writer === 'zeek' ? 'zeek' : 'eve';
    const source = { kind, path: path.join(folder, logs[0]![0]), follow: false };
    const settings = config.parse({ source });
    const log = settings.source as LogConfig;
    const reading = logReading(log, { rows: 0 }, settings, STRICT, Date.now);
    for (let isLast = false; !isLast; ) {
      const step = await reading.next();
      isLast = step.fileEnd;
      yield step;
    }
    await reading.close();
  } finally {
    rmSync(folder, { recursive: true });
  }
};

export const stepsTo = (
  scenario: Scenario,
  packets: readonly LabPacket[],
  oneWay = false,
): Steps => {
  const { toldBy } = scenario;
  if (toldBy === undefined) return stepsOf(packets);
  const routed = packets.filter((packet) => !isArp(packet));
  if (toldBy === 'router') return exportedSteps(routed, scenario, oneWay);
  // The log reader rejects an empty log, so an empty capture is used instead.
  return routed.length > 0 ? loggedSteps(toldBy, routed) : stepsOf([]);
};

export const judgeVariant = async (
  scenario: Scenario,
  split: Split,
  variant: number,
  ml: boolean,
  ensemble: { readonly [setting: string]: unknown } = {},
): Promise<Judged & Pick<Made, 'inbound'>> => {
  const { packets, attack, attackUs, inbound, allowed, oneWay } = make(scenario, split, variant);
  const { incidents, hours, told } = await judge(stepsTo(scenario, packets, oneWay), {
    ml,
    ensemble,
  });
  const expected = expectedOf(scenario.class) ?? [];
  const { related = [], unrelated = [] } = Object.groupBy(incidents, (one) =>
    isOfAttack(attack, attackUs, one) ? 'related' : 'unrelated',
  );
  const right = related.filter(
    ({ threat, target }) =>
      expected.includes(threat) && (scenario.ofSource !== true || target === ''),
  );
  const alertUs = Math.min(...right.map((one) => one.alertUs));
  const rightS = right.length === 0 ? undefined : (alertUs - attackUs) / 1e6;
  const warmUpHours = scenario.timeouts === undefined ? 0 : PRELUDE_S / 3_600;
  return {
    hours: Math.max(0, hours - warmUpHours),
    incidents,
    unrelated,
    rightS,
    told,
    allowed,
    inbound,
  };
};
