import { expect, onTestFinished, test } from 'vitest';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { logFolder, writeLogs } from '#test/kit/traffic/judged-log.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';
import { jsonLines } from '#test/lab/zeek.ts';

const T = 1_700_000_000;
const DAY_S = 86_400;
const YEAR_S = 365 * DAY_S;
const SECONDS = Array.from({ length: 2_000 }, (_, k) => k);

const logOf = (seconds: readonly number[], fields: object): string =>
  jsonLines(
    seconds.map((second) => ({
      ...{ ts: T + second, proto: 'udp', 'id.orig_h': '10.0.0.2', 'id.orig_p': 40_000 },
      ...{ 'id.resp_h': '10.0.0.1', 'id.resp_p': 53, ...fields },
    })),
  );

/** Reads logs with lines at these seconds, at the second `nowS`. */
const outcomeOf = async (conn: readonly number[], dns: readonly number[], nowS: number) => {
  const folder = logFolder();
  const path = writeLogs(folder, {
    'conn.log': logOf(conn, { history: 'D', orig_pkts: 1, orig_ip_bytes: 60 }),
    'dns.log': logOf(dns, { trans_id: 1, query: 'www.example.com', qtype: 1, rcode: 0 }),
  });
  const source = { kind: 'zeek', path, follow: false };
  const reader = await telemetryReader(folder, source, undefined, () => (T + nowS) * 1e3);
  onTestFinished(() => reader.adapter.close?.());
  const seconds: number[] = [];
  await reader.read(({ batch }) => {
    if (batch.shape !== 'rows') throw new Error('packets');
    const view = recordsOf(batch.columns);
    for (let row = 0; row < batch.count; row++) seconds.push(FLOW.get.lastUs(view, row) / 1e6 - T);
    return 'on';
  });
  const stepsBack = seconds.filter((second, k) => second < (seconds[k - 1] ?? 0)).length;
  return { flows: seconds.length, stepsBack, leftOut: reader.counters.rows_malformed };
};

const ALL_BUT_ONE = { flows: 2 * SECONDS.length - 1, stepsBack: 0, leftOut: 1 };

test.each([
  ['years ahead in an old log', 100, 2 * YEAR_S, 3 * YEAR_S],
  ['days ahead of the present', 100, 3 * DAY_S, DAY_S],
  ['the first and years ahead', 0, 9 * YEAR_S, DAY_S],
])('a line that is %s does not disturb the others', async (_, line, second, nowS) => {
  const damaged = SECONDS.with(line, second);
  expect(await outcomeOf(SECONDS, damaged, nowS)).toEqual(ALL_BUT_ONE);
  expect(await outcomeOf(damaged, SECONDS, nowS)).toEqual(ALL_BUT_ONE);
});

test('a silence of months costs no line, and a clock that is set years ahead costs one', async () => {
  const after = (stepS: number): number[] => [0, 1, stepS, stepS + 1, stepS + 2];
  expect(await outcomeOf(after(90 * DAY_S), [], YEAR_S)).toMatchObject({ flows: 5 });
  expect(await outcomeOf(after(9 * YEAR_S), [], YEAR_S)).toMatchObject({ flows: 4 });
});
