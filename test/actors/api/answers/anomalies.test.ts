/** Pagination of anomalies, for a client that follows the `next` links. */
import { expect, onTestFinished, test } from 'vitest';
import { RESOURCES } from '#actors/api/requests/decode.ts';
import type { AnomalyList } from '#actors/api/views.ts';
import { openListing, type Selection } from '#actors/feedback/listing.ts';
import { MIGRATIONS } from '#actors/feedback/store.ts';
import { openStore } from '#native/store.ts';
import { anomalyOf, hostOf, json } from '../core-host.ts';

const { decode } = RESOURCES.find(({ path }) => path === '/anomalies')!;

/** The API over feedback's table. `times` are those of the detections, newest first, and an id is an index in them. */
const nodeWith = (times: readonly number[]) => {
  const store = openStore(':memory:', { migrations: MIGRATIONS });
  onTestFinished(() => store.close());
  const upsert = store.statement<[string, string, number, string]>(
    'INSERT INTO anomalies VALUES (?, ?, 5, ?, 0, ?) ON CONFLICT DO UPDATE SET state = excluded.state',
  );
  const put = (k: number, state = 'PUBLISHED', detectedAtMs = times[k]!): void => {
    const id = String(k);
    upsert.run(id, state, detectedAtMs, JSON.stringify(anomalyOf(id, { detectedAtMs })));
  };
  for (const k of [...times.keys()].reverse()) put(k);
  const listing = openListing(store);
  const host = hostOf({
    'feedback.list': ({ state, ...page }) => {
      const selection = { ...page, states: state === '' ? [] : [state] };
      const { found, total } = listing.newest(selection as unknown as Selection);
      return { anomalies: json(found.map(({ body }) => JSON.parse(body))), total };
    },
  });
  /** `between` runs after each page. */
  const pages = (query: string, between = (_: AnomalyList): void => {}): readonly AnomalyList[] => {
    const all: AnomalyList[] = [];
    for (let next: string | null = `/?${query}`; next !== null; ) {
      const request = decode({}, Object.fromEntries(new URL(next, 'http://x').searchParams));
      if (!request.ok) throw new Error(request.error.detail);
      const page = host.view<AnomalyList>(request.value);
      all.push(page);
      between(page);
      next = page.next;
    }
    return all;
  };
  return { put, pages };
};

const idsIn = (pages: readonly AnomalyList[]): readonly number[] =>
  pages.flatMap(({ anomalies }) => anomalies.map(({ id }) => Number(id)));

const TIMES = [9, 8, 8, 8, 8, 8, 7, 7, 3, 2, 2];

test.for([1, 2, 3, 4, 20])(
  'pages of %i show detections of the same millisecond once each',
  (limit) => {
    const pages = nodeWith(TIMES).pages(`limit=${limit}`);
    expect(idsIn(pages)).toEqual([...TIMES.keys()]);
    expect(pages.map(({ total }) => total)).toEqual(pages.map((_, k) => TIMES.length - k * limit));
  },
);

test('a millisecond with more detections than two pages hold is shown in full', () => {
  const times = [...Array<number>(1001).fill(8), 7];
  expect(idsIn(nodeWith(times).pages('limit=400'))).toEqual([...times.keys()]);
});

test('no detection is passed over when those that were shown leave the state', () => {
  const { put, pages } = nodeWith(TIMES);
  const commit = (page: AnomalyList): void => {
    for (const k of idsIn([page])) put(k, 'COMMITTED');
  };
  expect(idsIn(pages('state=published&limit=2', commit))).toEqual([...TIMES.keys()]);
});

test('no detection is shown twice when another of its millisecond arrives', () => {
  const { put, pages } = nodeWith(TIMES);
  const arrive = (): void => put(TIMES.length, 'PUBLISHED', 8);
  expect(idsIn(pages('limit=2', arrive))).toEqual([...TIMES.keys()]);
});

test('a link with skip, as earlier releases wrote it, leads to the remaining pages', () => {
  const pages = nodeWith(TIMES).pages('limit=4&before=9&skip=3');
  expect(idsIn(pages)).toEqual([...TIMES.keys()].slice(4));
  expect(pages.map(({ total }) => total)).toEqual([7, 3]);
});
