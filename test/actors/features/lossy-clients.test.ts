/** Packets that the sensor loses neither keep an attacker from its drop nor count against a client. */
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

const [CLIENT, SERVER] = ['198.51.100.9', '10.3.0.7'];

/** The segments of a connection with one request, by their indexes. The server's payload begins at `first`. */
const connection = (
  port: number,
  order: readonly number[],
  { first = 901, speech = SPEECH.webAnswer as number } = {},
): Packet[] => {
  const out = { from: CLIENT, to: SERVER, fromPort: port, toPort: 80, flags: ACK, ttl: 64 };
  const back = { from: SERVER, to: CLIENT, fromPort: 80, toPort: port, flags: ACK };
  const asking = { ...out, payload: 140, speech: SPEECH.webRequest };
  const segments = [
    { ...out, flags: SYN, sequence: 100 },
    { ...back, flags: SYN_ACK, sequence: first - 1, acknowledgement: 101 },
    { ...out, sequence: 101, acknowledgement: first },
    { ...asking, sequence: 101, acknowledgement: first },
    { ...back, sequence: first, acknowledgement: 241, payload: 180, speech },
    { ...out, flags: FIN_ACK, sequence: 241, acknowledgement: first + 180 },
    { ...back, sequence: first, acknowledgement: 241 },
    { ...asking, sequence: 241, acknowledgement: first, atMs: 5_000 },
  ];
  return order.map((index) => ({ atMs: 0, ...segments[index]! }));
};

const WHOLE = [0, 1, 2, 3, 4, 5];
const NO_SYN_ACK = [0, 2, 3, 4, 5];
/** Without any packet of the server, this is also what a spoofing sender can make. */
const UNPROVEN = [0, 2, 3, 5];
const SLOW_UNPROVEN = [0, 2, 3, 7];

const many = (count: number, port: number, order: readonly number[]): Packet[] =>
  Array.from({ length: count }, (_, k) => connection(port + k, order)).flat();
const SEEN = many(30, 40_000, WHOLE);
const LOSSY = [...SEEN, ...connection(41_000, NO_SYN_ACK)];

const ofClient = (...parts: readonly Packet[][]) =>
  lastWindow(windowsOf(parts.flat()), 'source', CLIENT, 10_000).of;

test('a few unproven connections are overlooked only if the sensor loses packets', () => {
  expect(ofClient(SEEN, many(2, 50_000, UNPROVEN))('forgeableSource')).toBe(1);
  expect(ofClient(LOSSY, many(2, 50_000, UNPROVEN))('forgeableSource')).toBe(0);
  expect(ofClient(LOSSY, many(10, 50_000, UNPROVEN))('forgeableSource')).toBe(1);
});

test('an unproven stall that is overlooked does not count against the client', () => {
  const of = ofClient(LOSSY, connection(50_000, SLOW_UNPROVEN));
  expect([of('sharedSource'), of('slowRequests')]).toEqual([0, 0]);
});

test('a request after the end of its connection still keeps the client from a drop', () => {
  expect(ofClient(LOSSY, connection(50_000, [...WHOLE, 7]))('forgeableSource')).toBe(1);
});

test('so does an unproven connection without payload, which its server may have turned away', () => {
  expect(ofClient(LOSSY, connection(50_000, [0, 2, 5]))('forgeableSource')).toBe(1);
});

test('the segment that stalls a server can be the one that proves its sender', () => {
  const of = ofClient(SEEN, connection(50_000, [0, 2, 3, 6, 7]));
  expect([of('sharedSource'), of('slowRequests')]).toEqual([0, 1]);
});

test('a port that is used again begins a new connection, although its SYN is lost', () => {
  // The second value is the initial sequence number that Linux picks when it reuses a connection in TIME-WAIT.
  for (const first of [2 ** 30, 1_082 + 65_537]) {
    const of = ofClient(SEEN, connection(40_000, WHOLE.slice(1), { first }));
    expect([of('forgeableSource'), of('handshakes')]).toEqual([0, 31]);
  }
  expect(ofClient(SEEN, connection(40_000, [1, 2]))('handshakes')).toBe(30);
});

test('a connection that was seen only in part ends with the next SYN on its ports', () => {
  const parts = [connection(50_000, [3, 4]), connection(50_000, WHOLE, { first: 2 ** 30 })];
  expect(ofClient(SEEN, ...parts)('handshakes')).toBe(31);
});

test('a client cannot make its server the proven initiator with a SYN-ACK of its own', () => {
  const out = { from: CLIENT, to: SERVER, fromPort: 21, toPort: 80, atMs: 0 };
  const back = { from: SERVER, to: CLIENT, fromPort: 80, toPort: 21, atMs: 0 };
  const opening = connection(21, [0, 1, 2]);
  const feigned = { ...out, flags: SYN_ACK, sequence: 100 };
  const far = { ...out, flags: ACK, sequence: 2 ** 30, payload: 1 };
  const reset = { ...out, flags: RST };
  // A server responds to a SYN-ACK in an open connection with an acknowledgement (RFC 5961, 4.2).
  const challenge = { ...back, flags: ACK, sequence: 2 ** 29, acknowledgement: 101 };
  const tricks = [
    [feigned, ...opening],
    [...opening, challenge, reset, feigned, challenge],
    [{ ...far, payload: 0 }, ...opening, far, feigned, challenge],
    [feigned, far, ...opening, reset, feigned, challenge],
    // The sensor has forgotten the connection, because it was idle or the table was full.
    [feigned, challenge],
  ];
  // The server gets a source window only if it initiates enough connections itself.
  const own = Array.from({ length: 100 }, (_, k) => ({ ...back, fromPort: 5_000 + k, flags: SYN }));
  const handshakes = tricks.map((trick) =>
    lastWindow(windowsOf([...own, ...trick]), 'source', SERVER, 10_000).of('handshakes'),
  );
  expect(handshakes).toEqual([0, 0, 0, 0, 0]);
});

test('a refusal is no failed login if the sensor has lost the request', () => {
  const refused = connection(50_000, [0, 1, 2, 4, 5], { speech: SPEECH.refusal });
  expect(ofClient(LOSSY, refused)('authSessions')).toBe(0);
  // Without signs of loss, the request may only be late.
  expect(ofClient(SEEN, refused)('authSessions')).toBe(1);
});

test('a guesser cannot pass its requests off as lost', () => {
  const refused = (port: number, order: readonly number[]): Packet[] =>
    connection(port, order, { speech: SPEECH.refusal });
  // The sensor does not see a request that comes in IP fragments.
  const unseen = Array.from({ length: 20 }, (_, k) => refused(50_000 + k, [0, 1, 2, 4, 5])).flat();
  expect(ofClient(LOSSY, unseen)('authSessions')).toBeGreaterThanOrEqual(10);

  // Two segments that change places leave what looks like a gap, and FTP asks for the password before it refuses it.
  const [request, refusal] = refused(50_000, [3, 4]) as [Packet, Packet];
  const half = { ...request, payload: 70, speech: SPEECH.other };
  const prompt = { ...refusal, sequence: 881, payload: 20, speech: SPEECH.other };
  const swapped = [{ ...half, sequence: 171 }, half, prompt, refusal];
  expect(ofClient(LOSSY, refused(50_000, [0, 1, 2]), swapped)('authSessions')).toBe(1);
});

test('an SSH session is no certain failure if the sensor has lost its login', () => {
  const doubtOf = (lostBytes: number): number => {
    const out = { from: CLIENT, to: SERVER, fromPort: 50_000, toPort: 80, flags: ACK, atMs: 0 };
    const back = { ...out, from: SERVER, to: CLIENT, fromPort: 80, toPort: 50_000 };
    const session = [
      ...connection(50_000, [0, 1, 2]),
      { ...out, sequence: 101, acknowledgement: 901, payload: 1_400, speech: SPEECH.ssh },
      { ...back, sequence: 901, acknowledgement: 1_501, payload: 1_600 },
      { ...out, sequence: 1_501, acknowledgement: 2_501, payload: 44 },
      { ...back, sequence: 2_501, acknowledgement: 1_545, payload: 44 },
      { ...out, sequence: 1_545 + lostBytes, acknowledgement: 2_545, flags: FIN_ACK },
    ];
    return ofClient(LOSSY, session)('presumedLogins');
  };
  expect(doubtOf(140)).toBe(LOGIN_DOUBT.inferred);
  expect(doubtOf(0)).not.toBe(LOGIN_DOUBT.inferred);
});
