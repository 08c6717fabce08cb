/** When tables are full, eviction must neither cause false alarms nor hide an attacker. */
import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { type Commands, core, type Self } from '#actors/math/core.ts';
import { judgeHabits, newHabits } from '#actors/math/habits/habits.ts';
import type { Finding } from '#actors/math/judge.ts';
import { CLUE } from '#proto/clues.ts';
import { FINDINGS_MAX } from '#proto/verdict.ts';
import { recorder } from '#runtime/recorder.ts';
import { batchOf, calls, type Flow, MASTER } from './contacts.ts';

const few = config.parse({ habitHostsMax: 16, habitPairsMax: 64 });

const foundIn = (...flows: readonly Flow[]): readonly string[] => {
  const batch = batchOf(flows.toSorted((a, b) => a.atS - b.atS));
  const found = judgeHabits(few, newHabits(few), batch);
  return [...new Set(found.map(({ reasons }) => reasons[0].feature))];
};

/** Another host visits `servers` servers, `times` times each. */
const crowd = (atS: number, servers: number, times = 1): Flow[] =>
  Array.from({ length: servers }, (_, i) =>
    calls(times, 2, { from: '10.0.0.99', to: `198.18.${atS % 251}.${i}` }, atS + 3 * i),
  ).flat();

const NEW = ['habit.calls'];
const FIRST_SEEN: Flow = { atS: 0, to: '198.51.100.1' };

test('a program is not new because its calls were evicted while its host was asleep', () => {
  const morning = calls(20, 300, {}, 9_000);
  expect(foundIn(...calls(10, 300), ...crowd(4_000, 40, 2), ...morning)).toEqual([]);
  expect(foundIn(FIRST_SEEN, ...crowd(4_000, 40, 2), ...morning)).toEqual(NEW);
});

test('a program is not new because each of its calls was evicted before the next one', () => {
  const busy = Array.from({ length: 14 }, (_, i) => crowd(100 + 300 * i, 40)).flat();
  expect(foundIn(...calls(40, 300), ...busy)).toEqual([]);
  expect(foundIn(FIRST_SEEN, ...busy, ...calls(20, 300, {}, 6_000))).toEqual(NEW);
});

test('a flood of random names does not make a popular server rare', () => {
  const polls = [21, 22, 23].flatMap((n) => calls(30, 60, { from: `10.0.0.${n}` }, n));
  const names = Array.from({ length: 70 }, (_, i) => ({
    ...{ atS: 1_530 + i / 10, from: '10.0.0.99', to: '10.0.0.53', port: 53 },
    lostDomain: 1 + 1_000 * i,
  }));
  expect(foundIn(...polls, ...names)).toEqual(['habit.lostDomains']);
});

test('a host that has always administered more hosts than are remembered does not start to do so', () => {
  const round = (atS: number): Flow[] =>
    Array.from({ length: 80 }, (_, i) => ({ atS: atS + i / 10, to: `10.0.1.${i}`, port: 22 }));
  const suspicious = calls(14, 60, {}, 100);
  expect(foundIn(...round(0), ...suspicious, ...round(1_000))).toEqual([]);
  // The suspicion dates from the first of these calls.
  const intruder = [...round(110), ...suspicious, ...round(1_000)];
  expect(foundIn(...intruder)).toEqual(['habit.administered']);
});

test('a host that fills a verdict with its findings does not hide the only one of another', () => {
  const noise = Array.from({ length: FINDINGS_MAX + 100 }, (_, i) => ({
    ...{ atS: i / 100, from: '10.0.0.99', to: '10.0.0.53', port: 53 },
    lostDomain: 1 + 1_000 * i,
  }));
  const flows = [...noise, { atS: 9, to: MASTER, clues: CLUE.pushed }];
  const fx = recorder<Self, Commands>();
  const head = { kind: 'batch', epoch: 1, seq: 1, windows: 0, end: false } as const;
  core.step(core.init(few), { ...head, ...batchOf(flows), aggregates: new Uint8Array(0) }, fx, 0);
  const { reasons } = fx.take().at(-1)!.message as { readonly reasons: Uint8Array };
  const findings = JSON.parse(Buffer.from(reasons).toString()) as Finding[];
  expect(findings).toHaveLength(FINDINGS_MAX);
  expect(findings.map(({ subject }) => subject)).toContain(noise.length);
});

test('browsing does not hide generated domains, and a crawler is not accused for its dead links', () => {
  const lookups = (existing: number, lost: number): Flow[] =>
    Array.from({ length: existing + lost }, (_, i) => {
      // The prime keeps the numbers from spelling the same domain.
      const domain = 1 + 100_003 * i;
      const asked = i < existing ? { name: { domain, bytes: 3 } } : { lostDomain: domain };
      return { atS: i / 2, to: '10.0.0.53', port: 53, ...asked };
    });
  expect(foundIn(...lookups(150, 310))).toEqual(['habit.lostDomains']);
  expect(foundIn(...lookups(150, 290))).toEqual([]);
  expect(foundIn(...lookups(1_000, 600))).toEqual([]);
});

test('a mail server is not accused for the made-up senders of spam', () => {
  const ask = (atS: number, asked: Partial<Flow>): Flow => ({
    atS,
    to: '10.0.0.53',
    port: 53,
    ...asked,
  });
  // Its 100 correspondents write again and again, while each spam has a new domain.
  const lookups = Array.from({ length: 600 }, (_, i) => [
    ask(5 * i, { name: { domain: 1 + 100_003 * (i % 100), bytes: 3 } }),
    ...(i % 2 === 0 ? [ask(5 * i + 1, { lostDomain: 1 + 100_003 * (100 + i) })] : []),
  ]).flat();
  const delivery: Flow = { atS: 2, from: '198.51.100.9', to: '10.0.0.20', port: 25 };
  expect(foundIn(...lookups)).toEqual(['habit.lostDomains']);
  expect(foundIn(delivery, ...lookups)).toEqual([]);
  expect(foundIn(delivery, ...lookups.filter(({ name }) => !name))).toEqual(['habit.lostDomains']);
});

test('with a few hosts too many that take turns, the beacons of most are still found', () => {
  const settings = config.parse({ habitHostsMax: 32 });
  const flows = Array.from({ length: 34 }, (_, k) => {
    const from = `10.0.0.${k + 1}`;
    const browsing = calls(50, 300, { from, to: FIRST_SEEN.to, down: 90_000 }, k);
    return [...browsing, ...calls(25, 300, { from, to: `203.${k}.113.9` }, 7_200.5 + k)];
  })
    .flat()
    .toSorted((a, b) => a.atS - b.atS);
  const found = judgeHabits(settings, newHabits(settings), batchOf(flows));
  expect(new Set(found.map(({ subject }) => flows[subject]!.from)).size).toBeGreaterThan(27);
});
