/** An office behind NAT counts as several clients, even if all its machines run the same OS. A single program does not. */
import { expect, test } from 'vitest';
import { SPEECH } from '#proto/flow-batch.ts';
import { ACK, lastWindow, type Packet, session, windowsOf } from '#test/kit/traffic/traffic.ts';

const [OFFICE, SERVER] = ['81.2.69.160', '10.3.0.7'];

/** One TLS connection that fetches responses of these sizes in turn. */
const reading = (from: string, sizes: readonly number[]): Packet[] => {
  const out = {
    from,
    to: SERVER,
    fromPort: 50_000,
    toPort: 443,
    flags: ACK,
    speech: SPEECH.secret,
  };
  const back = { ...out, from: SERVER, to: from, fromPort: 443, toPort: 50_000 };
  const turns = sizes.flatMap((payload, i) => [
    { ...out, atMs: 100 + 20 * i, payload: 400 },
    { ...back, atMs: 110 + 20 * i, payload },
  ]);
  return [...session(0, from, 50_000, SERVER, 443, 0).slice(0, 3), ...turns];
};

const kindsOf = (from: string, packets: readonly Packet[]): number =>
  lastWindow(windowsOf(packets), 'source', from, 10_000).of('clientKinds');

const PICTURES = Array.from({ length: 20 }, (_, i) => 1_200 + 150 * i * i);

test('where pages are read with their pictures, others are behind the address', () => {
  expect(kindsOf(OFFICE, reading(OFFICE, PICTURES))).toBe(2);
});

test('a program that gets much the same page again and again is alone', () => {
  const pages = Array.from({ length: 200 }, (_, i) => 20_000 + 40 * i);
  expect(kindsOf(OFFICE, reading(OFFICE, pages))).toBeLessThan(2);
});

test('so is one whose searches get answers of many lengths', () => {
  const answers = Array.from({ length: 200 }, (_, i) => 1_100 + 60 * i);
  expect(kindsOf(OFFICE, reading(OFFICE, answers))).toBeLessThan(2);
});

test('so is a machine of the own network that browses', () => {
  expect(kindsOf('10.3.0.9', reading('10.3.0.9', PICTURES))).toBeLessThan(2);
});

test('a system that was seen a moment ago is not forgotten because ten minutes are full', () => {
  const calls = (atS: number, ttl: number): Packet[] =>
    Array.from({ length: 6 }, (_, i) =>
      session(atS * 1_000 + 60 * i, OFFICE, 40_000 + 6 * atS + i, SERVER, 80, 100),
    )
      .flat()
      .map((packet) => ({ ...packet, ttl }));
  const before = Array.from({ length: 12 }, (_, i) => calls(50 * i, 60)).flat();
  expect(kindsOf(OFFICE, [...before, ...calls(595, 120), ...calls(605, 60)])).toBe(2);
});
