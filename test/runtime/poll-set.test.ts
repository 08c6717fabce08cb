import fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { Lane } from '#native/lanes/lane.ts';
import { laneBytes, TAIL } from '#native/lanes/lane-memory.ts';
import { type Envelope, HEADER_WORDS } from '#native/lanes/record.ts';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';
import type { Mailbox } from '#runtime/mailbox/mailbox.ts';
import { type Own, OwnMessages } from '#runtime/mailbox/own-messages.ts';
import { readAgain, stopReading } from '#runtime/mailbox/unheard.ts';
import { PollSet } from '#runtime/thread/poll-set.ts';

const [HOME, AWAY] = [0, 1];

const mailboxAt = (index: number): Mailbox => {
  const inputs: Lane[] = [];
  return {
    ...{ index, inputs, polled: inputs, local: new OwnMessages(), account: { settle: () => {} } },
    ...{ held: { length: 0 }, deliveries: { pending: 0 }, asking: { waiting: 0 } },
    ...{ catchUp: () => {}, mayBlock: () => true },
  } as unknown as Mailbox;
};

const write = (lane: Lane): void =>
  lane.commit(lane.reserve(HEADER_WORDS, 0), HEADER_WORDS, 0, 0, 0, {} as Envelope);

const read = ({ polled, local }: Mailbox): number => {
  let count = 0;
  for (; local.length > 0; count++) local.shift();
  for (const lane of polled) {
    for (; lane.peek() >= 0; count++) lane.take(lane.peek());
    lane.release();
  }
  return count;
};

/** A thread with that many actors, each of which has a lane from another thread. */
const threadOf = (actors: number) => {
  const wakers = openWakers(new SharedArrayBuffer(wakersBytes(2)));
  wakers.join();
  const set = new PollSet(HOME, wakers.bells);
  const mailboxes = Array.from({ length: actors }, (_, index) => mailboxAt(index));
  const senders: Lane[] = [];
  const connect = (mailbox: Mailbox): void => {
    const memory = new SharedArrayBuffer(laneBytes(256));
    const ends = { index: senders.length, from: AWAY, to: HOME };
    senders.push(new Lane(memory, ends, wakers));
    mailbox.inputs.push(new Lane(memory, ends, wakers));
    set.rewire(mailbox);
  };
  for (const mailbox of mailboxes) {
    set.add(mailbox);
    connect(mailbox);
  }
  const send = (k: number): void => {
    write(senders[k]!);
    senders[k]!.publish();
  };
  /** Returns the number of messages that were found. */
  const pass = (epoch = 0): number => {
    set.beginPass(epoch);
    return set.active.reduce((count, mailbox) => count + read(mailbox), 0);
  };
  const rest = (): void => {
    for (let k = 0; k < 16; k++) pass();
  };
  return { set, wakers, mailboxes, senders, connect, send, pass, rest };
};

test.each([
  [1000, 0],
  [1, 999],
])('of %i actors with %i more lanes that take turns, a pass polls few', (actors, more) => {
  const { set, mailboxes, connect, send, pass, rest } = threadOf(actors);
  for (let k = 0; k < more; k++) connect(mailboxes[0]!);
  rest();
  for (let k = 0; k < 2000; k++) {
    send(k % 1000);
    expect([set.hasRung, pass()]).toEqual([true, 1]);
    expect(set.active.flatMap(({ polled }) => polled).length).toBeLessThan(50);
    expect(set.active.length).toBeLessThan(50);
  }
});

test('whatever has happened before, the next pass finds each message', () => {
  const moves = fc.constantFrom('send', 'own', 'connect', 'rest');
  fc.assert(
    fc.property(fc.array(fc.tuple(moves, fc.nat()), { maxLength: 200 }), (story) => {
      const { mailboxes, senders, connect, send, pass, rest } = threadOf(40);
      for (const [move, k] of story) {
        const mailbox = mailboxes[k % mailboxes.length]!;
        if (move === 'send') send(k % senders.length);
        else if (move === 'own') mailbox.local.push({} as Own);
        else if (move === 'connect') connect(mailbox);
        else rest();
        expect(pass()).toBe(Number(move === 'send' || move === 'own'));
      }
    }),
    { seed: 1, numRuns: 30 },
  );
});

test('a message is found although its sender died before it could ring', () => {
  const { wakers, senders, pass, rest } = threadOf(40);
  rest();
  const sender = senders[7]!;
  write(sender);
  Atomics.store(sender.control, TAIL, sender.tail);
  expect(pass()).toBe(0);
  wakers.bury(AWAY);
  expect(pass()).toBe(1);
});

test('a removed actor and a removed lane are not polled again', () => {
  const { set, mailboxes, send, pass, rest } = threadOf(40);
  rest();
  set.remove(mailboxes[1]!);
  mailboxes[2]!.inputs.pop();
  set.part([2]);
  for (const k of [1, 2]) send(k);
  mailboxes[1]!.local.push({} as Own);
  expect(pass()).toBe(0);
});

test('a lane that rings while it is paused is polled only afterwards', () => {
  const { set, mailboxes, send, pass, rest } = threadOf(40);
  rest();
  const standIn = mailboxes[5]!;
  stopReading(standIn.inputs);
  set.rewire(standIn);
  send(5);
  expect(pass()).toBe(0);
  readAgain(standIn.inputs);
  set.rewire(standIn);
  expect(pass()).toBe(1);
});

test('a watcher misses no epoch, including the one in which it becomes dormant', () => {
  const { set, mailboxes, pass } = threadOf(40);
  const watcher = Object.assign(mailboxes[3]!, { isWatching: true, catchUp: vi.fn() });
  let epoch = 0;
  while (set.active.includes(watcher) && epoch < 100) pass(++epoch);
  pass(epoch + 1);
  expect(watcher.catchUp.mock.calls).toEqual([[epoch], [epoch + 1]]);
});

test('the thread may not block while a dormant actor needs its event loop', () => {
  const { set, mailboxes, rest } = threadOf(40);
  const timed = Object.assign(mailboxes[3]!, { mayBlock: () => false });
  rest();
  expect(set.mayBlock).toBe(false);
  set.remove(timed);
  expect(set.mayBlock).toBe(true);
});
