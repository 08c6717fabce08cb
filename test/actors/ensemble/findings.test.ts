import { expect, test } from 'vitest';
import { findingAt, findingsIn } from '#actors/ensemble/findings.ts';
import { utf8 } from '#proto/bytes.ts';
import { FEATURE_COUNT } from '#proto/flow-batch.ts';
import { newScores, setScore } from '#proto/threats.ts';

const reasons = [{ feature: 'a.b', value: 2, limit: 1 }];

test('each finding is read by its subject and threat, whatever its reasons say', () => {
  const misleading = [{ feature: '{"subject":3,"threat":"dos"}', value: 1, limit: 1 }];
  const list = [
    { subject: 12, threat: 'ddos', reasons },
    { subject: 3, threat: 'dos', reasons: misleading, severity: 4 },
    { subject: 12, threat: 'port_scan', reasons, about: 'source' },
    { subject: 1, threat: 'ddos', reasons, unreached: reasons[0] },
  ];
  const findings = findingsIn(utf8(JSON.stringify(list)));
  expect(findings.hasOneEnded).toBe(true);
  expect(findingAt(findings, 12, 'ddos')).toMatchObject({ reasons, severity: 0 });
  expect(findingAt(findings, 12, 'port_scan')).toMatchObject({ reasons, about: 'source' });
  expect(findingAt(findings, 3, 'dos')).toMatchObject({ reasons: misleading, severity: 4 });
  expect(findingAt(findings, 1, 'ddos')).toMatchObject({ unreached: reasons[0] });
  expect(findingAt(findings, 1, 'dos')).toBeUndefined();
  expect(findingAt(findings, 2, 'ddos')).toBeUndefined();
});

test('a garbled finding says nothing, and leaves the others alone', () => {
  const good = JSON.stringify({ subject: 2, threat: 'dos', reasons });
  const findings = findingsIn(utf8(`[{"subject":1,"threat":"dos","reasons":[},${good}]`));
  expect(findingAt(findings, 1, 'dos')).toBeUndefined();
  expect(findingAt(findings, 2, 'dos')).toMatchObject({ reasons });
  expect(findingAt(findingsIn(Uint8Array.of(0xff)), 1, 'dos')).toBeUndefined();
});

test('what a model measures flows by is no finding where it is garbled', () => {
  const scores = newScores(1);
  setScore(scores, 0, 'ddos', 1);
  const vectors = new Float32Array(FEATURE_COUNT);
  const said = { version: 'x', threshold: 0.5, masked: [], median: [1], scale: [1] };
  for (const text of ['', 'null', '{', JSON.stringify(said)]) {
    const findings = findingsIn(utf8('[]'), { measure: utf8(text), vectors, scores });
    expect(findingAt(findings, 0, 'ddos'), text).toBeUndefined();
  }
});
