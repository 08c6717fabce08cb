/** How the API passes on a user's verdict on an anomaly. */
import { expect, test } from 'vitest';
import type { Answer } from '#actors/api/core.ts';
import { OPERATIONS } from '#actors/api/requests/operations.ts';
import type { Request } from '#actors/api/requests/request.ts';
import { openAccounts } from '../accounts/host.ts';
import { anomalyOf, hostOf, json } from '../core-host.ts';

const said = { word: 'wrong', by: 'anna', reason: 'a printer' } as const;
const request = { kind: 'judge', id: 'a1', ...said } as const;

test('a word is answered with the anomaly that bears it, once feedback has it on the disk', () => {
  const anomaly = json(anomalyOf('a1', { judgement: { ...said, atMs: 5 } }));
  const host = hostOf({
    'feedback.judge': () => ({ found: true }),
    'feedback.one': () => ({ found: true, anomaly }),
  });
  expect(host.view(request)).toMatchObject({ id: 'a1', judgement: { word: 'wrong', atMs: 5 } });
  expect(host.asked().map(({ message }) => message)).toEqual([
    { kind: 'judge', id: 'a1', ...said },
    { kind: 'one', id: 'a1' },
  ]);
});

test('who judges what is not known, or where nobody keeps it, is told so', () => {
  const unknown = hostOf({ 'feedback.judge': () => ({ found: false }) });
  expect(unknown.problem(request)).toMatchObject({ status: 404 });
  expect(hostOf({}).problem(request)).toMatchObject({ status: 503 });
});

test('only an operator judges, under their own name, and the audit log has the word', async () => {
  const requests: Request[] = [];
  const respond = (one: Request): Answer => {
    requests.push(one);
    return { kind: 'view', view: anomalyOf('a1') as never };
  };
  const host = await openAccounts({ respond });
  const judge = async (role: 'viewer' | 'operator', word: string, body: object) => {
    const cookie = await host.as(role);
    const route = `/anomalies/a1/judge/${word}`;
    const { status } = await host.send(route, { method: 'POST', cookie, body });
    return status;
  };
  expect(await judge('viewer', 'wrong', {})).toBe(403);
  expect(await judge('operator', 'maybe', {})).toBe(400);
  expect(await judge('operator', 'wrong', { reason: 'x'.repeat(257) })).toBe(400);
  expect(requests).toEqual([]);
  expect(await judge('operator', 'wrong', { reason: 'a printer' })).toBe(200);
  expect(requests).toEqual([{ ...request, by: 'operator' }]);
  expect(host.calls.at(-1)).toMatchObject({
    ...{ path: '/api/v1/anomalies/a1/judge/wrong', outcome: 'done', reason: 'a printer' },
  });
  await host.close();
});

test('the answer to expected has the command that allows it, and no other answer has', async () => {
  const view = anomalyOf('a1', { type: 'malware_c2', dstIp: '203.0.113.9' }) as never;
  const host = await openAccounts({ respond: () => ({ kind: 'view', view }) });
  const cookie = await host.as('operator');
  const allowAfter = async (word: string) => {
    const sent = await host.send(`/anomalies/a1/judge/${word}`, {
      method: 'POST',
      cookie,
      body: {},
    });
    return OPERATIONS['POST /anomalies/:id/judge/:word'].answer.parse(await sent.json()).allow;
  };
  expect(await allowAfter('expected')).toBe(
    'node runtime decisions allow <topology> --for 7d 203.0.113.9',
  );
  expect(await allowAfter('right')).toBeUndefined();
  await host.close();
});
