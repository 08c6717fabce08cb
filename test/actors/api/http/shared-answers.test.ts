/** Clients that send the same request share the work of one response. */
import { afterEach, expect, test } from 'vitest';
import { problem } from '#actors/api/http/problem.ts';
import type { View } from '#actors/api/views.ts';
import { type Given, type HttpHost, openHttp } from '../http-host.ts';

const viewOf = (view: object) => ({ kind: 'view', view: view as View }) as const;

const opened: HttpHost[] = [];
const host = async (given: Given = {}): Promise<HttpHost> => {
  const one = await openHttp({ settings: { requestsMax: 1000 }, ...given });
  opened.push(one);
  return one;
};
afterEach(async () => {
  for (const one of opened.splice(0)) await one.close();
});

const many = (one: HttpHost, count: number, route = '/blocks') =>
  Promise.all(Array.from({ length: count }, () => one.get(route)));

test('of hundreds who ask the same at once a few are answered one by one, and the others with them', async () => {
  let height = 0;
  const one = await host({ respond: () => viewOf({ blocks: [], head: ++height, next: null }) });
  const answers = await many(one, 200);
  expect(answers.map(({ status }) => status)).toEqual(Array(200).fill(200));
  expect(one.requests.length).toBe(21);
  const heads = await Promise.all(
    answers.map(async (response) => ((await response.json()) as { readonly head: number }).head),
  );
  expect(heads.every((head) => head > 0 && head <= height)).toBe(true);
  expect(answers.at(-1)!.headers.get('content-type')).toContain('application/json');
  expect(answers.at(-1)!.headers.get('x-request-id')).not.toBe(
    answers[0]!.headers.get('x-request-id'),
  );
});

test('whoever asks next to a crowd sees what was changed, and a refusal is nobody else’s answer', async () => {
  let known = true;
  const one = await host({ respond: () => (known ? viewOf({ head: 1 }) : undefined) });
  await many(one, 60);
  const before = one.requests.length;
  await one.get('/logout', { method: 'POST' });
  await one.get('/blocks');
  expect(one.requests.length).toBe(before + 1);
  known = false;
  const waiting = many(one, 30, '/blocks/7');
  await one.arrived(before + 2);
  one.answer(one.requests.at(-1)!.id, { kind: 'problem', problem: problem('not-found', 'none') });
  await one.arrived(before + 31);
  for (const { id } of one.requests.slice(before + 2)) one.answer(id, viewOf({ head: 7 }));
  const statuses = (await waiting).map(({ status }) => status);
  expect(statuses.filter((status) => status === 404)).toHaveLength(1);
});

test('a client that has the answer already is told so', async () => {
  let head = 1;
  const one = await host({ respond: () => viewOf({ head }) });
  const tag = (await one.get('/blocks')).headers.get('etag')!;
  const again = (shown: string) => one.get('/blocks', { headers: { 'if-none-match': shown } });
  const same = await again(`"other", ${tag}`);
  expect([same.status, await same.text()]).toEqual([304, '']);
  // The comparison is weak, so the prefix W/ does not count (RFC 9110, section 13.1.2).
  expect([(await again(tag.slice(2))).status, (await again('*')).status]).toEqual([304, 304]);
  head = 2;
  const changed = await again(tag);
  expect([changed.status, await changed.json()]).toEqual([200, { head: 2 }]);
});

test('HEAD tells the ETag that GET would, and whether the answer has changed', async () => {
  const one = await host({ respond: () => viewOf({ head: 1 }) });
  const tag = (await one.get('/blocks')).headers.get('etag')!;
  expect((await one.get('/blocks', { method: 'HEAD' })).headers.get('etag')).toBe(tag);
  const same = await one.get('/blocks', { method: 'HEAD', headers: { 'if-none-match': tag } });
  expect(same.status).toBe(304);
});
