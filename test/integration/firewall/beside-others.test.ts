/** Other programs that change the firewall of a gateway, and hosts whose kernel lacks a part of it. */
import { chmodSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import {
  ATTACKER,
  arrivals,
  fresh,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { bring, entryOf, hasIptables, inForce, KINDS } from './backends.ts';

const PORT = 8080;
const now = (): number => Date.now();
const banned = (family: 4 | 6 = 4) =>
  entryOf({ target: { ips: [ATTACKER[family]], direction: 'ingress' } });

/** What dockerd puts before all other rules when it starts again, with a published port of the container behind `inside`. */
const DOCKER = `
iptables -N DOCKER
iptables -N DOCKER-USER
iptables -A DOCKER-USER -j RETURN
iptables -A DOCKER -d ${VICTIM[4]}/32 ! -i inside -o inside -p tcp --dport ${PORT} -j ACCEPT
iptables -I FORWARD -o inside -j DOCKER
iptables -I FORWARD -o inside -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
iptables -I FORWARD -i inside ! -o inside -j ACCEPT
iptables -I FORWARD -j DOCKER-USER`;

for (const { name, has, needs, backend: backendIn } of KINDS) {
  describe.skipIf(!has || !hasIptables)(`${name} ${needs}`, () => {
    let world: Scene;
    let backend: Backend;
    beforeAll(async () => {
      world = await scene([PORT], { gateway: true });
      backend = backendIn(world.gateway!);
    });
    afterAll(() => world?.remove());
    const connects = () =>
      world.attacker.ask({
        ...{ op: 'tcp', from: ATTACKER[4], to: VICTIM[4], port: PORT, timeoutMs: 300 },
      });

    test('a banned address stays banned within one comparison after docker has put its rules first', async () => {
      const entries = [banned()];
      expect(await connects()).toBe('open');
      await backend.restore(entries, now());
      expect(await connects()).toBe('timeout');
      world.gateway!.exec('sh', '-ec', DOCKER);
      const isOpen = (await connects()) === 'open';
      // A table of our own does not care about the rules of others.
      expect(isOpen).toBe(name === 'iptables');
      expect(await inForce(backend)).toEqual(isOpen ? [] : [entries[0]!.id]);
      await reconcile(backend, entries, now);
      expect(await connects()).toBe('timeout');
      expect(await reconcile(backend, entries, now)).toMatchObject({ isEqual: true });
      const theirs = world.gateway!.exec('iptables', '-S', 'FORWARD').split('\n');
      expect(theirs.filter((rule) => /DOCKER|inside/.test(rule))).toEqual([
        '-A FORWARD -j DOCKER-USER',
        '-A FORWARD -i inside ! -o inside -j ACCEPT',
        '-A FORWARD -o inside -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT',
        '-A FORWARD -o inside -j DOCKER',
      ]);
    });
  });
}

describe.skipIf(!hasIptables)(
  'iptables (needs root and ip and nft and iptables and ipset and ping)',
  () => {
    const [kind] = KINDS.filter(({ name }) => name === 'iptables');
    let world: Scene;
    beforeAll(async () => {
      world = await scene([PORT]);
    });
    afterAll(() => world?.remove());

    test('on a host without IPv6 policies are enforced for IPv4, and the agent says so', async () => {
      const folder = temporaryFolder();
      const before = process.env.PATH;
      for (const program of ['ip6tables-save', 'ip6tables-restore']) {
        const file = path.join(folder.path, program);
        // This is the program's exact message after a boot with ipv6.disable=1.
        const text = `${program} v1.8.9 (legacy): Cannot initialize: Address family not supported by protocol`;
        writeFileSync(file, `#!/bin/sh\necho '${text}' >&2\nexit 1\n`);
        chmodSync(file, 0o755);
      }
      const backend = kind!.backend(world.victim);
      const heard = (): Promise<number> =>
        arrivals(world.attacker, world.victim, { from: ATTACKER[4], to: VICTIM[4], port: PORT });
      const entries = [banned(), banned(6)];
      try {
        process.env.PATH = `${folder.path}:${before}`;
        expect(await backend.probe()).toEqual({ ok: true, value: undefined });
        expect(backend.limitations()).toEqual([expect.stringMatching(/no IPv6.*IPv4 only/)]);
        await bring(backend, ...entries);
        expect(await heard()).toBe(0);
        expect(await reconcile(backend, entries, now)).toMatchObject({ isEqual: true });
      } finally {
        process.env.PATH = before;
        folder.remove();
      }
      // IPv6 is available now, as if its kernel module had been loaded.
      const found = await reconcile(backend, entries, now);
      expect(found.outcomes).toMatchObject([{ ok: true }, { ok: true }]);
      expect(backend.limitations()).toEqual([]);
      const flow = { from: ATTACKER[6], to: VICTIM[6], port: PORT };
      expect(await arrivals(world.attacker, world.victim, flow)).toBe(0);
      expect(await backend.clear()).toMatchObject({ ok: true });
      expect(await heard()).toBe(5);
    });
  },
);

/** A namespace without links, for tests that send no packets. */
const emptyHost = (name: string) => {
  const host = fresh('host');
  onTestFinished(() => host.remove());
  return { host, backend: KINDS.find((one) => one.name === name)!.backend(host) };
};

describe.skipIf(!hasIptables)(
  'tables with a flag (needs root and ip and nft and iptables and ipset and ping)',
  () => {
    test('nftables takes policies beside a dormant table of another program', async () => {
      const { host, backend } = emptyHost('nftables');
      const entries = [banned(), entryOf({ target: { ips: ['192.0.2.7'], direction: 'ingress' } })];
      await bring(backend, entries[0]!);
      host.exec('nft', 'add table inet others { flags dormant; }');
      await bring(backend, entries[1]!);
      expect(await reconcile(backend, entries, now)).toMatchObject({ isEqual: true });
    });

    test('our table is in force again one comparison after somebody has made it dormant', async () => {
      const { host, backend } = emptyHost('nftables');
      const entries = [banned()];
      await bring(backend, ...entries);
      host.exec('nft', 'add table inet cybermesh { flags dormant; }');
      expect(await reconcile(backend, entries, now)).toMatchObject({ missing: entries });
      expect(host.exec('nft', 'list', 'ruleset')).not.toContain('dormant');
    });
  },
);

test.skipIf(!hasIptables)(
  'iptables repairs, removes and restores its rules in a table that it cannot list (needs root and ip and nft and iptables and ipset and ping)',
  async () => {
    const { host, backend } = emptyHost('iptables');
    const jumps = () => host.exec('nft', 'list chain ip filter INPUT').match(/CYBERMESH/g) ?? [];
    const entries = [banned()];
    await bring(backend, ...entries);
    // This is the usual first rule of a native nftables firewall. iptables cannot represent it.
    host.exec('nft', 'add rule ip filter INPUT ct state vmap { established : accept }');
    await backend.restore(entries, now());
    expect(jumps()).toHaveLength(1);
    expect(backend.limitations().join()).toContain('backend nftables');
    host.exec('iptables', '-D', 'INPUT', '-j', 'CYBERMESH-INPUT');
    expect(await reconcile(backend, entries, now)).toMatchObject({ missing: entries });
    expect(await reconcile(backend, entries, now)).toMatchObject({ isEqual: true });
    // Earlier releases have added a jump with each rewrite.
    host.exec('iptables', '-I', 'INPUT', '-j', 'CYBERMESH-INPUT');
    expect(await backend.clear()).toMatchObject({ ok: true });
    expect(host.exec('nft', 'list', 'ruleset')).not.toContain('CYBERMESH');
    expect(host.exec('ipset', 'list', '-n')).toBe('');
    // None of our chains is there now, as at the first start on such a host.
    expect(await reconcile(backend, entries, now)).toMatchObject({ outcomes: [{ ok: true }] });
    expect(jumps()).toHaveLength(1);
  },
);
