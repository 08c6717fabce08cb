/** Pages of anomalies, as a client sees them that follows `next`. */
import { expect, test } from 'vitest';
import { RESOURCES } from '#actors/api/requests/decode.ts';
import type { AnomalyList } from '#actors/api/views.ts';
import { anomalyOf, hostOf, json } from '../core-host.ts';

const FEEDBACK_LIST_MAX = 1000;
const { decode } = RESOURCES.find(({ path }) => path === '/anomalies')!;

/** `times`: of the detections, newest first. */
const pagesOf = (times: readonly number[], limit: number): readonly AnomalyList[] => {
  const all = times.map((detectedAtMs, k) => anomalyOf(String(k), { detectedAtMs }));
  const host = hostOf({
    'feedback.list': ({ before, limit: most }) => {
      const older = all.filter(({ detectedAtMs }) => before === 0 || detectedAtMs < Number(before));
      const page = older.slice(0, Math.min(Number(most), FEEDBACK_LIST_MAX));
      return { anomalies: json(page), total: older.length };
    },
  });
  const pages: AnomalyList[] = [];
  for (let next: string | null = `/?limit=${limit}`; next !== null; ) {
    const request = decode({}, Object.fromEntries(new URL(next, 'http://localhost').searchParams));
    if (!request.ok) throw new Error(request.error.detail);
    const page = host.view<AnomalyList>(request.value);
    pages.push(page);
    next = page.next;
  }
  return pages;
};

const idsIn = (pages: readonly AnomalyList[]): readonly number[] =>
  pages.flatMap(({ anomalies }) => anomalies.map(({ id }) => Number(id)));

test.for([1, 2, 3, 4, 20])(
  'pages of %i show detections of the same millisecond once each',
  (limit) => {
    const times = [9, 8, 8, 8, 8, 8, 7, 7, 3, 2, 2];
    const pages = pagesOf(times, limit);
    expect(idsIn(pages)).toEqual([...times.keys()]);
    expect(pages.map(({ total }) => total)).toEqual(pages.map((_, k) => times.length - k * limit));
  },
);

test('paging goes on past a millisecond with more detections than feedback lists at once', () => {
  const times = [...Array<number>(FEEDBACK_LIST_MAX + 1).fill(8), 7];
  expect(idsIn(pagesOf(times, 400)).at(-1)).toBe(times.length - 1);
});
