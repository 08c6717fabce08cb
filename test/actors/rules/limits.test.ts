/** What the rules engine does when a verdict or a counter reaches its size limit. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { config } from '#actors/rules/config.ts';
import { core, type Self } from '#actors/rules/core.ts';
import { evaluate, type Finding, newMemory } from '#actors/rules/evaluate.ts';
import { pathOf } from '#actors/rules/io.ts';
import { floatsOf, recordsOf, WINDOW, WINDOW_SIDES, windowSide } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { scoreAt } from '#proto/threats.ts';
import { type EncodedVerdict, FINDINGS_MAX } from '#proto/verdict.ts';
import { recorder } from '#runtime/recorder.ts';
import { batchOf, calls } from '#test/actors/math/contacts.ts';

const SHIPPED = parse(readFileSync(pathOf('rules.yaml'), 'utf8'));
const RULE = { threat: 'dos', technique: 'T1499', limit: 1, unit: 'events' };
const NO_WINDOWS = { windows: 0, aggregates: new Uint8Array(0) };
const ANY_FLOW = {
  ...RULE,
  name: 'flow',
  windowMs: 60_000,
  where: [{ statistic: 'packets', atLeast: 1 }],
};

const engineOf = (flows: readonly object[], windows: readonly object[] = []) => {
  const state = core.init(config.parse({}));
  const fx = recorder<Self>();
  const lines: string[] = [];
  const text = JSON.stringify({ ...SHIPPED, flows, windows });
  core.step(
    state,
    { kind: 'file', text, sha256: 'a' },
    { ...fx, log: (_level, line) => lines.push(line) },
    0,
  );
  expect(state.table).toBeDefined();
  return { state, fx, lines };
};

/** Returns the verdict on a batch in which each flow and each window matches a rule. */
const verdictOn = (flows: number, windows: number, about?: 'source') => {
  const aggregates = new Uint8Array(windows * WINDOW.size);
  const view = recordsOf(aggregates);
  for (let row = 0; row < windows; row += 1) {
    WINDOW.set.spanMs(view, row, 1_000);
    WINDOW.set.packets(view, row, 9);
  }
  const rule = { ...RULE, name: 'window', spanMs: 1_000, value: 'packets', about };
  const { state, fx } = engineOf([ANY_FLOW], [{ ...rule, side: windowSide(view, 0) }]);
  const head = { kind: 'batch', epoch: 1, seq: 1, end: false } as const;
  core.step(state, { ...head, ...batchOf(calls(flows, 0.01)), windows, aggregates }, fx, 0);
  const { reasons, scores } = fx.take().at(-1)!.message as EncodedVerdict;
  const findings = JSON.parse(Buffer.from(reasons).toString()) as Finding[];
  expect(findings).toHaveLength(FINDINGS_MAX);
  return { explained: findings.map(({ subject }) => subject), scores: floatsOf(scores) };
};

test('a rule that fills a verdict does not take the reasons of another', () => {
  expect(verdictOn(600, 1).explained).toContain(600);
  expect(verdictOn(1, 600).explained).toContain(0);
});

test('a rule that names no target never scores without saying so', () => {
  const { explained, scores } = verdictOn(9, 600, 'source');
  const windows = Array.from({ length: 600 }, (_, i) => 9 + i);
  expect(windows.filter((subject) => scoreAt(scores, subject, 'dos') >= 0.5)).toEqual(explained);
});

test('a flow rule whose limit no count can reach is loaded with a warning', () => {
  const logOf = (limit: number): string => JSON.stringify(engineOf([{ ...ANY_FLOW, limit }]).lines);
  expect(logOf(256)).not.toContain('never reach');
  expect(logOf(257)).toContain('never reach');
});

test.each([
  ['source', 'dos'],
  ['destination', 'ddos'],
] as const)('a ddos rule on a %s with twenty peers reports %s', (side, threat) => {
  const aggregates = new Uint8Array(WINDOW.size);
  const facts = { side: WINDOW_SIDES.indexOf(side), spanMs: 1_000, packets: 99, distinctPeers: 20 };
  for (const [name, value] of Object.entries(facts)) {
    WINDOW.set[name as keyof typeof facts](recordsOf(aggregates), 0, value);
  }
  const rule = { ...RULE, name: 'own', threat: 'ddos', side, spanMs: 1_000, value: 'packets' };
  const batch = { ...batchOf([]), windows: 1, aggregates };
  const { findings } = evaluate(engineOf([], [rule]).state.table!, newMemory(), batch);
  expect(findings.map((one) => one.threat)).toEqual([threat]);
});

test('a condition that can never hold is warned about, and the other rules are in force', () => {
  const window = { ...RULE, name: 'window', side: 'source', spanMs: 1_000, value: 'packets' };
  const linesOf = (atLeast: number): string[] => {
    const flows = [{ ...ANY_FLOW, where: [{ ...ANY_FLOW.where[0], atLeast, atMost: 5 }] }];
    const windows = [{ ...window, where: [{ statistic: 'packets', atLeast, atMost: 5 }] }];
    return engineOf(flows, windows).lines.filter((line) => line.includes('can never hold'));
  };
  expect(linesOf(6)).toHaveLength(2);
  expect(linesOf(5)).toEqual([]);
});

test('a rule for anomalies abstains below its limit, so it hides none of another kind', () => {
  const rule = { ...RULE, name: 'own', threat: 'anomaly', side: 'source', spanMs: 1_000 };
  const { table } = engineOf([], [{ ...rule, value: 'icmpPackets', limit: 10 }]).state;
  const scoreWith = (icmpPackets: number): number => {
    const aggregates = new Uint8Array(WINDOW.size);
    WINDOW.set.spanMs(recordsOf(aggregates), 0, 1_000);
    WINDOW.set.icmpPackets(recordsOf(aggregates), 0, icmpPackets);
    const batch = { ...batchOf([]), windows: 1, aggregates };
    return scoreAt(evaluate(table!, newMemory(), batch).scores, 0, 'anomaly');
  };
  expect([9, 10].map(scoreWith)).toEqual([Number.NaN, 0.5]);
});

test('a flow rule counts anew when its conditions change, and goes on when its limit does', () => {
  const countAfter = (change: object): number | undefined => {
    const { state, fx } = engineOf([ANY_FLOW]);
    evaluate(state.table!, state.memory, { ...batchOf(calls(9, 1)), ...NO_WINDOWS });
    const text = JSON.stringify({ ...SHIPPED, windows: [], flows: [{ ...ANY_FLOW, ...change }] });
    core.step(state, { kind: 'file', text, sha256: 'b' }, fx, 0);
    const next = { ...batchOf(calls(1, 1, { up: 9_000 }, 9)), ...NO_WINDOWS };
    return evaluate(state.table!, state.memory, next).findings[0]?.reasons[0]?.value;
  };
  expect(countAfter({ where: [{ statistic: 'totlen_fwd_pkts', atLeast: 5_000 }] })).toBe(1);
  expect(countAfter({ limit: 2 })).toBe(10);
});

test.each([
  ['255.255.255.255', ['arp_storm.arpMessages']],
  ['2001:db8::ffff:ffff:ffff', []],
])('packets to %s have the reasons %j', (address, reasons) => {
  const aggregates = new Uint8Array(WINDOW.size);
  const view = recordsOf(aggregates);
  WINDOW.set.side(view, 0, WINDOW_SIDES.indexOf('destination'));
  WINDOW.set.spanMs(view, 0, 1_000);
  WINDOW.set.packets(view, 0, 500);
  WINDOW.address.address(view, 0).set(parseIp(address)!);
  const { table } = engineOf([], SHIPPED.windows).state;
  const { findings } = evaluate(table!, newMemory(), { ...batchOf([]), windows: 1, aggregates });
  expect(findings.map((one) => one.reasons[0]?.feature)).toEqual(reasons);
});
