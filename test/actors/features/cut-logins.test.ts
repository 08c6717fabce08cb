/** A capture with a short snap length hides whether a login has failed, or had a new password. That must not get a client dropped. */
import { expect, test } from 'vitest';
import { observePacket } from '#actors/features/windows/observe.ts';
import { flushWindows, takeWindows } from '#actors/features/windows/windows.ts';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import { BATCH_MAX, LOGIN_DOUBT, recordsOf, WINDOWS_MAX } from '#proto/flow-batch.ts';
import { ethernet, ip4, pcap, tcp } from '#test/kit/traffic/packets.ts';
import { lastWindow, newWindows, START_MS } from '#test/kit/traffic/traffic.ts';

const [CLIENT, SERVER] = ['198.51.100.9', '10.3.0.7'];
const HEADERS_BYTES = 54;

/** `said` alternates between the client and the server, and the client begins. */
const framesOf = (ports: readonly [number, number], said: readonly string[]): number[][] => {
  const next = [100, 900];
  const segment = (side: number, flags: string, text = ''): number[] => {
    const numbers = { sequence: next[side]!, acknowledgement: next[1 - side]! };
    const header = tcp({ from: ports[side]!, to: ports[1 - side]!, flags, ...numbers });
    next[side] = next[side]! + text.length + Number(flags.includes('S'));
    const [from, to] = side === 0 ? [CLIENT, SERVER] : [SERVER, CLIENT];
    return ethernet(ip4(from, to, 6, [...header, ...Buffer.from(text)]));
  };
  return [
    ...[segment(0, 'S'), segment(1, 'SA'), segment(0, 'A')],
    ...said.map((text, k) => segment(k % 2, 'A', text)),
    segment(0, 'FA'),
  ];
};

const tries = (count: number, port: number, said: readonly string[]): number[][] =>
  Array.from({ length: count }, (_, k) => framesOf([50_000 + k, port], said)).flat();

/** The client's failed logins, and the doubt about them. */
const loginsIn = (frames: readonly number[][], snap: number): number[] => {
  const reader = captureReader(0, BATCH_MAX);
  reader.push(pcap(frames.map((frame, k) => ({ frame, snap, timeUs: (START_MS + k) * 1e3 }))));
  const { count, bytes } = reader.end().batch!;
  const windows = newWindows();
  for (let row = 0; row < count; row += 1) observePacket(windows, recordsOf(bytes), row);
  flushWindows(windows);
  const { of } = lastWindow(takeWindows(windows, WINDOWS_MAX), 'source', CLIENT, 60_000);
  return [of('authSessions'), of('presumedLogins')];
};

const loginsOf = (port: number, said: readonly string[], snap: number): number[] =>
  loginsIn(tries(10, port, said), snap);

const textOf = (bytes: number): string => 'x'.repeat(bytes);
const WRONG_PASSWORD = [21, 41, 900, 1_100, 100, 44, 100, 60, 100, 60];

test.each([
  ['a login that succeeds', [21, 41, 900, 1_100, 100, 44, 100, 60, 100, 28], 0],
  ['a check of the banner', [25, 41], 0],
  ['a wrong password', WRONG_PASSWORD, 10],
])('at the port of SSH, headers are enough to judge %s', (_, sizes, failed) => {
  expect(loginsOf(22, sizes.map(textOf), HEADERS_BYTES)).toEqual([failed, LOGIN_DOUBT.none]);
});

test('at other ports, failed logins are only inferred without their payload', () => {
  const saying = (k: number): string[] => [`PASS secret${k}\r\n`, '530 Login incorrect.\r\n'];
  const frames = Array.from({ length: 10 }, (_, k) => framesOf([50_000 + k, 21], saying(k))).flat();
  expect(loginsIn(frames, 1_600)).toEqual([10, LOGIN_DOUBT.none]);
  expect(loginsIn(frames, HEADERS_BYTES)).toEqual([10, LOGIN_DOUBT.inferred]);
  expect(loginsOf(21, saying(0), 1_600)).toEqual([10, LOGIN_DOUBT.repeated]);
});

test.each([1, 2, 3])('%i bytes of a longer payload say no more than the headers', (bytes) => {
  const snap = HEADERS_BYTES + bytes;
  expect(loginsOf(22, WRONG_PASSWORD.map(textOf), snap)).toEqual([10, LOGIN_DOUBT.none]);
  // A SOCKS proxy rejects a login with the first two of these bytes.
  expect(loginsOf(80, [textOf(200), `\x01\x01${textOf(900)}`], snap)[0]).toBe(0);
});

test('a 401 is only an inferred failure if the headers of its request are cut off', () => {
  const saying = (header: string): string[] => [
    `GET /private/ HTTP/1.1\r\nHost: intranet.example\r\n${header}\r\n\r\n`,
    'HTTP/1.1 401 Unauthorized\r\n\r\n',
  ];
  expect(loginsOf(80, saying('Accept: */*'), 1_600)).toEqual([0, LOGIN_DOUBT.none]);
  expect(loginsOf(80, saying('Accept: */*'), 96)).toEqual([10, LOGIN_DOUBT.inferred]);
  expect(loginsOf(80, saying('Authorization: Digest a'), 1_600)).toEqual([10, LOGIN_DOUBT.none]);
});

test('one typo that was seen does not vouch for many logins that were cut off', () => {
  const hidden = tries(20, 21, ['PASS secret\r\n', '230 Login successful.\r\n']);
  const typos = (count: number): number[][] => tries(count, 22, WRONG_PASSWORD.map(textOf));
  expect(loginsIn([...hidden, ...typos(1)], HEADERS_BYTES)).toEqual([21, LOGIN_DOUBT.inferred]);
  expect(loginsIn([...hidden, ...typos(10)], HEADERS_BYTES)).toEqual([30, LOGIN_DOUBT.none]);
});
