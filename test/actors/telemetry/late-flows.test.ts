/** Exporters that send their flows later than the configured wait allows for. */
import { describe, expect, test } from 'vitest';
import { observeFlow } from '#actors/features/windows/observe-flow.ts';
import { WINDOW_DEFAULTS } from '#actors/features/windows/settings.ts';
import { createWindows } from '#actors/features/windows/windows.ts';
import { conversations } from '#actors/telemetry/exporters/conversations.ts';
import { lateness } from '#actors/telemetry/exporters/lateness.ts';
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { rowsOf } from '#actors/telemetry/exporters/rows.ts';
import { recordsOf } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { surveillance } from '#test/lab/applications.ts';
import { TIMEOUTS } from '#test/lab/router.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const NOW_S = 1_700_000_000;
const ENDS = ['198.51.100.7', '192.0.2.80'].map((text) => [...parseIp(text)!]);

/** The flow of a DNS query, or of its response, from `ago` seconds ago. */
const datagram = (ago: number, isAnswer = false): FlowRecord => ({
  addresses: Uint8Array.from((isAnswer ? ENDS.toReversed() : ENDS).flat()),
  ...{ sourcePort: isAnswer ? 53 : 4_000, destinationPort: isAnswer ? 4_000 : 53 },
  ...{ protocol: 17, icmpType: 0, icmpCode: 0, sampling: 1, isTimeUnknown: false },
  ...{ firstUs: (NOW_S - ago) * 1e6, lastUs: (NOW_S - ago) * 1e6 },
  forward: { packets: 1, bytes: 80, flags: 0 },
});

/** Feeds in each flow `inS` seconds from now. Returns the outcome of each, and when the flows are released. */
const told = (...flows: readonly (readonly [inS: number, record: FlowRecord])[]) => {
  const waiting = conversations(20, 100);
  const exporter = { name: 'router', sight: { both: 0, one: 0 } };
  const fates: string[] = [];
  const left: { inS: number; agoS: number; isWhole: boolean }[] = [];
  for (let inS = 0; inS < 200; inS += 1) {
    waiting.take((NOW_S + inS) * 1e6, 10, ({ lastUs, backward }) => {
      left.push({ inS, agoS: NOW_S - lastUs / 1e6, isWhole: backward !== undefined });
    });
    for (const [at, record] of flows) if (at === inS) fates.push(waiting.put(record, exporter));
  }
  return { fates, left };
};

test('a flow whose time has left takes a turn whole minutes later, and keeps its own times', () => {
  expect(told([0, datagram(30)], [0, datagram(310, true)]).fates).toEqual(['delayed', 'taken']);
  expect(told([0, datagram(30)]).left).toEqual([{ inS: 51, agoS: 30, isWhole: false }]);
  expect(told([0, datagram(310)]).left).toEqual([{ inS: 11, agoS: 310, isWhole: false }]);
});

test('its other direction meets it, though that is told some seconds later', () => {
  for (let ago = 21; ago < 150; ago += 1) {
    const { left } = told([0, datagram(ago)], [5, datagram(ago - 1, true)]);
    expect(left, `${ago} s ago`).toMatchObject([{ isWhole: true }]);
  }
});

test('after a quarter of an hour it is left out', () => {
  expect(told([0, datagram(1_000)])).toEqual({ fates: ['late'], left: [] });
});

test("when this machine's clock is set back by an hour, the flows before and after that leave", () => {
  const waiting = conversations(20, 100);
  const exporter = { name: 'router', sight: { both: 0, one: 0 } };
  const left: number[] = [];
  const takeAt = (agoS: number): number =>
    waiting.take((NOW_S - agoS) * 1e6, 10, ({ lastUs }) => void left.push(NOW_S - lastUs / 1e6));
  for (const agoS of [0, 3_600]) {
    takeAt(agoS);
    expect(waiting.put(datagram(agoS), exporter)).toBe('taken');
  }
  takeAt(3_600 - 21);
  expect(left).toEqual([0, 3_600]);
});

describe('how long flows wait', () => {
  /** Returns the learned wait after these periods. In each second of a period, flows of the given ages arrive. */
  const waitAfter = (
    ...spells: readonly (readonly [seconds: number, ages: readonly number[]])[]
  ) => {
    const learned = lateness(20);
    let nowS = NOW_S;
    for (const [seconds, ages] of spells) {
      for (const untilS = nowS + seconds; nowS < untilS; nowS += 1) {
        learned.waitAt(nowS);
        for (const age of ages) learned.note(nowS - age);
      }
    }
    return learned.waitAt(nowS);
  };
  const many = (count: number, age: number): number[] => Array(count).fill(age);

  test.each<[string, readonly number[], number]>([
    ['as the settings say where all are in time', [1, 15], 20],
    ['as long as the inactive timeout', [1, 1, 1, 60], 62],
    ['not for a few', [...many(30, 1), 60], 20],
    ['for minutes where all are so late', [150, 330], 332],
    ['not for minutes where others come soon', [1, ...many(9, 330)], 20],
    ['not for an hour', [3_600], 20],
  ])('%s', (_, ages, waitS) => {
    expect(waitAfter([60, ages])).toBe(waitS);
  });

  test('as long as before during a flood that is told at once', () => {
    expect(waitAfter([60, [1, 60]], [300, many(500, 1)])).toBe(62);
  });

  test('as the settings say again, some minutes after the router has been set right', () => {
    expect(waitAfter([600, [1, 60]], [1_200, [1, 15]])).toBe(20);
  });
});

describe.each(Object.entries(TIMEOUTS))('with the timeouts of %s', (_, timeouts) => {
  const judged = (name: string, variant: number, make = scenarioNamed(name).make) => {
    const scenario = { ...scenarioNamed(name), make, toldBy: 'router', timeouts } as const;
    return judgeVariant(scenario, 'development', variant, false);
  };

  test('a scan by datagrams is found, and its answers are no flood', async () => {
    const { incidents } = await judged('vertical-udp', 1);
    expect(incidents.map(({ threat }) => threat)).toEqual(['port_scan']);
  });

  test('pictures of cameras are no flood', async () => {
    const make = (scene: Scene): void => surveillance(scene, scene.beganUs);
    expect((await judged('coffee-break', 1, make)).incidents).toEqual([]);
  });
});

test('checks of an office are no scan where resets are told at once, and the rest a minute later', async () => {
  const told = { toldBy: 'router', timeouts: TIMEOUTS['idle-60'] } as const;
  const scenario = { ...scenarioNamed('office-hour'), ...told };
  expect((await judgeVariant(scenario, 'development', 5, false)).incidents).toEqual([]);
});

test('windows count a late flow whole minutes later, and one that is a little out of order where it belongs', () => {
  const windows = createWindows(WINDOW_DEFAULTS);
  const clockAfter = (ago: number): number => {
    const { columns, vectors } = rowsOf([datagram(ago)], 1);
    observeFlow(windows, recordsOf(columns), 0, vectors);
    return windows.second - NOW_S;
  };
  expect([0, 2, 119].map(clockAfter)).toEqual([0, 0, 1]);
});

test.each([0, 4])(
  'with a lateMaxS of %i, flows that are a little out of order count',
  (lateMaxS) => {
    const windows = createWindows({ ...WINDOW_DEFAULTS, lateMaxS });
    for (const ago of [0, 2, 5, 65]) {
      const { columns, vectors } = rowsOf([datagram(ago)], 1);
      observeFlow(windows, recordsOf(columns), 0, vectors);
    }
    expect([windows.late, windows.second]).toEqual([0, NOW_S]);
  },
);
