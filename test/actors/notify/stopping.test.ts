/** What a stop sends, and what it does not wait for. */
import { expect, test } from 'vitest';
import { detection, notifier } from './world.ts';

const from = (host: number, severity = 6) => detection(severity, { source: `203.0.113.${host}` });
const sourcesOf = ({ sent }: ReturnType<typeof notifier>) => sent.map(({ facts }) => facts.source);

test('an incident that still gathers is sent at the stop, and not again after it', () => {
  const node = notifier();
  node.commit(from(1));
  node.drain();
  expect([sourcesOf(node), node.world.hasStopped]).toEqual([['203.0.113.1'], true]);
  const next = notifier({}, node.disk, 1000);
  next.pass(60_000);
  expect(next.sent).toEqual([]);
});

test('what is on the bus at the stop is read first', () => {
  const node = notifier();
  node.world.unread = { anomalies: 1, commits: 2 };
  node.drain();
  expect(node.world.hasStopped).toBe(false);
  node.commit(from(1));
  expect([sourcesOf(node), node.world.hasStopped]).toEqual([['203.0.113.1'], true]);
});

test('a silent bus holds back nothing that is known', () => {
  const node = notifier();
  node.commit(from(1));
  node.world.unread = undefined;
  node.drain();
  node.wait(1000);
  expect([sourcesOf(node), node.world.hasStopped]).toEqual([['203.0.113.1'], true]);
});

test('the limit of the minute holds, and the summary of the rest is sent too', () => {
  const node = notifier({ perMinuteMax: 2 });
  for (const host of [1, 2, 3, 4, 5]) node.commit(from(host));
  node.drain();
  expect(node.sent.map(({ kind }) => kind)).toEqual(['incident', 'incident', 'left-out']);
  expect(node.sent[2]!.facts.total).toBe(3);
  const next = notifier({ perMinuteMax: 2 }, node.disk, 1000);
  next.pass(180_000);
  expect(next.sent).toEqual([]);
});

test('quiet hours and the pause between updates hold', () => {
  const quiet = notifier({ quiet: { from: '11:00', to: '13:00' } });
  quiet.commit(from(1));
  quiet.drain();
  expect([quiet.sent, quiet.world.hasStopped]).toEqual([[], true]);
  const node = notifier();
  const first = from(1);
  node.commit(first);
  node.pass(10_000);
  node.commit(detection(6, { source: '203.0.113.1', packets: 1e6, previous: first.id }));
  node.drain();
  expect([node.sent.length, node.world.hasStopped]).toEqual([1, true]);
});

test.for([
  ['fails', 0],
  ['hangs', 3000],
] as const)('a receiver that %s gets the message after the next start', ([fault, waitMs]) => {
  const node = notifier();
  if (fault === 'fails') node.away.add('webhook');
  else node.world.isUp = false;
  node.commit(from(1));
  node.drain();
  expect(node.world.hasStopped).toBe(waitMs === 0);
  node.wait(waitMs);
  expect(node.world.hasStopped).toBe(true);
  expect(sourcesOf(notifier({}, node.disk, 10_000))).toEqual(['203.0.113.1']);
});
