/** A log is one stream over its rotations, and restarts neither lose a flow of it nor judge one twice. */
import {
  appendFileSync,
  copyFileSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { config, type LogConfig } from '#actors/telemetry/config.ts';
import { type Backlog, backlogOf, isDone, positionOf } from '#actors/telemetry/logs/backlog.ts';
import { logReading } from '#actors/telemetry/logs/reading.ts';
import { placeOf } from '#actors/telemetry/logs/rotation.ts';
import type { TableMark } from '#actors/telemetry/position.ts';
import type { Step } from '#actors/telemetry/step.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { logFolder } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';
import { jsonLines } from '#test/lab/zeek.ts';
import { openChain } from '../../../bench/detection/chain.ts';

const T = 1_700_000_000;

/** A SYN that is refused; its source port is its name. */
const refused = (name: number, at: number, port = 22) => ({
  ...{ ts: T + at, 'id.orig_h': '198.51.100.7', 'id.orig_p': name },
  ...{ 'id.resp_h': '192.0.2.80', 'id.resp_p': port, proto: 'tcp', history: 'Sr', duration: 0.001 },
  ...{ orig_pkts: 1, orig_ip_bytes: 60, resp_pkts: 1, resp_ip_bytes: 40 },
});

const namesIn = ({ batch }: Step): readonly number[] => {
  if (batch.shape !== 'rows') throw new Error('packets');
  const view = recordsOf(batch.columns);
  return Array.from({ length: batch.count }, (_, row) => FLOW.get.sourcePort(view, row));
};

/** On its clock ten seconds pass between two looks: what waits for others is soon due. */
const runOf = (log: string, mark: TableMark, said: string[] = [], kind = 'zeek') => {
  const settings = config.parse({ source: { kind, path: log } });
  const report = { emit: () => undefined, log: (_: string, text: string) => void said.push(text) };
  let now = T * 1e3;
  const clock = (): number => {
    if (now > (T + 20_000) * 1e3) throw new Error('a flow that is waited for never comes');
    now += 10_000;
    return now;
  };
  const small = { ...settings, batchMax: 3, batchDelayMs: 1 };
  const reading = logReading(settings.source as LogConfig, mark, small, report, clock);
  const next = async (): Promise<readonly number[]> => {
    const names = namesIn(await reading.next());
    return names.length > 0 ? names : next();
  };
  return {
    next,
    /** Has so many flows judged, or a few more. */
    judge: async (count: number): Promise<readonly number[]> => {
      const names: number[] = [];
      while (names.length < count) {
        names.push(...(await next()));
        reading.stream!.judged();
      }
      return names;
    },
    stop: (): TableMark => {
      const position = reading.stream!.mark();
      reading.close();
      return position;
    },
  };
};

/** Files are read in the order of their last changes, which a test makes within one tick of the kernel's clock. */
const rotate = (log: string, number: number, how: 'rename' | 'copy'): void => {
  const old = log.replace('.log', `.${number}.log`);
  (how === 'rename' ? renameSync : copyFileSync)(log, old);
  utimesSync(old, T + number, T + number);
  if (how === 'rename') writeFileSync(log, '');
  else truncateSync(log);
};

/** What happens to the log while no node runs, and how much of what waits the next one judges before it stops. */
const round = fc.record({
  rotation: fc.constantFrom(undefined, 'rename' as const, 'copy' as const),
  // Seconds before the newest flow: those beyond 70 are told late.
  lines: fc.array(fc.oneof(fc.nat(200), fc.constant('other' as const)), { maxLength: 25 }),
  share: fc.double({ min: 0, max: 1, noNaN: true }),
  isInFlight: fc.boolean(),
});

test('whenever runs stop and the log is rotated, each flow is judged once', async () => {
  const property = fc.asyncProperty(fc.array(round, { maxLength: 6 }), async (rounds) => {
    const log = path.join(logFolder(), 'conn.log');
    const judged: number[] = [];
    const said: string[] = [];
    let mark: TableMark = { rows: 0 };
    let written = 0;
    const flow = (beforeS: number) => jsonLines([refused(++written, 10 * written - beforeS)]);
    writeFileSync(log, flow(0));
    const last = { rotation: undefined, lines: [], share: 1, isInFlight: false };
    for (const [number, { rotation, lines, share, isInFlight }] of [...rounds, last].entries()) {
      // The first run begins with the log as it is then.
      if (rotation !== undefined && number > 0) rotate(log, number, rotation);
      appendFileSync(log, flow(0));
      for (const one of lines) appendFileSync(log, one === 'other' ? '# a comment\n' : flow(one));
      const run = runOf(log, mark, said);
      judged.push(...(await run.judge(Math.ceil(share * (written - judged.length)) || 1)));
      if (isInFlight && judged.length < written) await run.next();
      mark = run.stop();
    }
    expect(judged.toSorted((a, b) => a - b)).toEqual(Array.from(judged, (_, k) => k + 1));
    expect(judged).toHaveLength(written);
    expect(said.filter((text) => /left out|no longer/.test(text))).toEqual([]);
  });
  await fc.assert(property, { seed: 13, numRuns: 30 });
});

test('a run that stops before it has read as far as the last one hands on what that one had judged', () => {
  const placeAt = (offset: number) => placeOf(Buffer.from('head'), offset);
  const clock = { judgedUs: 0, newestUs: 1, nowUs: 1 };
  const stopped = (backlog: Backlog, lines: number, waiting: readonly number[]) => {
    backlog.lines = lines;
    for (const line of waiting) backlog.waiting.set(line, { placeAt, offset: line });
    return backlogOf(positionOf(backlog, placeAt(lines), clock));
  };
  const third = stopped(stopped(backlogOf(undefined), 6, [0, 1, 4]), 2, [1]);
  const done = [0, 1, 2, 3, 4, 5].map((line) => isDone(third, line, 1));
  expect(done).toEqual([false, true, true, false, true, false]);
});

test('a position of an earlier release is read on', async () => {
  const log = path.join(logFolder(), 'conn.log');
  const first = jsonLines([refused(1, 0)]);
  writeFileSync(log, first + jsonLines([refused(2, 1)]));
  const place = placeOf(Buffer.from(first), first.length);
  const run = runOf(log, { after: JSON.stringify(place), rows: 1 });
  expect(await run.judge(1)).toEqual([2]);
  run.stop();
});

test('where a file that was read has been removed, no lines of the next one are passed over in its place', async () => {
  const log = path.join(logFolder(), 'conn.log');
  const said: string[] = [];
  writeFileSync(log, jsonLines([refused(1, 0)]));
  const before = runOf(log, { rows: 0 });
  await before.judge(1);
  // The last line of this file is the newest flow, and waits while those of the next file are judged.
  appendFileSync(log, jsonLines([refused(2, 1_000)]));
  rotate(log, 1, 'rename');
  writeFileSync(log, jsonLines([3, 4, 5].map((name) => refused(name, 900))));
  const judged = await before.judge(3);
  const mark = before.stop();
  rmSync(log);
  writeFileSync(log, jsonLines([6, 7, 8].map((name) => refused(name, 2_000))));
  const after = runOf(log, mark, said);
  expect([...judged, ...(await after.judge(4))]).toEqual([3, 4, 5, 2, 6, 7, 8]);
  after.stop();
});

test('lines that were read between the copy and the truncation do not make a restart skip others', async () => {
  const log = path.join(logFolder(), 'conn.log');
  // The first KiB identifies the file, and is in the copy too.
  writeFileSync(log, `#${' '.repeat(1_024)}\n${jsonLines([refused(1, 1_000)])}`);
  copyFileSync(log, `${log}.1`);
  appendFileSync(log, jsonLines([refused(2, 900)]));
  const before = runOf(log, { rows: 0 });
  const judged = [...(await before.judge(1))];
  writeFileSync(log, jsonLines([refused(3, 910), refused(4, 990), refused(5, 911)]));
  judged.push(...(await before.judge(2)));
  const after = runOf(log, before.stop());
  judged.push(...(await after.judge(2)));
  after.stop();
  expect(judged).toEqual([2, 3, 5, 4, 1]);
});

test('a handshake from before the clock was set back does not keep the position in its file', async () => {
  const log = path.join(logFolder(), 'eve.json');
  const event = (at: number, fields: object) => ({
    ...{ timestamp: new Date((T + at) * 1e3).toISOString(), proto: 'TCP', ...fields },
    ...{ src_ip: '198.51.100.7', src_port: 40_000, dest_ip: '192.0.2.80', dest_port: 443 },
  });
  const [start, end] = [0, 1].map((at) => new Date((T + at) * 1e3).toISOString());
  const counts = { pkts_toserver: 1, pkts_toclient: 0, bytes_toserver: 74, bytes_toclient: 0 };
  const text = jsonLines([
    event(86_400, { event_type: 'tls', tls: { sni: 'example.org', version: 'TLS 1.3' } }),
    event(1, { event_type: 'flow', flow: { ...counts, start, end } }),
  ]);
  writeFileSync(log, text);
  const run = runOf(log, { rows: 0 }, [], 'eve');
  await run.judge(1);
  const place = placeOf(Buffer.from(text), text.length, false, expect.any(Number));
  expect(JSON.parse(run.stop().after!)).toEqual(place);
});

test('a slow scan is found although the log is rotated in its middle', async () => {
  const folder = logFolder();
  const log = path.join(folder, 'conn.log');
  const probes = Array.from({ length: 20 }, (_, k) => refused(40_000 + k, 2 * k, 100 + k));
  writeFileSync(log, jsonLines(probes.slice(0, 10)));
  let now = T * 1e3;
  const clock = (): number => {
    // Zeek goes on in a new file while the first flows wait.
    if (now === (T + 20) * 1e3) {
      rotate(log, 1, 'rename');
      writeFileSync(log, jsonLines([...probes.slice(10), refused(1, 300)]));
    }
    now += 10_000;
    return now;
  };
  const reader = await telemetryReader(folder, { kind: 'zeek', path: log }, undefined, clock);
  const batches: Parameters<typeof chain.push>[0][] = [];
  let flows = 0;
  await reader.read(({ epoch, batch, fileEnd: flush, end }) => {
    const seq = batches.filter((one) => one.epoch === epoch).length + 1;
    batches.push({ kind: 'rows', epoch, seq, capture: 'zeek', flush, end, ...batch });
    flows += batch.count;
    return flows > probes.length ? 'stop' : 'on';
  });
  await reader.adapter.close?.();
  const rules = readFileSync(`${ROOT}/config/rules.yaml`, 'utf8');
  const chain = await openChain({ rules, ml: false });
  for (const batch of batches) await chain.push(batch, 0);
  await chain.close();
  expect(reader.log.filter((line) => line.startsWith('info reading'))).toHaveLength(2);
  expect(chain.told.map(({ payload }) => payload.type)).toEqual(['port_scan']);
});

test('a cause of malformed lines is logged again after an hour, although the log is never rotated', async () => {
  const log = path.join(logFolder(), 'conn.log');
  const settings = config.parse({ source: { kind: 'zeek', path: log } });
  const said: string[] = [];
  const report = { emit: () => undefined, log: (_: string, text: string) => void said.push(text) };
  let nowMs = T * 1e3;
  writeFileSync(log, jsonLines([refused(1, 0)]));
  const reading = logReading(
    settings.source as LogConfig,
    { rows: 0 },
    settings,
    report,
    () => nowMs,
  );
  const warnings: number[] = [];
  for (const at of [100, 200, 4_000]) {
    nowMs = (T + at) * 1e3;
    // Each flow lets the one before it leave.
    appendFileSync(log, `{"ts":\n${jsonLines([refused(at, at)])}`);
    await reading.next();
    warnings.push(said.filter((text) => text === 'lines of the log are left out').length);
  }
  reading.close();
  expect(warnings).toEqual([1, 1, 2]);
});

test('a log is not skipped if it is rotated after a first run that has analysed nothing', async () => {
  const folder = logFolder();
  const log = path.join(folder, 'conn.log');
  let nowMs = T * 1e3;
  const clock = (): number => {
    nowMs += 10_000;
    return nowMs;
  };
  const firstBatch = async (): Promise<readonly number[]> => {
    const reader = await telemetryReader(folder, { kind: 'zeek', path: log }, undefined, clock);
    let names: readonly number[] = [];
    await reader.read((step) => {
      names = namesIn(step);
      return names.length > 0 ? 'stop' : 'on';
    });
    await reader.adapter.close?.();
    return names;
  };
  writeFileSync(log, jsonLines([refused(1, 0)]));
  expect(await firstBatch()).toEqual([1]);
  rotate(log, 1, 'rename');
  appendFileSync(log, jsonLines([refused(2, 1)]));
  expect(await firstBatch()).toContain(1);
});
