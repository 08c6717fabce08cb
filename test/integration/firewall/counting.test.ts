/** What the firewall counts decides whether a policy is withdrawn or released, so it must be neither wrong nor lost. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { KNOWN_BEFORE_MS } from '#actors/enforcer/backends/policy-effects.ts';
import {
  arrivals,
  attackers,
  CLIENT,
  type Namespace,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { bring, entryOf, hasIptables, KINDS } from './backends.ts';

const PORT = 8080;
const SENT = 5;
const [BLOCKED, LIMITED, OTHER] = [attackers(4, 1), attackers(4, 2), attackers(4, 3)];
const criteria = { attempts_per_window: 1, window_s: 3600 };
/** Turns each request for a connection into a SYN-ACK. The flags are written as raw bits, because `tcp flags set` may have no effect. */
const FORGING_ANSWERS = `table ip forging { chain output { type filter hook output priority 0
  tcp flags == syn @th,104,8 set 0x12; }; }`;

describe.skipIf(!hasIptables)('(needs root and ip and nft and iptables and ipset and ping)', () => {
  let world: Scene;
  beforeAll(async () => {
    world = await scene([PORT], { gateway: true });
  });
  afterAll(() => world?.remove());
  const send = (to: string): Promise<number> =>
    arrivals(world.client!, world.attacker, { from: CLIENT, to, port: PORT }, SENT);

  test.each(KINDS)(
    'with $name, what a gateway stops for its destination does not count against a limit on its sender',
    async ({ backend: backendIn }) => {
      const backend = backendIn(world.gateway!);
      await backend.restore([], Date.now());
      const tcp = { from: CLIENT, to: OTHER, port: PORT, timeoutMs: PATIENCE_MS };
      expect(await world.client!.ask({ op: 'tcp', ...tcp })).toBe('open');
      await backend.inspect(Date.now());
      const target = { ips: [CLIENT], direction: 'ingress' as const };
      // Only the packets to `OTHER` exceed this limit.
      const budget = { ...criteria, attempts_per_window: SENT };
      const limit = {
        ...entryOf({ action: 'rate_limit', target, criteria: budget }),
        committedMs: Date.now() + KNOWN_BEFORE_MS,
      };
      await bring(
        backend,
        limit,
        entryOf({ target: { ips: [BLOCKED], direction: 'egress' } }),
        entryOf({
          action: 'rate_limit',
          criteria,
          target: { ips: [LIMITED], direction: 'egress' },
        }),
      );
      await send(BLOCKED);
      await send(LIMITED);
      await send(OTHER);
      const found = await vi.waitUntil(async () => {
        const seen = await backend.inspect(Date.now());
        return seen.ok && seen.value.packets.rate_limit >= 2 * SENT - 1 && seen.value;
      }, PATIENCE_MS);
      await backend.clear();
      expect(found.effects.get(limit.id)).toMatchObject({ collateralPackets: SENT });
    },
  );

  test.each(KINDS)(
    'with $name, the resets of a victim behind a gateway are limited but are no harm, unlike its own requests',
    async ({ backend: backendIn }) => {
      const { attacker, victim, gateway } = world;
      const backend = backendIn(gateway!);
      await backend.restore([], Date.now());
      const tcp = { op: 'tcp', to: VICTIM[4], port: PORT, timeoutMs: PATIENCE_MS } as const;
      const request = { ...tcp, from: VICTIM[4], to: OTHER };
      expect(await victim.ask(request)).toBe('open');
      await backend.inspect(Date.now());
      const target = { ips: [VICTIM[4]], protocols: ['tcp'], direction: 'ingress' as const };
      const limit = {
        ...entryOf({ action: 'rate_limit', target, criteria }),
        committedMs: Date.now() + KNOWN_BEFORE_MS,
      };
      await bring(backend, limit);
      attacker.exec('nft', FORGING_ANSWERS);
      onTestFinished(() => void attacker.exec('nft', 'delete table ip forging'));
      for (let k = 1; k <= SENT; k++)
        await attacker.ask({ ...tcp, from: attackers(4, k), timeoutMs: 1 });
      const stopped = (packets: number) =>
        vi.waitUntil(async () => {
          const seen = await backend.inspect(Date.now());
          return seen.ok && seen.value.packets.rate_limit >= packets && seen.value;
        }, PATIENCE_MS);
      const flooded = await stopped(SENT - 1);
      await victim.ask({ ...request, timeoutMs: 1 });
      const asked = await stopped(flooded.packets.rate_limit + 1);
      await backend.clear();
      expect(flooded.effects.get(limit.id)?.collateralPackets).toBe(0);
      expect(asked.effects.get(limit.id)?.collateralPackets).toBeGreaterThan(0);
    },
  );

  test.each(KINDS)(
    'with $name, pings meet a limit although they are answered, and the answers to its target do not',
    async ({ backend: backendIn }) => {
      const answered = (from: Namespace, to: string): number => {
        const shown = from.exec('ping', '-n', '-q', '-c', `${SENT}`, '-i', '0.002', to);
        return Number(/(\d+) received/.exec(shown)?.[1]);
      };
      const ips = [VICTIM[4], VICTIM[6]];
      const target = { ips, protocols: ['icmp'], direction: 'ingress' as const };
      const limit = entryOf({ action: 'rate_limit', target, criteria });
      // Neighbour discovery is done first, because pings that wait for it arrive before any of them is answered.
      for (const ip of ips) answered(world.attacker, ip);
      const backend = backendIn(world.victim);
      await backend.restore([limit], Date.now());
      const inward = ips.map((ip) => answered(world.attacker, ip));
      const outward = answered(world.victim, OTHER);
      await backend.clear();
      expect({ inward, outward }).toEqual({ inward: [1, 1], outward: SENT });
    },
  );

  test.each(KINDS)(
    'with $name, senders share the budget of an egress limit although an ingress limit has the same target',
    async ({ backend: backendIn }) => {
      const backend = backendIn(world.gateway!);
      const limitOf = (direction: 'ingress' | 'egress', packets: number) =>
        entryOf({
          action: 'rate_limit',
          criteria: { ...criteria, attempts_per_window: packets },
          target: { ips: [VICTIM[4]], direction },
        });
      await backend.restore([limitOf('ingress', SENT), limitOf('egress', SENT + 1)], Date.now());
      const from = (host: number): Promise<number> =>
        arrivals(
          world.attacker,
          world.victim,
          { from: attackers(4, host), to: VICTIM[4], port: PORT },
          SENT,
        );
      const arrived = [await from(4), await from(5)];
      await backend.clear();
      expect(arrived).toEqual([SENT, 1]);
    },
  );

  test('with nftables, a network that is blocked inside another refills no budget of a limit', async () => {
    const backend = KINDS[0]!.backend(world.gateway!);
    const blockOf = (cidr: string, ttlMs: number) => entryOf({ target: { cidrs: [cidr] }, ttlMs });
    const limit = entryOf({ action: 'rate_limit', criteria, target: { ips: [CLIENT] } });
    await backend.restore([limit, blockOf('192.0.2.0/24', 600_000)], Date.now());
    await send(OTHER);
    const inner = blockOf('192.0.2.64/26', 1_200_000);
    await bring(backend, inner);
    await backend.change([], [inner.id], Date.now());
    const arrived = await send(OTHER);
    await backend.clear();
    expect(arrived).toBe(0);
  });
});
