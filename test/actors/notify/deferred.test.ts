/** A mail server that takes a mail for some of its recipients, and tells the others to come back later. */
import { expect, test } from 'vitest';
import { detection, notifier } from './world.ts';

const MINUTE_MS = 60_000;
const email = { host: 'smtp.example', from: 'mesh@example.org', to: ['a@x.org', 'b@x.org'] };
const SETTINGS = { webhook: undefined, email };
const deferred = ['b@x.org'];

const greylisted = () => {
  const node = notifier(SETTINGS);
  node.world.isUp = false;
  node.commit(detection(6));
  node.pass(10_000);
  node.arrive({ outcome: 'partial', deferred });
  return node;
};

test('a deferred recipient alone gets the mail five minutes later, also after a restart', () => {
  const first = greylisted();
  first.pass(4 * MINUTE_MS);
  expect(first.sending).toEqual([]);
  const { world, pass, sending, arrive, disk } = notifier(SETTINGS, first.disk, 4 * MINUTE_MS);
  world.isUp = false;
  pass(2 * MINUTE_MS);
  expect(sending).toMatchObject([{ only: deferred, notice: { severity: 6 } }]);
  arrive();
  pass(10_000);
  expect(disk.queue.size).toBe(0);
});

test('a recipient that stays deferred holds up no other mail, and is given up in the end', () => {
  const { commit, pass, sending, arrive, disk } = greylisted();
  for (const minutes of [5, 10, 20, 40]) {
    commit(detection(7, { source: `198.51.100.${minutes}` }));
    pass(10_000);
    expect(sending.map(({ only }) => only)).toEqual([undefined]);
    arrive();
    pass(minutes * MINUTE_MS);
    expect(sending).toMatchObject([{ only: deferred }]);
    arrive({ outcome: 'failed' });
  }
  pass(10_000);
  expect([sending, disk.queue.size]).toEqual([[], 0]);
});
