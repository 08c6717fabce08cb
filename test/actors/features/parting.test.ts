/**
 * A TLS client's FIN cancels the stall counted for that connection, but not if it held the connection open, and never another
 * connection's stall.
 */
import { expect, test } from 'vitest';
import { SPEECH } from '#proto/flow-batch.ts';
import { ACK, FIN_ACK, lastWindow, session, windowsOf } from '#test/kit/traffic/traffic.ts';

const [CLIENT, SERVER] = ['198.51.100.1', '192.0.2.2'];
type Step = readonly [atMs: number, flags: number, payload: number];

/** A handshake that gets no response, an alert after eight seconds, and then `steps`. */
const connection = (fromPort: number, steps: readonly Step[]) => {
  const opening = session(0, CLIENT, fromPort, SERVER, 443, 0).slice(0, 3);
  let sequence = 101;
  const all: readonly Step[] = [[30, ACK, 517], [8_000, ACK, 7], ...steps];
  const sent = all.map(([atMs, flags, payload]) => {
    const speech = payload > 100 ? SPEECH.secret : SPEECH.other;
    sequence += payload;
    return { ...opening[2]!, atMs, flags, payload, speech, sequence: sequence - payload };
  });
  return [...opening, ...sent];
};

const fin = (atMs: number): Step => [atMs, FIN_ACK, 0];
const more = (atMs: number, payload: number): Step => [atMs, ACK, payload];

test.each([
  ['closes at once', [fin(8_001)], 0],
  ['repeats its FIN', [fin(8_001), fin(8_002), fin(8_003)], 0],
  ['closes later, after an empty segment', [more(20_000, 0), fin(20_001)], 1],
  ['continues after its FIN', [fin(8_001), more(20_000, 7), fin(20_001)], 1],
] as const)('the stalls of a client that %s', (_, steps, stalls) => {
  // Twenty other connections stay open, and have the newest packets.
  const held = Array.from({ length: 20 }, (_, n) => connection(3_000 + n, [more(40_000, 7)]));
  const packets = [...connection(2_000, steps), ...held.flat()].sort((a, b) => a.atMs - b.atMs);
  const { of } = lastWindow(windowsOf(packets), 'source', CLIENT, 60_000);
  expect([of('stalls'), of('slowRequests')]).toEqual([20 + stalls, 20 + stalls]);
});
