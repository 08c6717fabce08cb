import { expect, test } from 'vitest';
import { Account } from '#runtime/metrics/account.ts';
import { metricsBytes, readMetrics, writeMetrics } from '#runtime/metrics/metrics.ts';

const open = () => {
  const memory = new SharedArrayBuffer(metricsBytes());
  return { account: new Account(writeMetrics(memory)), read: () => readMetrics(memory) };
};
const SHORT_MS = 0.0001;

/** Accounts for turns of 64 short messages, after enough single ones that they are no longer timed individually. */
const flood = (account: Account): number => {
  while (account.each) account.time(1, SHORT_MS);
  for (let k = 0; k < 8; k++) account.time(64, 64 * SHORT_MS);
  return account.total;
};

test('short messages are written a few turns at a time, with what they took', () => {
  const { account, read } = open();
  const before = flood(account);
  account.time(30, 30 * SHORT_MS);
  expect(read().counters.messages).toBe(before);
  account.settle();
  expect(read().counters.messages).toBe(before + 30);
  const handling = read().distributions.handling_seconds!;
  expect(handling.count).toBe(before + 30);
  expect(handling.sum).toBeCloseTo(((before + 30) * SHORT_MS) / 1000, 9);
});

test('a long message among short ones is seen as long as it was, and each after it is timed', () => {
  const { account, read } = open();
  const before = flood(account);
  expect(account.each).toBe(false);
  account.time(64, 20 + 63 * SHORT_MS);
  expect(account.each).toBe(true);
  const { atMost, count, sum } = read().distributions.handling_seconds!;
  expect([count, atMost(0.01)]).toEqual([before + 64, before + 63]);
  expect(sum).toBeCloseTo((20 + (before + 63) * SHORT_MS) / 1000, 9);
});

test('what is still open is written when a thread goes to sleep, once', () => {
  const { account, read } = open();
  account.waiting(7);
  account.waiting(3);
  account.time(1, 1);
  account.time(5, SHORT_MS);
  account.settle();
  account.settle();
  expect(read().counters.messages).toBe(6);
  expect(read().gauges.mailbox_depth_max).toBe(7);
});
