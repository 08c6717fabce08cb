import { expect, test } from 'vitest';
import { config } from '#actors/ensemble/config.ts';
import type { Self } from '#actors/ensemble/core.ts';
import { feedback } from '#actors/feedback/protocol.ts';
import { utf8 } from '#proto/bytes.ts';
import type { Recorded } from '#runtime/recorder.ts';
import { A, alarm, host, NONE, payloadOf, told, windowOf } from './core-host.ts';

const WAITS = { thresholdsWaitMs: 30_000 };
const RECORDING = { isRecorded: true };

const learned = (port_scan: number): Self => {
  const inForce = utf8(JSON.stringify({ ...config.parse({}).thresholds, port_scan }));
  return { kind: 'learned', result: { ok: true, value: { inForce } } };
};

const ofKind = (effects: readonly Recorded[], kind: string) =>
  effects.filter(({ effect }) => effect === kind);

/** A recording of one scan that scores 0.95, with all verdicts in. */
const scanned = () => {
  const h = host(WAITS, RECORDING, true);
  const effects = [
    ...h.batch(1, windowOf(A), true),
    ...h.abstains('math', 1),
    ...h.abstains('ml', 1),
    ...h.says('rules', 1, 0.95),
  ];
  expect([...told(effects, 'signer'), ...told(effects, 'telemetry')]).toEqual([]);
  return { h, effects };
};

test('it asks for the thresholds as soon as somebody learns them, and every minute', () => {
  const h = host();
  const asked = (message: Self) => ofKind(h.step(message), 'ask');
  expect(asked({ kind: 'teachers', listing: [] })).toEqual([]);
  expect(asked({ kind: 'teachers', listing: [feedback] })).toHaveLength(1);
  expect(asked({ kind: 'learn' })).toHaveLength(1);
});

test('a recording that is scored before feedback is up is judged by the learned thresholds', () => {
  const [detection] = told(scanned().h.step(learned(0.92)), 'signer');
  expect(payloadOf(detection!).thresholds).toEqual({ confidence: 0.92 });
  expect(told(scanned().h.step(learned(0.98)), 'signer')).toEqual([{ kind: 'ended', epoch: 1 }]);
});

test('the wait has one time limit, after which the configured thresholds apply with a warning', () => {
  const { h, effects } = scanned();
  const timers = ofKind([...effects, ...h.batch(2, NONE)], 'after');
  expect(timers.filter(({ key }) => key === 'wait')).toMatchObject([{ delayMs: 30_000 }]);
  const after = h.step({ kind: 'waitOver' });
  expect(told(after, 'signer')).toMatchObject([{ kind: 'detection' }]);
  expect(ofKind(after, 'log')).toMatchObject([{ level: 'warn' }]);
});

test('the time limit causes no warning once the thresholds have come', () => {
  const { h } = scanned();
  h.step(learned(0.7));
  expect(ofKind(h.step({ kind: 'waitOver' }), 'log')).toEqual([]);
});

test('a failed request is soon repeated while a recording waits', () => {
  const after = scanned().h.step({ kind: 'learned', result: { ok: false, error: 'timeout' } });
  expect(after.filter(({ key }) => key === 'learn')).toMatchObject([{ delayMs: 1_000 }]);
  expect(told(after, 'signer')).toEqual([]);
});

test('live traffic does not wait', () => {
  expect(told(alarm(host(WAITS), 1), 'signer')).toMatchObject([{ kind: 'detection' }]);
});
