import { expect, test } from 'vitest';
import {
  INTRUSIONS,
  type Intrusion,
  intrusionCode,
  intrusionsOf,
  withIntrusion,
} from '#proto/intrusions.ts';
import { type Packet, rowsOf, session, windowsOf } from '#test/kit/traffic/traffic.ts';

const ATTACKER = '198.51.100.7';
const SERVER = '192.0.2.10';
const STRANGER = '203.0.113.9';

/** A session whose request shows an intrusion. */
const request = (atMs: number, port: number, intrusion: Intrusion, nameHash: number): Packet[] =>
  session(atMs, ATTACKER, port, SERVER, 80, 200).map((packet, i) =>
    i === 3 ? { ...packet, intrusion, nameHash } : packet,
  );

/** Returns the count of this kind of intrusion in the host's latest one-minute window. */
const countOf = (packets: readonly Packet[], address: string, kind: Intrusion): number => {
  const minutes = rowsOf(windowsOf(packets)).filter(
    (one) => one.side === 'source' && one.address === address && one.of('spanMs') === 60_000,
  );
  return intrusionsOf(minutes.at(-1)?.of('intrusions') ?? 0, kind);
};

test('each kind is counted for itself, up to seven', () => {
  let counts = 0;
  for (const kind of INTRUSIONS) {
    for (let i = 0; i < 9; i += 1) counts = withIntrusion(counts, intrusionCode(kind));
  }
  expect(INTRUSIONS.map((kind) => intrusionsOf(counts, kind))).toEqual(INTRUSIONS.map(() => 7));
  expect(intrusionsOf(withIntrusion(0, intrusionCode('shells')), 'loads')).toBe(0);
});

test('different requests count, the same one again does not, and after a minute it is forgotten', () => {
  const both = [...request(0, 1_001, 'queries', 5), ...request(100, 1_002, 'queries', 6)];
  expect(countOf(both, ATTACKER, 'queries')).toBe(2);
  const again = [...request(0, 1_001, 'queries', 5), ...request(100, 1_002, 'queries', 5)];
  expect(countOf(again, ATTACKER, 'queries')).toBe(1);
  const later = [...both, ...request(90_000, 1_003, 'scripts', 7)];
  expect([countOf(later, ATTACKER, 'queries'), countOf(later, ATTACKER, 'scripts')]).toEqual([
    0, 1,
  ]);
});

test('a server that calls a stranger right after an attempt speaks against who made it', () => {
  const attempt = request(10_000, 1_001, 'lookups', 5);
  const callout = (atMs: number): Packet[] => session(atMs, SERVER, 2_000, STRANGER, 389, 20);
  expect(countOf([...attempt, ...callout(10_400)], ATTACKER, 'callouts')).toBe(1);
  expect(countOf([...attempt, ...callout(19_000)], ATTACKER, 'callouts')).toBe(0);
  // A peer that the server has contacted before, such as its database, does not count.
  const known = [...callout(1_000), ...attempt, ...callout(10_400)];
  expect(countOf(known, ATTACKER, 'callouts')).toBe(0);
});

test('an answer that has its client load a program speaks against the client', () => {
  const asked = session(0, SERVER, 2_000, STRANGER, 1389, 60).map((packet, i) =>
    i === 4 ? { ...packet, intrusion: 'loads' as const } : packet,
  );
  expect(countOf(asked, SERVER, 'loads')).toBe(1);
  expect(countOf(asked, STRANGER, 'loads')).toBe(0);
});

test('an answer of a web server is no request, whatever it holds', () => {
  const answer = session(0, SERVER, 2_000, ATTACKER, 80, 60).map((packet, i) =>
    i === 4 ? { ...packet, intrusion: 'commands' as const, nameHash: 3 } : packet,
  );
  expect(countOf(answer, ATTACKER, 'commands')).toBe(0);
});

test('a server that answers with what a command has said speaks against its client', () => {
  const inside = '10.0.0.9';
  const answered = (client: string, server: string): Packet[] =>
    session(0, client, 2_000, server, 80, 60).map((packet, i) =>
      i === 4 ? { ...packet, intrusion: 'commands' as const } : packet,
    );
  expect(countOf(answered(ATTACKER, inside), ATTACKER, 'commands')).toBe(1);
  // Responses of external servers do not count, or any site could get its visitors flagged.
  expect(countOf(answered(inside, STRANGER), inside, 'commands')).toBe(0);
});

test('what comes without a connection may be forged, and is an oddity at most', () => {
  const [, , , sent] = request(0, 1_001, 'commands', 5);
  const alone = [5, 6, 7, 8].map((nameHash, i) => ({ ...sent!, fromPort: 2_000 + i, nameHash }));
  expect(countOf(alone, ATTACKER, 'commands')).toBe(0);
  expect(countOf(alone, ATTACKER, 'oddities')).toBe(2);
});
