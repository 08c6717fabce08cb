/** The backend's view of the firewall's sets when the firewall is slow or rejects writes. */
import { expect, test, vi } from 'vitest';
import { type Backend, NO_PACKETS } from '#actors/enforcer/backends/backend.ts';
import type { Driver } from '#actors/enforcer/backends/driver.ts';
import { ipsetLayout } from '#actors/enforcer/backends/iptables/layout.ts';
import {
  type ClientsSince,
  KNOWN_BEFORE_MS,
  NOTHING_OBSERVED,
} from '#actors/enforcer/backends/policy-effects.ts';
import { reconcile, restore } from '#actors/enforcer/backends/reconciliation.ts';
import { setBackend } from '#actors/enforcer/backends/set-backend.ts';
import type { Contents, SetChange, SetSpec } from '#actors/enforcer/backends/set-elements.ts';
import { err, ok } from '#proto/result.ts';
import { entryOf } from '../../../integration/firewall/backends.ts';

const SLOW_MS = 4000;

/** A fake kernel that each write reaches after `writeMs`, and each read after `readMs`. */
const slowKernel = (slow: { writeMs: number; readMs: number; isOvertaken?: boolean }) => {
  const clock = { nowMs: Date.now() };
  const until = new Map<string, Map<string, number>>();
  const put = (sets: readonly Pick<SetChange, 'set' | 'fresh'>[], atMs: number): void => {
    clock.nowMs += slow.writeMs;
    for (const { set, fresh } of sets) {
      const all = until.get(set.name) ?? new Map<string, number>();
      for (const { key, expiresMs } of fresh) all.set(key, clock.nowMs + expiresMs - atMs);
      until.set(set.name, all);
    }
  };
  const driver: Driver = {
    name: 'iptables',
    layout: ipsetLayout,
    refuses: () => undefined,
    probe: async () => ok(undefined),
    limitations: () => [],
    findsProxy: async () => false,
    trySet: async () => ok(undefined),
    read: async (atMs) => {
      clock.nowMs += slow.readMs;
      const shown = until
        .entries()
        .map(([name, all]): [string, Contents] => [
          name,
          new Map(all.entries().map(([key, untilMs]) => [key, atMs + untilMs - clock.nowMs])),
        ]);
      return ok({
        sets: new Map(shown),
        packets: NO_PACKETS,
        observed: NOTHING_OBSERVED,
        structure: '',
        isOvertaken: slow.isOvertaken === true,
      });
    },
    replace: async (sets, _, atMs) => {
      until.clear();
      put(sets, atMs);
      return ok(undefined);
    },
    remember: async () => ok(undefined),
    change: async (changes, atMs) => {
      put(changes, atMs);
      return ok('');
    },
    remove: async () => ok(undefined),
  };
  const blocked = () => [...until.values()].flatMap((all) => [...all.keys()]).sort();
  const now = () => clock.nowMs;
  return { clock, until, blocked, driver, backend: setBackend(driver, now, [], undefined, now) };
};

test.each([
  { writeMs: SLOW_MS, readMs: 0 },
  { writeMs: 0, readMs: SLOW_MS },
])('what a slow firewall took is in force, and what it lost is not: %o', async (slow) => {
  const { clock, until, backend } = slowKernel({ ...slow });
  const entry = entryOf({ target: { ips: ['192.0.2.7'], direction: 'ingress' } });
  const [outcome] = await backend.restore([entry], clock.nowMs);
  expect(outcome).toMatchObject({ ok: true });
  const inForce = async () => {
    const census = await backend.inspect(clock.nowMs);
    return census.ok ? census.value.ids.size : census.error;
  };
  expect(await inForce()).toBe(1);
  for (const all of until.values()) all.clear();
  expect(await inForce()).toBe(0);
});

test('one more policy that a slow firewall took late is in force, too', async () => {
  const slow = { writeMs: 0, readMs: 0 };
  const { clock, backend } = slowKernel(slow);
  const one = entryOf({ target: { ips: ['192.0.2.7'], direction: 'ingress' } });
  const more = entryOf({ target: { ips: ['192.0.2.8'], direction: 'ingress' } });
  await backend.restore([one], clock.nowMs);
  slow.writeMs = SLOW_MS;
  expect(await backend.change([more], [], clock.nowMs)).toMatchObject([{ ok: true }]);
  const census = await backend.inspect(clock.nowMs);
  expect(census.ok && census.value.ids.size).toBe(2);
});

test.each(['restore', 'change'])(
  'a step of the clock during a %s fails no policy, and hides no element that outlasts its policy',
  async (write) => {
    const step = { writeMs: 0, readMs: 0 };
    const { clock, until, driver } = slowKernel(step);
    const now = () => clock.nowMs;
    const backend = setBackend(driver, now, [], undefined, () => 0);
    const blocks = [OLD, NEW].map((ip) => ({ ...blockOf(ip), expiresMs: now() + 7_200_000 }));
    await backend.restore(blocks.slice(0, 1), now());
    step.writeMs = 3_600_000;
    const written =
      write === 'restore' ? backend.restore(blocks, now()) : backend.change(blocks, [], now());
    expect(await written).toMatchObject([{ ok: true }, { ok: true }]);
    step.writeMs = 0;
    await reconcile(backend, blocks, now);
    const ends = [...until.values()].flatMap((all) => [...all.values()]);
    expect(ends).toEqual(blocks.map(({ expiresMs }) => expiresMs));
  },
);

test('rules of others that came before ours while ours were written are noticed at the next look', async () => {
  const kernel = { writeMs: 0, readMs: 0, isOvertaken: true };
  const { clock, backend } = slowKernel(kernel);
  const entry = entryOf({ target: { ips: ['203.0.113.7'] }, ttlMs: 600_000 });
  expect(await backend.restore([entry], clock.nowMs)).toMatchObject([{ ok: true }]);
  const nothing = { value: { ids: new Set(), foreign: 1 } };
  expect(await backend.inspect(clock.nowMs)).toMatchObject(nothing);
  kernel.isOvertaken = false;
  await backend.restore([entry], clock.nowMs);
  expect(await backend.inspect(clock.nowMs)).toMatchObject({ value: { ids: new Set([entry.id]) } });
});

test('a policy for which no set was left gets the set of one that has ended', async () => {
  const { clock, backend } = slowKernel({ writeMs: 0, readMs: 0 });
  const limits = Array.from({ length: 257 }, (_, k) =>
    entryOf({
      action: 'rate_limit',
      target: { ips: ['192.0.2.7'], direction: 'ingress' },
      criteria: { attempts_per_window: k + 1, window_s: 1 },
    }),
  );
  expect((await backend.restore(limits, clock.nowMs)).at(-1)).toMatchObject({ ok: false });
  await backend.change([], [limits[0]!.id], clock.nowMs);
  expect(await backend.change(limits.slice(-1), [], clock.nowMs)).toMatchObject([{ ok: true }]);
});

const [OLD, REFUSED, NEW] = ['192.0.2.7', '192.0.2.8', '192.0.2.9'];
const blockOf = (ip: string) => entryOf({ target: { ips: [ip], direction: 'ingress' } });

/** An agent has blocked `OLD` and restarts, and the firewall refuses every rewrite that has `REFUSED`. */
const afterFailedRestore = async () => {
  const { clock, blocked, driver, backend: before } = slowKernel({ writeMs: 0, readMs: 0 });
  const old = { ...blockOf(OLD), status: 'failed' as const, appliedAtMs: clock.nowMs };
  await before.restore([old], clock.nowMs);
  const replace: Driver['replace'] = async (sets, ...rest) =>
    JSON.stringify(sets).includes(REFUSED)
      ? err({ code: 'rejected', reason: '' })
      : driver.replace(sets, ...rest);
  const backend = setBackend({ ...driver, replace }, () => clock.nowMs);
  const outcomes = await backend.restore([old, blockOf(REFUSED)], clock.nowMs);
  expect(outcomes).toMatchObject([{ ok: false }, { ok: false }]);
  return { clock, backend, old, blocked };
};

test('a new policy after a failed restore lifts no older block, which the next comparison acknowledges', async () => {
  const { clock, backend, old, blocked } = await afterFailedRestore();
  const next = { ...blockOf(NEW), status: 'applied' as const };
  expect(await backend.change([next], [], clock.nowMs)).toMatchObject([{ ok: true }]);
  expect(blocked()).toEqual([OLD, NEW]);
  const compared = () => reconcile(backend, [old, next], () => clock.nowMs);
  expect(await compared()).toMatchObject({ foreign: 0, outcomes: [{ ok: true }, { ok: true }] });
  expect(await compared()).toMatchObject({ missing: [], isEqual: true });
});

test.each(['is removed', 'expires'])(
  'a block that %s after a failed restore is not written again',
  async (how) => {
    const { clock, backend, old, blocked } = await afterFailedRestore();
    if (how === 'expires') clock.nowMs = old.expiresMs;
    const next = { ...blockOf(NEW), expiresMs: old.expiresMs + 60_000 };
    await backend.change([next], how === 'expires' ? [] : [old.id], clock.nowMs);
    expect(blocked()).toEqual([NEW]);
  },
);

const NO_MODULE = { code: 'no-kernel-support', reason: 'no REJECT' } as const;

/** A kernel that refuses the action `reject`, and the next `kernel.failures` writes, trials and probes. */
const withoutReject = () => {
  const { clock, until, blocked, driver } = slowKernel({ writeMs: 0, readMs: 0 });
  const kernel = { failures: 0 };
  const answer = (sets: readonly SetSpec[]) => {
    if (kernel.failures-- > 0) return err({ code: 'rejected', reason: 'busy' } as const);
    return sets.some(({ effect }) => effect.action === 'reject') ? err(NO_MODULE) : ok(undefined);
  };
  const replace = vi.fn<Driver['replace']>(async (sets, ...rest) => {
    const taken = answer(sets.map(({ set }) => set));
    return taken.ok ? driver.replace(sets, ...rest) : taken;
  });
  const backend = setBackend(
    { ...driver, replace, trySet: async (set) => answer([set]), probe: async () => answer([]) },
    () => clock.nowMs,
  );
  return { clock, until, kernel, replace, backend, blocked };
};

test('a kind of rule that the kernel refuses fails only its own policies, and causes no rewrites', async () => {
  const { clock, until, replace, backend, blocked } = withoutReject();
  const old = { ...blockOf(OLD), status: 'applied' as const };
  const next = { ...blockOf(NEW), status: 'applied' as const };
  const reject = entryOf({ action: 'reject', target: { ips: [REFUSED] } });
  const refused = { ...reject, status: 'failed' as const, appliedAtMs: clock.nowMs };
  const outcomes = [{ ok: true }, NO_MODULE, { ok: true }];
  await backend.restore([old], clock.nowMs);
  expect(await backend.change([refused, next], [], clock.nowMs)).toMatchObject(outcomes.slice(1));
  const compared = () => reconcile(backend, [old, refused, next], () => clock.nowMs);
  replace.mockClear();
  expect(await compared()).toMatchObject({ missing: [refused], foreign: 0, outcomes });
  expect(replace).not.toHaveBeenCalled();
  until.clear();
  expect(await compared()).toMatchObject({ outcomes });
  expect(blocked()).toEqual([OLD, NEW]);
});

test('a firewall that refuses our base rules is at fault although there is no policy, until it takes them', async () => {
  const { clock, kernel, backend } = withoutReject();
  const now = () => clock.nowMs;
  kernel.failures = Number.POSITIVE_INFINITY;
  expect(await restore(backend, [], now)).toMatchObject({ fault: { reason: 'busy' } });
  expect(await reconcile(backend, [], now)).toMatchObject({ fault: { reason: 'busy' } });
  kernel.failures = 0;
  expect(await reconcile(backend, [], now)).toMatchObject({ fault: undefined });
});

test.each([1, 2, 3, 4])('%i failed calls in a row lift no block', async (failures) => {
  const { clock, kernel, backend, blocked } = withoutReject();
  const old = { ...blockOf(OLD), appliedAtMs: clock.nowMs };
  await backend.restore([old], clock.nowMs);
  kernel.failures = failures;
  await backend.restore([old], clock.nowMs);
  kernel.failures = 0;
  await backend.change([blockOf(NEW)], [], clock.nowMs);
  expect(blocked()).toEqual([OLD, NEW]);
});

test('an outage that the probe does not notice lifts no block when it is over', async () => {
  const { clock, blocked, driver } = slowKernel({ writeMs: 0, readMs: 0 });
  let isDown = false;
  const busy = err({ code: 'rejected', reason: 'ip6tables-restore: busy' } as const);
  const replace: Driver['replace'] = async (...given) => (isDown ? busy : driver.replace(...given));
  const trySet: Driver['trySet'] = async ({ family }) =>
    isDown && family === 6 ? busy : ok(undefined);
  const backend = setBackend({ ...driver, replace, trySet }, () => clock.nowMs);
  const old = { ...blockOf('2001:db8::7'), appliedAtMs: clock.nowMs };
  await backend.restore([old], clock.nowMs);
  isDown = true;
  await backend.restore([old], clock.nowMs);
  await backend.change([blockOf(REFUSED)], [], clock.nowMs);
  isDown = false;
  await backend.change([blockOf(NEW)], [], clock.nowMs);
  expect(blocked()).toEqual([NEW, '2001:db8::7']);
});

/** A limit on `OLD`, a client of long standing. nftables loses its counters in a rewrite, and ipset keeps them. */
const countingKernel = async ({ keepsCounters }: { readonly keepsCounters: boolean }) => {
  const { clock, driver: plain } = slowKernel({ writeMs: 0, readMs: 0 });
  const kernel = { packets: 0, hasRules: false };
  const driver: Driver = {
    ...plain,
    read: async (atMs) => {
      const listing = await plain.read(atMs);
      if (!listing.ok || !kernel.hasRules) return ok(undefined);
      const counts = new Map([[OLD, kernel.packets]]);
      const clients = new Map([[OLD, Number.POSITIVE_INFINITY]]);
      const observed = { ...NOTHING_OBSERVED, clients, hits: counts, strangers: counts };
      return ok({ ...listing.value!, observed });
    },
    replace: (...given) => {
      if (!keepsCounters || !kernel.hasRules) kernel.packets = 0;
      kernel.hasRules = true;
      return plain.replace(...given);
    },
    remove: () => {
      kernel.hasRules = false;
      return plain.remove();
    },
  };
  const target = { ips: [OLD], direction: 'ingress' as const };
  const limit = {
    ...entryOf({ action: 'rate_limit', target, ttlMs: 86_400_000 }),
    committedMs: clock.nowMs + KNOWN_BEFORE_MS,
  };
  let stored: ClientsSince = new Map();
  const keep = (clients: ClientsSince): void => {
    stored = clients;
  };
  const start = async (): Promise<Backend> => {
    const backend = setBackend(driver, () => clock.nowMs, [], { recall: () => stored, keep });
    await backend.restore([limit], clock.nowMs);
    return backend;
  };
  const pass = (seconds: number, perS: number): void => {
    clock.nowMs += seconds * 1000;
    kernel.packets += seconds * perS;
  };
  const effectIn = async (backend: Backend) =>
    (await reconcile(backend, [limit], () => clock.nowMs)).effects.get(limit.id);
  const backend = await start();
  await effectIn(backend);
  return { clock, kernel, backend, start, pass, effectIn };
};

test.each([false, true])(
  'a rewrite between two readings loses no packets (counters are kept: %s)',
  async (keepsCounters) => {
    const { clock, backend, pass, effectIn } = await countingKernel({ keepsCounters });
    pass(10, 300);
    await effectIn(backend);
    pass(20, 300);
    await backend.change([blockOf(NEW)], [], clock.nowMs);
    pass(10, 300);
    expect(await effectIn(backend)).toMatchObject({ strangersPerS: 300, knownPackets: 12_000 });
  },
);

test('what ipset counted before a restart is not taken for a new flood', async () => {
  const { start, pass, effectIn } = await countingKernel({ keepsCounters: true });
  pass(60, 300);
  const restarted = await start();
  pass(30, 0);
  expect(await effectIn(restarted)).toMatchObject({ strangersPerS: 0 });
});

test('the time of the brake, in which nothing is counted, does not make a flood seem small', async () => {
  const { backend, pass, effectIn } = await countingKernel({ keepsCounters: false });
  pass(30, 0);
  await effectIn(backend);
  pass(2, 300);
  await backend.clear();
  pass(3600, 300);
  expect(await effectIn(backend)).toMatchObject({ strangersPerS: undefined });
  pass(30, 300);
  expect(await effectIn(backend)).toMatchObject({ strangersPerS: 300, knownPackets: 9600 });
});

test.each([
  { hasRules: true, knownPackets: 9000 },
  { hasRules: false, knownPackets: 0 },
])(
  'a client is old after a restart only if the firewall has kept it: %o',
  async ({ hasRules, knownPackets }) => {
    const { kernel, start, pass, effectIn } = await countingKernel({ keepsCounters: true });
    pass(60, 0);
    kernel.hasRules = hasRules;
    // The client is back before the first inspection.
    const restarted = await start();
    pass(30, 300);
    expect(await effectIn(restarted)).toMatchObject({ knownPackets });
  },
);
