/** What people are told in spite of lies, floods, restarts and clocks that are set. */
import { expect, test } from 'vitest';
import { decodeAnomaly, encodeAnomaly } from '#proto/wire/anomaly.ts';
import { admittedBy, answerOf, detection, notifier } from './world.ts';

const MINUTE_MS = 60_000;

test('a copy of a detection with another severity and type outside its signature changes no message', () => {
  const { hear, commit, pass, sent } = notifier();
  const scan = detection(9);
  const read = decodeAnomaly(scan.value);
  if (!read.ok) throw new Error(read.error.detail);
  hear('anomalies', encodeAnomaly({ ...read.value, severity: 1, type: 'dos' }));
  commit(scan);
  pass(MINUTE_MS);
  expect(sent).toMatchObject([{ severity: 9, facts: { type: 'port scan' } }]);
});

test('a matter that changes all the time is told again after the pause all the same', () => {
  const { hear, pass, sent } = notifier({ repeatMs: MINUTE_MS });
  for (let k = 0; k < 40; k++) {
    hear('policyAcks', answerOf('edge-1', `p${k}`, 'missing-program', 'no nft'));
    pass(4000);
  }
  expect(sent.map(({ change }) => change)).toEqual(['new', 'changed', 'changed']);
});

test('a detection that was never committed, though later ones were, raises no alarm after a restart', () => {
  const before = notifier();
  const lost = detection(6);
  before.hear('anomalies', lost.value);
  before.hear('evidenceRequests', admittedBy(0, lost.id));
  before.pass(1000);
  before.commit(detection(6, { source: '203.0.113.10' }));
  before.pass(5 * MINUTE_MS);
  const after = notifier({}, before.disk);
  after.pass(5 * MINUTE_MS);
  expect([...before.sent, ...after.sent].map(({ kind }) => kind)).toEqual(['incident']);
});
