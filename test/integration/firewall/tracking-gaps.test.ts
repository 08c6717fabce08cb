/** Where connection tracking does not see whole connections, a limit harms ordinary clients, and the agent says so. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { LIMITS_UNTRACKED, SEES_ONE_WAY } from '#actors/enforcer/backends/tracking-gaps.ts';
import { ATTACKER, type Scene, scene, VICTIM } from '#test/kit/machine/namespaces.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { entryOf, KINDS } from './backends.ts';

const PORT = 8080;
const FLOW = { from: ATTACKER[4], to: VICTIM[4], port: PORT };
const UNTRACKING = `table ip untracking { chain in {
  type filter hook prerouting priority raw; udp dport ${PORT} notrack; }; }`;

for (const { name, has, needs, backend: backendIn } of KINDS) {
  describe.skipIf(!has)(`${name} ${needs}`, () => {
    let world: Scene;
    const exchange = () =>
      vi.waitUntil(() => world.attacker.pings(FLOW.from, FLOW.to), PATIENCE_MS);
    beforeAll(async () => {
      world = await scene([PORT], { gateway: true });
      // A packet that waits for its neighbour's address may be lost. A ping does not make its sender a known client.
      await exchange();
    });
    afterAll(() => world?.remove());

    /** Puts a limit on the victim into force at the gateway, and sends datagrams that nobody answers. */
    const limited = async () => {
      const backend = backendIn(world.gateway!);
      const target = { ips: [VICTIM[4]], protocols: ['udp'], direction: 'ingress' as const };
      const criteria = { attempts_per_window: 5, window_s: 3600 };
      const limit = entryOf({ action: 'rate_limit', target, criteria, ttlMs: PATIENCE_MS });
      await backend.restore([limit], Date.now());
      await world.attacker.ask({ op: 'udp', ...FLOW, count: 150 });
      const says = (...sentences: readonly string[]) =>
        vi.waitFor(async () => {
          await backend.inspect(Date.now());
          expect(backend.limitations()).toEqual(sentences);
        }, PATIENCE_MS);
      return { says, end: () => backend.change([], [limit.id], Date.now()) };
    };

    test('a gateway with a limit says that it sees no replies, until it sees one', async () => {
      const { says } = await limited();
      await says(SEES_ONE_WAY);
      await exchange();
      await says();
    });

    test('an agent says that a limit drops untracked packets, until the limit ends', async () => {
      world.gateway!.exec('nft', UNTRACKING);
      const { says, end } = await limited();
      await says(LIMITS_UNTRACKED);
      await end();
      await says();
    });
  });
}
