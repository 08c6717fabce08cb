/** Durations that exceed what the firewall's tools accept, or for which they keep their state. */
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import {
  ATTACKER,
  arrivals,
  attackers,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { entryOf, KINDS } from './backends.ts';

const PORT = 8080;
const DAY_MS = 86_400_000;
const now = (): number => Date.now();

for (const { name, has, needs, backend: backendIn } of KINDS) {
  describe.skipIf(!has)(`${name} ${needs}`, () => {
    let world: Scene;
    let backend: Backend;
    beforeAll(async () => {
      world = await scene([PORT]);
      backend = backendIn(world.victim);
    });
    afterAll(() => world?.remove());
    const heard = (host: number, sent = 5): Promise<number> => {
      const flow = { from: attackers(4, host), to: VICTIM[4], port: PORT };
      return arrivals(world.attacker, world.victim, flow, sent);
    };

    test('policies of a month and of a year are in force beside one of a minute', async () => {
      const entries = [60_000, 30 * DAY_MS, 366 * DAY_MS].map((ttlMs, k) =>
        entryOf({ target: { ips: [attackers(4, k + 1)], direction: 'ingress' }, ttlMs }),
      );
      const outcomes = await backend.restore(entries, now());
      expect(outcomes).toMatchObject([{ ok: true }, { ok: true }, { ok: true }]);
      expect([await heard(1), await heard(2), await heard(3), await heard(4)]).toEqual([
        0, 0, 0, 5,
      ]);
      expect(await reconcile(backend, entries, now)).toMatchObject({ isEqual: true });
    });

    test('a rate over many years is enforced, or refused alone', async () => {
      const criteria = { attempts_per_window: 3, window_s: 3_000_000_000 };
      const target = { ips: [ATTACKER[4]], direction: 'ingress' as const };
      const entries = [
        entryOf({ action: 'rate_limit', target, criteria }),
        entryOf({ target: { ips: [attackers(4, 2)], direction: 'ingress' } }),
      ];
      const [limit, drop] = await backend.restore(entries, now());
      expect(drop).toMatchObject({ ok: true });
      expect(await heard(2)).toBe(0);
      expect(await heard(1)).toBe(limit?.ok ? 3 : 5);
      expect(limit?.ok).toBe(name === 'nftables');
    });

    test('an allowance that is used up is not whole again after a short pause', async () => {
      const criteria = { attempts_per_window: 60, window_s: 60 };
      const target = { ips: [ATTACKER[4]], direction: 'ingress' as const };
      const outcomes = await backend.restore(
        [entryOf({ action: 'rate_limit', target, criteria })],
        now(),
      );
      expect(outcomes).toMatchObject([{ ok: true }]);
      const sinceMs = now();
      expect(await heard(1, 60)).toBe(60);
      await pause(3000);
      const again = await heard(1, 60);
      // Meanwhile the allowance has refilled by one packet per second.
      expect(again).toBeLessThanOrEqual(Math.ceil((now() - sinceMs) / 1000));
    });
  });
}
