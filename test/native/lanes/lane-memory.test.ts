/** A lane takes physical memory for its backlog, not for its capacity. */
import { expect, test } from 'vitest';
import { u32 } from '#native/lanes/fields.ts';
import { Lane } from '#native/lanes/lane.ts';
import { laneBytes, residentBytes } from '#native/lanes/lane-memory.ts';
import { compile } from '#native/lanes/layout.ts';
import { HEADER_WORDS } from '#native/lanes/record.ts';
import { openWakers, wakersBytes } from '#native/lanes/wakers.ts';
import { OutEnvelope } from '#runtime/mailbox/envelope.ts';

const WORDS = 1 << 15;
const RECORD_WORDS = HEADER_WORDS + 2;
const protocol = compile({ item: { n: u32 } });
const wakers = openWakers(new SharedArrayBuffer(wakersBytes(2)));
const envelope = new OutEnvelope(0, () => 1, false);

const pair = () => {
  const memory = new SharedArrayBuffer(laneBytes(WORDS));
  const end = () => new Lane(memory, { index: 0, from: 0, to: 1 }, wakers);
  const [producer, consumer] = [end(), end()];
  let [sent, received] = [0, 0];
  const send = () => protocol.send(producer, { kind: 'item', n: sent } as never, envelope, 0);
  /** Sends up to `most` messages, reads them all, and returns their number. */
  const burst = (most: number) => {
    const before = sent;
    while (sent - before < most && send()) sent++;
    producer.publish();
    for (let at = consumer.peek(); at >= 0; at = consumer.peek()) {
      if (consumer.i32[at + HEADER_WORDS] !== received++) throw new Error('a wrong message');
      consumer.take(at);
    }
    consumer.release();
    return received - before;
  };
  return { memory, burst, touchedBytes: () => producer.u8.findLastIndex((byte) => byte !== 0) };
};

test.each([1, 7, 50])('bursts of %i messages that are read in time stay in two pages', (size) => {
  const { burst, touchedBytes } = pair();
  for (let k = 0; k < 3000; k += size) expect(burst(size)).toBe(size);
  expect(touchedBytes()).toBeLessThan(7000);
});

test('the whole capacity is available, whatever has passed before', () => {
  const { burst } = pair();
  for (let before = 0; before < 70; before++) {
    burst(before);
    expect(burst(Number.POSITIVE_INFINITY)).toBe(WORDS / RECORD_WORDS);
  }
});

test('the estimate of resident memory follows the largest backlog so far', () => {
  const { memory, burst, touchedBytes } = pair();
  for (const size of [40, 40, 40, 900, 40, 40, 2000, 1]) {
    burst(size);
    expect(Math.floor((residentBytes(memory) - touchedBytes()) / 4096)).toBe(1);
  }
});
