/** Where connection tracking does not see whole connections, a limit harms ordinary clients, and the agent says so. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { LIMITS_UNTRACKED, SEES_ONE_WAY } from '#actors/enforcer/backends/tracking-gaps.ts';
import { ATTACKER, link, type Scene, scene, VICTIM } from '#test/kit/machine/namespaces.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { entryOf, KINDS } from './backends.ts';

const PORT = 8080;
const FLOW = { from: ATTACKER[4], to: VICTIM[4], port: PORT };
const UNTRACKING = `table ip untracking { chain inbound {
  type filter hook prerouting priority raw; udp dport ${PORT} notrack; }; }`;
/** Turns pings into queries for multicast listeners, which the kernel never tracks. */
const QUERYING = `table ip6 querying { chain outbound {
  type filter hook postrouting priority 0; icmpv6 type echo-request icmpv6 type set 130; }; }`;

for (const { name, has, needs, backend: backendIn } of KINDS) {
  describe.skipIf(!has)(`${name} ${needs}`, () => {
    let world: Scene;
    const exchange = (family: 4 | 6 = 4) =>
      vi.waitUntil(() => world.attacker.pings(ATTACKER[family], VICTIM[family]), PATIENCE_MS);
    const flood = () => world.attacker.ask({ op: 'udp', ...FLOW, count: 150 });
    beforeAll(async () => {
      world = await scene([PORT], { gateway: true });
      // A packet that waits for its neighbour's address may be lost. A ping does not make its sender a known client.
      await exchange(4);
      await exchange(6);
    });
    afterAll(() => world?.remove());

    /** Puts a limit on the victim into force at the gateway. */
    const limited = async (ip: string, protocols?: string[]) => {
      const target = { ips: [ip], ...(protocols && { protocols }), direction: 'ingress' as const };
      const criteria = { attempts_per_window: 5, window_s: 3600 };
      const limit = entryOf({ action: 'rate_limit', target, criteria, ttlMs: PATIENCE_MS });
      // The agent would otherwise take over the counters and clients of earlier tests.
      await backendIn(world.gateway!).clear();
      const own = backendIn(world.gateway!);
      await own.restore([limit], Date.now());
      /** Returns the limitations once the limit has dropped packets. */
      const said = async () => {
        await vi.waitUntil(async () => {
          const seen = await own.inspect(Date.now());
          return seen.ok && seen.value.packets.rate_limit > 0;
        }, PATIENCE_MS);
        return own.limitations();
      };
      return { said, end: () => own.change([], [limit.id], Date.now()) };
    };

    test('a flood that nobody answers is not taken for a sign of another route', async () => {
      const { said } = await limited(VICTIM[4], ['udp']);
      await flood();
      expect(await said()).toEqual([]);
    });

    test('ICMPv6 that the kernel never tracks is not taken for a sign of a notrack rule', async () => {
      const { said } = await limited(VICTIM[6]);
      world.attacker.exec('nft', QUERYING);
      world.attacker.exec('sh', '-c', `ping -q -c 20 -l 20 -W 0.01 ${VICTIM[6]} || true`);
      expect(await said()).toEqual([]);
    });

    test('a gateway with a limit says that it sees no replies, until it sees one', async () => {
      const { attacker, victim } = world;
      const { said } = await limited(VICTIM[4], ['udp']);
      link(attacker, 'back', victim, 'back');
      attacker.set({ 'ipv4/conf/all/rp_filter': 0, 'ipv4/conf/back/rp_filter': 0 });
      victim.set({ 'ipv4/conf/all/rp_filter': 0, 'ipv4/conf/wire/rp_filter': 0 });
      victim.configure(`route add ${ATTACKER[4]} dev back`);
      await flood();
      for (let k = 0; k < 100; k++)
        await attacker.ask({ op: 'tcp', ...FLOW, timeoutMs: PATIENCE_MS });
      expect.soft(await said()).toEqual([SEES_ONE_WAY]);
      victim.configure('link del back');
      await exchange();
      expect(await said()).toEqual([]);
    });

    test('an agent says that a limit drops untracked packets, until the limit ends', async () => {
      world.gateway!.exec('nft', UNTRACKING);
      const { said, end } = await limited(VICTIM[4], ['udp']);
      await flood();
      expect(await said()).toEqual([LIMITS_UNTRACKED]);
      await end();
      expect(await said()).toEqual([]);
    });
  });
}
