/** What the counters of the firewall say about each policy. */
import { expect, test } from 'vitest';
import { NOTHING_OBSERVED, policyEffects } from '#actors/enforcer/backends/policy-effects.ts';
import { entryOf, type Wish } from '../../../integration/firewall/backends.ts';

const TARGET = '192.0.2.7';

test.each([
  { direction: 'ingress', knownPackets: 50 },
  { direction: 'egress', knownPackets: 0 },
] as const)(
  'a limit on $direction traffic is not idle while it meters packets',
  ({ direction, knownPackets }) => {
    const entry = entryOf({ action: 'rate_limit', target: { ips: [TARGET], direction } });
    const { committedMs } = entry;
    const effects = policyEffects();
    const known = { ...NOTHING_OBSERVED, clients: new Map([[TARGET, Number.POSITIVE_INFINITY]]) };
    effects.observe(known, committedMs - 600_000);
    effects.put(entry, committedMs);
    const counts = { strangers: new Map([[TARGET, 20_000]]), hits: new Map([[TARGET, 50]]) };
    effects.observe({ ...known, ...counts }, committedMs + 10_000);
    expect(effects.effects().get(entry.id)).toMatchObject({ strangersPerS: 2000, knownPackets });
  },
);

test('a limit whose packets cannot be counted for lack of room does not seem idle', () => {
  const counted = Array.from({ length: 16_384 }, (_, k) => `10.128.${k >> 8}.${k & 255}`);
  const limits = [`${TARGET}/32`, '10.128.0.0/16', '10.128.0.0/32', '2001:db8::7/128'].map((cidr) =>
    entryOf({ action: 'rate_limit', target: { cidrs: [cidr], direction: 'ingress' } }),
  );
  const effects = policyEffects();
  for (const limit of limits) effects.put(limit, 0);
  effects.note(NOTHING_OBSERVED, 0);
  const idleWith = (addresses: readonly string[], atMs: number): readonly boolean[] => {
    const strangers = new Map(addresses.map((address) => [address, 0]));
    effects.observe({ ...NOTHING_OBSERVED, strangers }, atMs);
    return limits.map(({ id }) => effects.effects().get(id)?.strangersPerS === 0);
  };
  // The third limit has its counter, and the fourth one has room in the set of its own family.
  expect(idleWith(counted, 10_000)).toEqual([false, false, true, true]);
  expect(idleWith(counted.slice(1), 20_000)).toEqual([true, true, true, true]);
});

test('a limit does not seem idle while there is no room to count its translated packets', () => {
  const limit = entryOf({ action: 'rate_limit', target: { ips: [TARGET], direction: 'ingress' } });
  const effects = policyEffects();
  effects.put(limit, 0);
  effects.note(NOTHING_OBSERVED, 0);
  const pairs = Array.from({ length: 16_384 }, (_, k) => `10.128.${k >> 8}.${k & 255} . 10.0.0.1`);
  const isIdleWith = (keys: readonly string[], atMs: number): boolean => {
    // The address has a counter for the packets that are not translated.
    const strangers = new Map([TARGET, ...keys].map((key) => [key, 0]));
    effects.observe({ ...NOTHING_OBSERVED, strangers }, atMs);
    return effects.effects().get(limit.id)?.strangersPerS === 0;
  };
  expect([isIdleWith(pairs, 10_000), isIdleWith(pairs.slice(1), 20_000)]).toEqual([false, true]);
});

const INBOUND = { ips: [TARGET], direction: 'ingress' as const };
const LIMIT: Wish = { action: 'rate_limit', target: INBOUND };

/** Policies against a client that the host has known for long. `stop` adds 50 stopped packets and returns each policy's count. */
const againstClient = (...wishes: readonly Wish[]) => {
  const entries = wishes.map(entryOf);
  const effects = policyEffects();
  const known = { ...NOTHING_OBSERVED, clients: new Map([[TARGET, Number.POSITIVE_INFINITY]]) };
  effects.observe(known, 0);
  for (const entry of entries) effects.put(entry, entry.committedMs);
  let packets = 0;
  const stop = (): readonly number[] => {
    packets += 50;
    effects.observe({ ...known, hits: new Map([[TARGET, packets]]) }, Date.now());
    return entries.map(({ id }) => effects.effects().get(id)?.knownPackets ?? 0);
  };
  return { entries, effects, stop };
};

test.each<readonly [string, Wish, readonly number[]]>([
  ['a block of the address', { target: INBOUND }, [0, 50]],
  ['a block of its network', { action: 'reject', target: { cidrs: ['192.0.2.0/24'] } }, [0, 50]],
  ['a block of one port', { target: { ...INBOUND, ports: [25] } }, [50, 50]],
  ['a block of what is sent to it', { target: { ...INBOUND, direction: 'egress' } }, [50, 0]],
  ['a dry run', { target: INBOUND, dryRun: true }, [50, 0]],
  ['an allowance', { action: 'allow', target: INBOUND }, [50, 0]],
])('beside %s, packets count only for the policies that can have stopped them', (_, other, due) => {
  expect(againstClient(LIMIT, other).stop()).toEqual(due);
});

test('the last packets of a block that has ended do not count against a limit', () => {
  const { entries, effects, stop } = againstClient(LIMIT, { target: INBOUND });
  stop();
  effects.drop(entries[1]!.id);
  expect([stop()[0], stop()[0]]).toEqual([0, 50]);
});

test.each([
  ['is still in force', false],
  ['has ended', true],
])('a new limit is not charged with what an older one stopped, which %s', (_, hasEnded) => {
  const { entries, effects, stop } = againstClient(LIMIT);
  stop();
  if (hasEnded) effects.drop(entries[0]!.id);
  const next = entryOf(LIMIT);
  effects.put(next, next.committedMs);
  const charged = (): number | undefined => {
    stop();
    return effects.effects().get(next.id)?.collateralPackets;
  };
  expect([charged(), charged()]).toEqual([0, 50]);
});

test('among many blocks, forty limits on the same clients cost about as much as one', () => {
  const addresses = (net: number, length: number): string[] =>
    Array.from({ length }, (_, k) => `10.${net}.${k >> 8}.${k & 255}`);
  const block = entryOf({ target: { ips: addresses(2, 2000), direction: 'ingress' } });
  const limit = entryOf({ action: 'rate_limit', target: { cidrs: ['10.1.0.0/16'] } });
  const hits = new Map(addresses(1, 200).map((address) => [address, 1]));
  const usWith = (limits: number): number => {
    const effects = policyEffects();
    effects.note(NOTHING_OBSERVED, 0);
    effects.put(block, 0);
    for (let k = 0; k < limits; k++) effects.put({ ...limit, id: `limit-${k}` }, 0);
    const before = process.threadCpuUsage();
    effects.observe({ ...NOTHING_OBSERVED, hits }, 1000);
    const { user, system } = process.threadCpuUsage(before);
    return user + system;
  };
  // The kernel may count in ticks, so a short run can seem to take no time.
  const oneUs = Math.max(10_000, usWith(1));
  expect(usWith(40)).toBeLessThan(5 * oneUs);
});
