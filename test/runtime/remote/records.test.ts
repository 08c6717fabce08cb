/** Raw records are carried from a lane on one node into a lane on another. */
import { expect, test } from 'vitest';
import { Lane } from '#native/lanes/lane.ts';
import { laneBytes } from '#native/lanes/lane-memory.ts';
import { compile } from '#native/lanes/layout.ts';
import { HEADER_WORDS, KIND_MASK } from '#native/lanes/record.ts';
import { openWakers } from '#native/lanes/wakers.ts';
import {
  address,
  atom,
  bool,
  bytes,
  f64,
  list,
  oneOf,
  question,
  str,
  u32,
} from '#runtime/actor.ts';
import { OutEnvelope } from '#runtime/mailbox/envelope.ts';
import type { Mailbox } from '#runtime/mailbox/mailbox.ts';
import { singly, takeRecords, tellRecords } from '#runtime/remote/records.ts';
import { type Random, random } from '#test/kit/simulator/random.ts';

const WORDS = 1 << 13;
const scorer = address('scorer', {
  tick: { n: u32, atMs: f64, isLast: bool },
  note: { n: u32, way: oneOf('in', 'out'), id: bytes(5), source: atom, text: str },
  rows: { n: u32, rows: list(u32) },
  count: question({ n: u32 }, { n: u32 }),
});
const protocol = compile(scorer.declaration);
type Told = { readonly kind: string; readonly n: number };

const laneWith = (depthMax = 1 << 20): { readonly input: Lane; readonly output: Lane } => {
  const memory = new SharedArrayBuffer(laneBytes(WORDS));
  const wakers = openWakers(new SharedArrayBuffer(1024));
  const end = () => new Lane(memory, { index: 7, from: 0, to: 0 }, wakers, undefined, depthMax);
  return { input: end(), output: end() };
};
const envelope = (): OutEnvelope => new OutEnvelope(0, () => 1);

const made = (chance: Random, n: number): Told => {
  if (chance.chance(0.5)) return { kind: 'tick', n, atMs: n / 3, isLast: n % 2 === 0 } as Told;
  const text = chance.pick(['', 'plain', 'wide \u{1F600} \u00e9', 'x'.repeat(chance.int(0, 300))]);
  const id = new Uint8Array(5).fill(n);
  return {
    kind: 'note',
    n,
    way: chance.pick(['in', 'out']),
    id,
    source: `s${n % 9}`,
    text,
  } as Told;
};

/** A stub for the sending side of a mailbox, which writes to `lane`. */
const teller = (lane: Lane) => {
  const out = envelope();
  const held: Told[] = [];
  const mailbox = {
    ...{ out, held },
    routes: { to: () => ({ lane, gone: false, protocol }) },
    write: (to: Lane, by: typeof protocol, message: never): boolean => {
      if (to.full()) return false;
      out.room = to.quarter;
      return by.send(to, message, out, 0);
    },
    fx: { tell: (_: unknown, message: Told) => void held.push(message) },
  };
  return { held, out, mailbox: mailbox as unknown as Mailbox };
};

const read = (lane: Lane): readonly Told[] => {
  const all: Told[] = [];
  for (let at = lane.peek(); at >= 0; at = lane.peek()) {
    all.push(
      protocol.receive(lane, at + HEADER_WORDS, lane.i32[at + 1]! & KIND_MASK) as unknown as Told,
    );
    lane.take(at);
  }
  lane.release();
  return all;
};

const seed = 1;
test(`what is told arrives as it was, in order, however full the lanes are (seed ${seed})`, () => {
  const chance = random(seed);
  const [home, away] = [laneWith(), laneWith(50)];
  const { mailbox, held } = teller(away.input);
  const [sent, arrived] = [[] as Told[], [] as Told[]];
  const memory = new Uint8Array(1 << 16);
  let rest = new Uint8Array();
  for (let n = 1; sent.length < 5000 || arrived.length < sent.length; ) {
    for (let k = chance.int(0, 80); k > 0 && sent.length < 5000; k--, n++) {
      const message = made(chance, n);
      if (!protocol.send(home.input, message, envelope(), 0)) break;
      sent.push(message);
    }
    home.input.publish();
    if (rest.length === 0) {
      const taken = takeRecords(home.output, protocol, memory, true);
      rest = new Uint8Array(taken?.bytes ?? []);
      home.output.release();
    }
    if (held.length === 0) rest = new Uint8Array(tellRecords(mailbox, scorer, rest));
    away.input.publish();
    if (chance.chance(0.5)) continue;
    // A record that did not fit is held as a decoded message, and later ones queue behind it.
    arrived.push(...read(away.output), ...held.splice(0));
  }
  expect(arrived).toEqual(sent);
});

test('a message that has to be read on its way ends the run, and is left', () => {
  const { input, output } = laneWith();
  const send = (message: Told, ask = 0): boolean => protocol.send(input, message, envelope(), ask);
  const others = [
    { kind: 'rows', n: 2, rows: [1] },
    { kind: 'count', n: 2 },
  ] as const;
  for (const other of others) {
    for (const message of [{ kind: 'tick', n: 1, atMs: 1, isLast: false }, other]) send(message);
    input.publish();
    expect(takeRecords(output, protocol, new Uint8Array(1 << 16), true)?.count).toBe(1);
    expect(takeRecords(output, protocol, new Uint8Array(1 << 16), true)).toBeUndefined();
    expect(read(output)).toMatchObject([{ kind: other.kind, n: 2 }]);
  }
});

test('each keeps its trace; without traces none is made up from older messages', () => {
  const { input, output } = laneWith();
  const message = { kind: 'tick', n: 1, atMs: 1, isLast: false };
  const out = envelope();
  for (const word of [3, 4]) {
    out.setTrace([word, word, word, word, 0, 0]);
    protocol.send(input, message, out, 0);
  }
  input.publish();
  const { bytes: records } = takeRecords(output, protocol, new Uint8Array(1 << 16), true)!;
  expect(singly(records).map(({ trace }) => trace?.slice(0, 4))).toEqual([
    [3, 3, 3, 3],
    [4, 4, 4, 4],
  ]);
  protocol.send(input, message, out, 0);
  input.publish();
  const untraced = takeRecords(output, protocol, new Uint8Array(1 << 16), false)!;
  expect(singly(untraced.bytes).map(({ trace }) => trace)).toEqual([undefined]);
});

test(`damaged records are refused, or are messages that the actor knows (seed ${seed})`, () => {
  const chance = random(seed);
  let refused = 0;
  for (let round = 0; round < 1000; round++) {
    const [home, away] = [laneWith(), laneWith()];
    for (let n = 1; n <= 3; n++) protocol.send(home.input, made(chance, n), envelope(), 0);
    home.input.publish();
    const { bytes: records } = takeRecords(home.output, protocol, new Uint8Array(1 << 16), true)!;
    const damaged = records.slice(
      0,
      chance.chance(0.1) ? chance.int(0, records.length) : undefined,
    );
    if (damaged.length > 0) damaged[chance.int(0, damaged.length - 1)] = chance.int(0, 255);
    const { mailbox, held } = teller(away.input);
    try {
      tellRecords(mailbox, scorer, damaged);
    } catch (error) {
      expect(error).toBeInstanceOf(RangeError);
      refused++;
    }
    away.input.publish();
    const told = [...read(away.output), ...held] as readonly (Told & { way?: string })[];
    expect(told.length).toBeLessThanOrEqual(4);
    for (const { kind, way } of told) {
      expect(['tick', 'note']).toContain(kind);
      if (kind === 'note') expect(['in', 'out']).toContain(way);
    }
  }
  expect(refused).toBeGreaterThan(30);
});
