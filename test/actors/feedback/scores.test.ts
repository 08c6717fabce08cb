/** Thresholds apply to the engines' score, so feedback keeps it where the confidence is lower. */
import { expect, test } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { createCore } from '#actors/feedback/core.ts';
import type { Commands, Self } from '#actors/feedback/state.ts';
import { crypto } from '#native/crypto.ts';
import { ok } from '#proto/result.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { recorder } from '#runtime/recorder.ts';
import { payloadOf } from '#test/kit/chain/messages.ts';
import { anomalyWith, genesis } from './signed-messages.ts';
import { NOTHING_STORED } from './stores.ts';

const engines = [
  { engine: 'rules', score: 1, confidence: 1, weight: 0.6, reasons: [] },
  { engine: 'math', score: 0.9, confidence: 1, weight: 0.4, reasons: [] },
];
const thresholds = { confidence: 0.7, ceiling: 0.9 };

test.each([
  ['with a ceiling', payloadOf({ engines, thresholds }), 0.96],
  ['without one', payloadOf({ engines }), undefined],
  ['that names no engines', payloadOf({ thresholds }), undefined],
  ['of another implementation', { thresholds, engines: 'all' }, undefined],
])('the score of a payload %s', (_, payload, score) => {
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  const fx = recorder<Self, Commands>(true);
  core.step(state, { kind: 'opened', genesis, ...NOTHING_STORED }, fx, 0);
  const place = { partition: 0, offset: 0, timestampMs: 5, key: '', headers: {} };
  const records = encodeRecords([{ ...place, value: anomalyWith(payload) }]);
  const result = ok({ outcome: 'ok' as const, records, positions: [1] });
  core.step(state, { kind: 'fetched', topic: 'anomalies', result }, fx, 10);
  expect([...state.ledger.open.values()].map((one) => one.score)).toEqual([score]);
});
