import { expect, test } from 'vitest';
import { config } from '#actors/math/config.ts';
import { newHabits } from '#actors/math/habits/habits.ts';
import { judgeTries, newTries } from '#actors/math/tries/tries.ts';
import { recordsOf, WINDOW, WINDOW_SIDES } from '#proto/flow-batch.ts';
import { parseIp } from '#proto/ip.ts';
import { sizeOf } from '#proto/lru.ts';
import { BEGAN_S, batchOf, calls } from './contacts.ts';

const settings = config.parse({});
const SERVER = '10.0.0.7';
const VISITS = 700;

/** The windows of clients that have each failed one login, and then that of their server. */
const windowsOf = (clients: readonly string[], atS: number): Uint8Array => {
  const bytes = new Uint8Array((clients.length + 1) * WINDOW.size);
  const view = recordsOf(bytes);
  const { set, address } = WINDOW;
  [...clients, SERVER].forEach((host, row) => {
    const isServer = host === SERVER;
    set.spanMs(view, row, 60_000);
    set.lastMs(view, row, (BEGAN_S + atS) * 1000);
    set.side(view, row, WINDOW_SIDES.indexOf(isServer ? 'destination' : 'source'));
    set.authSessions(view, row, isServer ? clients.length : 1);
    set.authPort(view, row, 143);
    set.handshakes(view, row, isServer ? VISITS : 1);
    set.distinctPeers(view, row, isServer ? VISITS : 1);
    address.address(view, row).set(parseIp(host)!);
    address.topPeer(view, row).set(parseIp(SERVER)!);
  });
  return bytes;
};

/** Whether a surge is reported if these clients begin to fail at a server that mostly has external visitors. */
const isSurge = (clients: readonly string[]): boolean => {
  const [tries, habits] = [newTries(settings), newHabits(settings)];
  const visits = batchOf(calls(VISITS / 2, 0.1, { from: '198.51.100.4', to: SERVER }));
  return [0, 60, 120, 130, 140]
    .flatMap((atS) => {
      const failing = atS > 120 ? clients : [];
      const windows = { windows: failing.length + 1, aggregates: windowsOf(failing, atS) };
      return judgeTries(settings, tries, habits, { ...visits, ...windows });
    })
    .some(({ reasons }) => reasons[0].feature === 'habit.loginSurge');
};

test.each([100, 300])('the failed logins of %i hosts are a surge only from outside', (length) => {
  const hosts = (net: string): string[] =>
    Array.from({ length }, (_, i) => `${net}.${i >> 8}.${i & 255}`);
  expect(isSurge(hosts('81.1'))).toBe(true);
  expect(isSurge(hosts('10.1'))).toBe(false);
});

test('a server that is no longer busy does not collect its failing clients', () => {
  const [tries, habits] = [newTries(settings), newHabits(settings)];
  judgeTries(settings, tries, habits, { ...batchOf([]), windows: 1, aggregates: windowsOf([], 0) });
  for (let hour = 1; hour < 200; hour += 1) {
    const aggregates = windowsOf([`10.1.0.${hour}`], hour * 3_600);
    judgeTries(settings, tries, habits, { ...batchOf([]), windows: 1, aggregates });
  }
  const kept = [...tries.surges.values()].flatMap(({ levels }) => levels);
  expect(kept.map(({ surpluses }) => sizeOf(surpluses))).toEqual([0, 0]);
});
