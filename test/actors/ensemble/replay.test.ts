/** Decisions calculated again from the evidence that their detector has signed. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import fc from 'fast-check';
import { beforeAll, expect, test } from 'vitest';
import { type JudgeAgain, replay } from '#actors/ensemble/replay/replay.ts';
import { judgeAgain } from '#actors/rules/judge-again-task.ts';
import { config } from '#actors/telemetry/config.ts';
import { generator } from '#actors/telemetry/synthetic/generator.ts';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { canonicalJsonBytes, type JsonObject } from '#proto/json.ts';
import { err } from '#proto/result.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { openChain, type Told } from '../../../bench/detection/chain.ts';

const TABLE = `${ROOT}/config/rules.yaml`;
const byRules =
  (file = TABLE): JudgeAgain =>
  (sha256, window, threat) =>
    judgeAgain(file, sha256, window, threat);
/** Memoises `judge`, so that the rules are not parsed again for the same window. */
const remembering = (judge: JudgeAgain): JudgeAgain => {
  const known = new Map<string, ReturnType<JudgeAgain>>();
  return (...asked) => {
    const key = JSON.stringify(asked);
    const judged = known.get(key) ?? judge(...asked);
    known.set(key, judged);
    return judged;
  };
};
const evidenceOf = ({ evidence }: Told): JsonObject => JSON.parse(Buffer.from(evidence).toString());

/** The detections from a minute of synthetic traffic with attacks. */
let told: readonly Told[];
beforeAll(async () => {
  const chain = await openChain({ rules: readFileSync(TABLE, 'utf8'), ml: false });
  const fromUs = 1_700_000_000e6;
  const { source } = config.parse({ source: { kind: 'synthetic', seed: 4, attackPauseS: 5 } });
  const traffic = generator(source as never, fromUs);
  for (let seq = 1; seq <= 240; seq += 1) {
    const { count, bytes } = traffic.take(fromUs + seq * 250_000, 1_000);
    const head = { epoch: 1, seq, capture: 'synthetic', flush: seq === 240, end: seq === 240 };
    await chain.push({ kind: 'packets', ...head, count, packets: bytes }, 0);
  }
  await chain.close();
  told = chain.told;
});

test('each comes out as the same bytes, with the rules asked once more', () => {
  expect(told.length).toBeGreaterThan(3);
  let judged = 0;
  for (const one of told) {
    const replayed = replay(one.payload, evidenceOf(one), byRules());
    expect(replayed).toMatchObject({ ok: true, value: { same: true, differences: [] } });
    if (replayed.ok) {
      expect(replayed.value.bytes).toBe(one.evidence.length);
      judged += replayed.value.judged.length;
    }
  }
  expect(judged).toBeGreaterThan(2);
});

test('evidence records the engines that a drop rests on; that of earlier versions comes out the same without them', () => {
  expect(told.some(({ payload }) => !payload.spoofable)).toBe(true);
  for (const one of told) {
    const { accusers, ends: _, ...earlier } = evidenceOf(one);
    const needed = one.payload.spoofable ? 1 : 2;
    expect((accusers as string[]).length).toBeGreaterThanOrEqual(needed);
    const signed = { evidence_hash: hex(crypto.sha256(canonicalJsonBytes(earlier))) };
    expect(replay(signed, earlier, () => err('not asked'))).toMatchObject({
      value: { same: true },
    });
  }
});

/** Returns a detection whose evidence has the whole window, so that the rules can be run again. */
const whole = (): Told =>
  told.find((one) => {
    const replayed = replay(one.payload, evidenceOf(one), byRules());
    return replayed.ok && replayed.value.judged.includes('rules');
  })!;

test('what does not fit is named', () => {
  const one = whole();
  const evidence = evidenceOf(one);
  const surer = replay(one.payload, { ...evidence, confidence: 0.5 }, byRules());
  // Replay recomputes the confidence, so an altered value is listed as a difference but does not change the decision.
  expect(surer).toMatchObject({
    value: { same: true, differences: [{ at: 'confidence', recorded: 0.5 }] },
  });
  const subject = evidence.subject as JsonObject;
  const calm = Object.fromEntries(
    Object.entries(subject).map(([name, it]) => [
      name,
      typeof it === 'number' && !name.endsWith('Ms') ? 0 : it,
    ]),
  );
  const replayed = replay(one.payload, { ...evidence, subject: calm }, byRules());
  expect(replayed).toMatchObject({ value: { same: false } });
  const places = replayed.ok ? replayed.value.differences.map(({ at }) => at) : [];
  expect(places).toContain('engines.rules');
});

test('with another table of rules their answers stand as they were given, and it says so', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'rules-'));
  const file = path.join(folder, 'rules.yaml');
  writeFileSync(file, `${readFileSync(TABLE, 'utf8')}\n# changed\n`);
  const one = whole();
  const replayed = replay(one.payload, evidenceOf(one), byRules(file));
  rmSync(folder, { recursive: true });
  expect(replayed).toMatchObject({ value: { same: true, judged: [] } });
  const why = replayed.ok ? replayed.value.taken.find(({ engine }) => engine === 'rules')?.why : '';
  expect(why).toContain('the rule file was different at that time');
});

test.each([
  ['window', 'recalled', [], 'they gave no reasons for this window'],
  ['flow', 'recalled', [{ feature: 'x.y', value: 9, limit: 3 }], 'earlier flows or windows'],
  ['flow', 'f'.repeat(64), [{ feature: 'x.flows', value: 9, limit: 3 }], 'they counted flows'],
])('it says why the rules are not asked again about a %s (%#)', (kind, rules, reasons, why) => {
  const one = whole();
  const engines = [{ engine: 'rules', score: 0.6, confidence: 1, reasons }];
  const evidence = { ...evidenceOf(one), subject: { kind }, models: { rules }, engines };
  expect(replay(one.payload, evidence, byRules())).toMatchObject({
    value: { taken: [{ engine: 'rules', why: expect.stringContaining(why) }] },
  });
});

test('evidence of an earlier version says what it lacks, and any other JSON is answered', () => {
  const one = whole();
  const { settings: _, ...old } = evidenceOf(one);
  expect(replay(one.payload, old, byRules())).toEqual(
    err('its evidence does not have settings: an earlier version or another program made it'),
  );
  const { packets: __, ...subject } = evidenceOf(one).subject as JsonObject;
  const less = replay(one.payload, { ...evidenceOf(one), subject }, byRules());
  expect(less.ok && less.value.taken.map(({ why }) => why).join()).toContain('recorded less');
  const { presumedLogins: ___, ...enough } = evidenceOf(one).subject as JsonObject;
  const again = replay(one.payload, { ...evidenceOf(one), subject: enough }, byRules());
  expect(again).toMatchObject({ value: { judged: ['rules'] } });
  const evidence = evidenceOf(one);
  const names = Object.keys(evidence);
  const judge = remembering(byRules());
  fc.assert(
    fc.property(fc.constantFrom(...names), fc.jsonValue(), (name, value) => {
      fc.pre(JSON.stringify(value) !== JSON.stringify(evidence[name]));
      const changed = { ...evidence, [name]: value } as JsonObject;
      const replayed = replay(one.payload, changed, judge);
      if (replayed.ok && replayed.value.same) {
        expect(['confidence', 'threshold', 'unreached', 'engines']).toContain(name);
      }
    }),
    { seed: 13, numRuns: 300 },
  );
});
