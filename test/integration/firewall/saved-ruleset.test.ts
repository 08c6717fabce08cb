/** Operators save their firewall for the next boot. If our rules keep that file from loading, the host boots without a firewall. */
import { expect, onTestFinished, test } from 'vitest';
import { iptablesBackend } from '#actors/enforcer/backends/iptables/backend.ts';
import { nftablesBackend } from '#actors/enforcer/backends/nftables/backend.ts';
import { arrivals, attackers, fresh, isRoot, scene, VICTIM } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { runWith } from '#test/kit/machine/shell.ts';
import { bring, entryOf, hasIptables } from './backends.ts';

const PORT = 8080;
const [CLIENT, STRANGER] = [attackers(4, 1), attackers(4, 2)];

test.skipIf(!isRoot || !hasPrograms('ip', 'nft'))(
  'a ruleset that was saved while the agent was at work loads again (needs root and ip and nft)',
  async () => {
    const { attacker, victim, remove } = await scene([PORT]);
    onTestFinished(remove);
    const backend = nftablesBackend({
      failsafe: [],
      netns: victim.name,
      timeoutMs: 60_000,
      now: Date.now,
    });
    const nft = (script: string) =>
      runWith(script, 'ip', 'netns', 'exec', victim.name, 'nft', '-f', '-');
    await backend.restore([entryOf({ target: { ips: ['192.0.2.7'] } })], Date.now());
    nft(`add element inet cybermesh clients4 { ${CLIENT} timeout 1h expires 30m }`);
    // New kinds of policies make the agent write its table anew, with the clients that it knows.
    const range = { protocols: ['udp'], ports: [{ from: 5000, to: 5100 }] };
    for (const more of [{}, { protocols: ['tcp'], ports: [80] }, range]) {
      await bring(
        backend,
        entryOf({ action: 'rate_limit', target: { ips: [VICTIM[4]], ...more } }),
      );
    }
    expect(victim.exec('nft', 'list set inet cybermesh clients4')).toMatch(/expires (2\d|30)m/);
    expect(
      await attacker.ask({ op: 'tcp', from: CLIENT, to: VICTIM[4], port: PORT, timeoutMs: 60_000 }),
    ).toBe('open');
    await arrivals(attacker, victim, { from: STRANGER, to: VICTIM[4], port: PORT });
    const saved = victim.exec('nft', 'list', 'ruleset');
    expect(() => nft(`flush ruleset\n${saved}`)).not.toThrow();
  },
);

test.skipIf(!hasIptables)(
  'rules of iptables that were saved as the manual says load without our sets (needs root and ip and nft and iptables and ipset and ping)',
  async () => {
    const [before, after] = [fresh('b'), fresh('a')];
    for (const one of [before, after]) onTestFinished(() => one.remove());
    before.exec('iptables', '-A', 'INPUT', '-s', '192.0.2.9', '-j', 'DROP');
    const backend = iptablesBackend({
      failsafe: [],
      netns: before.name,
      timeoutMs: 60_000,
      now: Date.now,
    });
    const target = { ips: [VICTIM[4]], protocols: ['tcp'] };
    await backend.restore([entryOf({ action: 'rate_limit', target })], Date.now());
    const boot = (saving: string) =>
      runWith(
        before.exec('sh', '-c', saving),
        'ip',
        'netns',
        'exec',
        after.name,
        'iptables-restore',
      );
    expect(() => boot('iptables-save')).toThrow();
    boot('iptables-save | grep -v CYBERMESH');
    expect(after.exec('iptables', '-S', 'INPUT')).toContain('192.0.2.9');
  },
);
