/** A host with more clients than the firewall remembers. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { iptablesBackend } from '#actors/enforcer/backends/iptables/backend.ts';
import { nftablesBackend } from '#actors/enforcer/backends/nftables/backend.ts';
import { REGULAR_MS } from '#actors/enforcer/backends/regulars.ts';
import { ATTACKER, arrivals, type Scene, scene, VICTIM } from '#test/kit/machine/namespaces.ts';
import { runWith } from '#test/kit/machine/shell.ts';
import { entryOf, KINDS } from './backends.ts';

const PORT = 8080;
const CLIENTS = Array.from({ length: 16_384 }, (_, k) => `10.128.${k >> 8}.${k & 255}`);

for (const { name, has, needs, backend: backendIn } of KINDS) {
  describe.skipIf(!has)(`${name} ${needs}`, () => {
    let world: Scene;
    beforeAll(async () => {
      world = await scene([PORT]);
    });
    afterAll(() => world?.remove());

    test('a regular sender is renewed before the firewall forgets it', async () => {
      const { victim } = world;
      const backend = backendIn(victim);
      await backend.restore([], Date.now());
      const inNft = (set: string, how: string) =>
        victim.exec('nft', `add element inet cybermesh ${set} { 192.0.2.9 ${how} }`);
      if (name === 'nftables') {
        inNft('talkers4', '');
        inNft('clients4', 'timeout 3600s expires 1000s');
      } else {
        victim.exec('ipset', 'add', 'cybermesh_talkers4', '192.0.2.9', 'timeout', '600');
        victim.exec('ipset', 'add', 'cybermesh_clients4', '192.0.2.9', 'timeout', '1000');
      }
      await backend.inspect(Date.now());
      await backend.inspect(Date.now() + REGULAR_MS);
      const shown =
        name === 'nftables'
          ? victim.exec('nft', '-j', 'list set inet cybermesh clients4')
          : victim.exec('ipset', 'save', 'cybermesh_clients4');
      await backend.clear();
      const [, leftS] = /192\.0\.2\.9.*(?:"expires":|timeout) (\d+)/.exec(shown) ?? [];
      expect(Number(leftS)).toBeGreaterThan(1000);
    });

    test('clients stay known over the brake, for the rest of their hour', async () => {
      const { victim } = world;
      const backend = backendIn(victim);
      await backend.restore([], Date.now());
      const isNft = name === 'nftables';
      if (isNft)
        victim.exec('nft', 'add element inet cybermesh clients4 { 192.0.2.8 expires 1000s }');
      else victim.exec('ipset', 'add', 'cybermesh_clients4', '192.0.2.8', 'timeout', '1000');
      await backend.clear();
      await backend.restore([], Date.now());
      const shown = isNft
        ? victim.exec('nft', '-j', 'list set inet cybermesh clients4')
        : victim.exec('ipset', 'save', 'cybermesh_clients4');
      await backend.clear();
      const [, leftS] = /192\.0\.2\.8.*(?:"expires":|timeout) (\d+)/.exec(shown) ?? [];
      expect(Number(leftS)).toBeLessThanOrEqual(1000);
    });

    test('a regular sender for whom there is no room keeps neither the firewall from being read nor others from being remembered', async () => {
      const netns = world.victim.name;
      const options = { failsafe: [], netns, timeoutMs: 60_000, now: Date.now };
      const backend = (name === 'nftables' ? nftablesBackend : iptablesBackend)(options);
      await backend.restore([entryOf({ target: { ips: ['192.0.2.7'] } })], Date.now());
      // With nftables one client is due to be renewed, and there is room for one of two newcomers.
      const elements = [
        `clients4 { 192.0.2.19 timeout 3600s expires 1000s, ${CLIENTS.slice(2).join()} }`,
        'talkers4 { 192.0.2.19, 192.0.2.20 }',
      ].map((one) => `add element inet cybermesh ${one}`);
      const [script, ...words] =
        name === 'nftables'
          ? [elements.join('\n'), 'nft', '-f', '-']
          : [CLIENTS.map((one) => `add cybermesh_clients4 ${one}`).join('\n'), 'ipset', 'restore'];
      runWith(`${script}\n`, 'ip', 'netns', 'exec', netns, ...words);
      const flow = { from: ATTACKER[4], to: VICTIM[4], port: PORT };
      await arrivals(world.attacker, world.victim, flow);
      expect(await backend.inspect(Date.now())).toMatchObject({ ok: true });
      expect(await backend.inspect(Date.now() + REGULAR_MS)).toMatchObject({ ok: true });
      // ipset does not keep to its bound exactly, so it may have taken one more.
      if (name !== 'nftables') return;
      expect(backend.limitations().join()).toContain('regular senders');
      const shown = world.victim.exec('nft', 'list set inet cybermesh clients4');
      expect(/192\.0\.2\.19 [^,]*/.exec(shown)?.[0]).toMatch(/expires (?:[2-5]\dm|1h)/);
      expect(shown.match(/expires/g)?.length).toBe(CLIENTS.length);
    });
  });
}
