/** OpenSSH 9.8 and newer turns a guesser away after a few passwords. An overloaded server turns anybody away in the same words. */
import { expect, test } from 'vitest';
import { LOGIN_DOUBT, SPEECH } from '#proto/flow-batch.ts';
import {
  ACK,
  FIN_ACK,
  lastWindow,
  type Packet,
  RST,
  SYN,
  SYN_ACK,
  windowsOf,
} from '#test/kit/traffic/traffic.ts';

const [CLIENT, SERVER, OTHER] = ['198.51.100.9', '10.3.0.7', '10.3.0.8'];

type Step = readonly [side: 'client' | 'server', flags: number, payload?: number, speech?: number];
type Session = { readonly steps: readonly Step[]; readonly to?: string; readonly afterS?: number };

const HELLO: Step = ['client', ACK, 41, SPEECH.ssh];
const BANNER: Step = ['server', ACK, 41, SPEECH.ssh];
const NOTICE: Step = ['server', ACK, 26, SPEECH.other];

const login = (lastBytes: number): Session => ({
  steps: [
    ...[HELLO, BANNER],
    ...[900, 1_100, 100, 44, 100, 60, 100, lastBytes].map(
      (bytes, k): Step => [k % 2 === 0 ? 'client' : 'server', ACK, bytes],
    ),
    ['client', FIN_ACK],
  ],
});
const [REFUSED, ADMITTED] = [login(60), login(28)];
const TURNED_AWAY: Session = { steps: [NOTICE, ['server', FIN_ACK], HELLO, ['server', RST]] };

const times = (count: number, session: Session): Session[] => Array(count).fill(session);

const packetsOf = ({ steps, to = SERVER }: Session, port: number, atMs: number): Packet[] => {
  const next = { client: 100, server: 900 };
  const ends = {
    client: { from: CLIENT, to, fromPort: port, toPort: 22 },
    server: { from: to, to: CLIENT, fromPort: 22, toPort: port },
  };
  const all: Step[] = [['client', SYN], ['server', SYN_ACK], ['client', ACK], ...steps];
  return all.map(([side, flags, payload = 0, speech = 0], k) => {
    const sequence = next[side];
    const acknowledgement = next[side === 'client' ? 'server' : 'client'];
    next[side] += payload + Number(flags !== ACK);
    return { ...ends[side], atMs: atMs + k, flags, payload, speech, sequence, acknowledgement };
  });
};

const minuteOf = (sessions: readonly Session[]) => {
  let atMs = 0;
  const packets = sessions.flatMap((session, k) => {
    atMs += 100 + 1_000 * (session.afterS ?? 0);
    return packetsOf(session, 50_000 + k, atMs);
  });
  return lastWindow(windowsOf(packets), 'source', CLIENT, 60_000);
};

test.each<[string, Session]>([
  ['closes before the client has spoken', TURNED_AWAY],
  ['resets after the client has spoken', { steps: [HELLO, NOTICE, ['server', RST]] }],
])('after refusals, each session counts in which the server %s', (_, away) => {
  const { of } = minuteOf([...times(4, REFUSED), ...times(20, away)]);
  expect([of('guesses'), of('authSessions')]).toEqual([24, 24]);
  // Most of these failures were not seen, so this window allows no drop.
  expect(of('presumedLogins')).toBe(LOGIN_DOUBT.inferred);
});

const AWAY = times(20, TURNED_AWAY);

test.each<[string, number, Session[]]>([
  ['has mistyped twice', 2, [...times(2, REFUSED), ...AWAY]],
  ['was refused by another server', 4, [...times(4, { ...REFUSED, to: OTHER }), ...AWAY]],
  ['has logged in since', 4, [...times(4, REFUSED), ADMITTED, ...AWAY]],
  ['was refused long ago', 1, [...times(4, REFUSED), { ...REFUSED, afterS: 120 }, ...AWAY]],
  [
    'only reads the banner',
    4,
    [...times(4, REFUSED), ...times(20, { steps: [NOTICE, ['client', FIN_ACK]] })],
  ],
])('further sessions do not count for a client that %s', (_, failed, sessions) => {
  expect(minuteOf(sessions).of('guesses')).toBe(failed);
});
