import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { inboxOf } from '#actors/telemetry/exporters/inbox.ts';

test('packets are read in their order, with the time at which they came, and none at once', async () => {
  const read: string[] = [];
  const inbox = inboxOf<string>((packet, atMs) => void read.push(`${packet} ${atMs}`), 1_000);
  inbox.put('a', 10, 1);
  inbox.put('b', 10, 2);
  expect(read).toEqual([]);
  expect(inbox.oldestMs()).toBe(1);
  while (inbox.oldestMs() !== undefined) await turn();
  expect(read).toEqual(['a 1', 'b 2']);
});

test('while others come, more are taken than read, up to the bound', async () => {
  const read: number[] = [];
  const inbox = inboxOf<number>((packet) => void read.push(packet), 1_000);
  let came = 0;
  for (let round = 0; round < 10; round += 1) {
    for (let k = 0; k < 32; k += 1) {
      came += 1;
      inbox.put(came, 10, 0);
    }
    // The queue holds at most 1,000 bytes, which is 100 of these packets.
    expect(came - read.length).toBeLessThanOrEqual(100);
    if (round < 3) expect(read.length).toBeLessThan(came / 2);
    await turn();
  }
  while (inbox.oldestMs() !== undefined) await turn();
  expect(read).toEqual(Array.from({ length: came }, (_, k) => k + 1));
});
