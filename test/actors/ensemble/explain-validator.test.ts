/** A validator of a cluster answers for an anomaly's whole id from its chain, but has no list of anomalies. */
import { expect, test } from 'vitest';
import { type Get, gather } from '#actors/ensemble/explain/asking.ts';
import { AT_MS, anomalyOf, ID, POLICY, policyOf } from './explained-incidents.ts';

const validator =
  (policies: readonly object[]): Get =>
  async (path) => {
    const name = path.split('?')[0]!;
    if (name === '/anomalies') return { status: 503, body: { detail: 'no feedback' } };
    const body = {
      '/policies': { policies, next: null },
      [`/policies/${POLICY}`]: policies[0],
      [`/anomalies/${ID}`]: anomalyOf('dos'),
    }[name];
    return { status: body === undefined ? 404 : 200, body };
  };

test('the short id of a detection is found through its policy', async () => {
  const known = await gather(validator([policyOf()]), ID.slice(0, 8), AT_MS);
  expect(known).toMatchObject({ value: { id: ID, kind: 'anomaly', policy: { id: POLICY } } });
});

test('for a detection without a policy it asks for the whole id, and then finds it', async () => {
  expect(await gather(validator([]), ID.slice(0, 8), AT_MS)).toMatchObject({
    error: expect.stringContaining('give the whole id'),
  });
  expect(await gather(validator([]), ID, AT_MS)).toMatchObject({ value: { id: ID } });
});
