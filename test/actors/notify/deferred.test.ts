/** A mail server that takes a mail for some of its recipients, and tells the others to come back later. */
import { expect, test } from 'vitest';
import { detection, notifier } from './world.ts';

const MINUTE_MS = 60_000;
const email = { host: 'smtp.example', from: 'mesh@example.org', to: ['a@x.org', 'b@x.org'] };
const SETTINGS = { webhook: undefined, email };
const deferred = ['b@x.org'];

const greylisted = (settings = {}) => {
  const node = notifier({ ...SETTINGS, ...settings });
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
    arrive({ outcome: 'failed', deferred });
  }
  pass(10_000);
  expect([sending, disk.queue.size]).toEqual([[], 0]);
});

test('a server that is down uses up no attempts', () => {
  const { pass, sending, arrive, state } = greylisted();
  for (let failures = 0; failures < 6; failures += 1) {
    pass(5 * MINUTE_MS + 1_000);
    expect(sending).toMatchObject([{ only: deferred }]);
    arrive({ outcome: 'failed', detail: 'ECONNREFUSED' });
  }
  expect(state.lines.email.fault).toBe('ECONNREFUSED');
});

test.each([
  [['a@x.org'], []],
  [['a@x.org', 'b@X.org'], [deferred]],
])('after a restart with the recipients %j, the mail goes to %j', (to, expected) => {
  const first = greylisted();
  first.pass(1_000);
  const settings = { ...SETTINGS, email: { ...email, to } };
  const { world, pass, sending, disk } = notifier(settings, first.disk, MINUTE_MS);
  world.isUp = false;
  pass(5 * MINUTE_MS);
  expect(sending.map(({ only }) => only)).toEqual(expected);
  expect(disk.queue.size).toBe(expected.length);
});

test('deferred mails in a full queue push out no mail that nobody has', () => {
  const { commit, pass, sending, arrive } = greylisted({ queueMax: 10, perMinuteMax: 100 });
  for (let k = 1; k <= 12; k += 1) {
    const severity = k < 11 ? 7 : 6;
    commit(detection(severity, { source: `198.51.100.${k}` }));
    pass(10_000);
    expect(sending).toMatchObject([{ notice: { kind: 'incident', severity } }]);
    arrive({ outcome: 'partial', deferred });
  }
});
