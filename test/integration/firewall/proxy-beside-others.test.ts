/** The SYN proxy of a rate limit does not change which connections succeed. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import { attackers, type Scene, scene, VICTIM } from '#test/kit/machine/namespaces.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { entryOf, hasIptables, KINDS } from './backends.ts';

const HOST = { 4: '10.77.0.254', 6: 'fd77::fe' } as const;
const FAMILIES = [4, 6] as const;
const [OPEN, CLOSED, UNTRACKED, PUBLISHED, REDIRECTED] = [8080, 3306, 8082, 80, 81];
const SILENCE_MS = 300;

/** A usual firewall of a host, and a port that it publishes for a container behind it. */
const THEIRS = `table inet theirs {
  chain raw { type filter hook prerouting priority raw; tcp dport ${UNTRACKED} notrack; }
  chain raw_out { type filter hook output priority raw; tcp sport ${UNTRACKED} notrack; }
  chain translate {
    type nat hook prerouting priority dstnat
    tcp dport ${PUBLISHED} dnat ip to ${VICTIM[4]}:${OPEN}
    tcp dport ${PUBLISHED} dnat ip6 to [${VICTIM[6]}]:${OPEN}
    tcp dport ${REDIRECTED} redirect to :${OPEN}
  }
  chain input {
    type filter hook input priority filter
    iif lo accept
    ct state established,related accept
    ct state invalid drop
    ct state new tcp flags != syn drop
    tcp dport != { ${OPEN}, ${UNTRACKED} } drop
  }
}`;

/**
 * For each backend, a command that marks a client as known just before its ACK reaches our rules, as a parallel
 * connection would, and a command that undoes this.
 */
const OVERTAKING: { readonly [backend: string]: readonly [string, string] } = {
  nftables: [
    `nft 'table inet cybermesh { chain overtaking { type filter hook prerouting priority 0
      tcp flags == ack add @clients4 { ip saddr }; tcp flags == ack add @clients6 { ip6 saddr }; }; }'`,
    `nft 'flush chain inet cybermesh overtaking; delete chain inet cybermesh overtaking'`,
  ],
  iptables: [
    `iptables -t mangle -A INPUT -p tcp --tcp-flags ALL ACK -j SET --add-set cybermesh_clients4 src
    ip6tables -t mangle -A INPUT -p tcp --tcp-flags ALL ACK -j SET --add-set cybermesh_clients6 src`,
    'iptables -t mangle -F; ip6tables -t mangle -F',
  ],
};

for (const { name, has, needs, backend: backendIn, shown } of KINDS) {
  describe.skipIf(!has || !hasIptables)(`${name} ${needs}`, () => {
    let world: Scene;
    let backend: Backend;
    const limit = entryOf({
      action: 'rate_limit',
      target: { ips: [HOST[4], HOST[6]], protocols: ['tcp'], direction: 'ingress' },
      ttlMs: 600_000,
    });
    beforeAll(async () => {
      world = await scene([OPEN], { gateway: true });
      const host = world.gateway!;
      for (const port of [OPEN, CLOSED, UNTRACKED]) await host.ask({ op: 'listen', port });
      host.exec('nft', THEIRS);
      backend = backendIn(host);
      expect(await backend.restore([limit], Date.now())).toMatchObject([{ ok: true }]);
    });
    afterAll(() => world?.remove());

    /** Connects over IPv4 and IPv6. Each test uses its own senders, because a known client bypasses the proxy. */
    const connects = async (sender: number, port: number, timeoutMs = 5000) => {
      const outcomes: unknown[] = [];
      for (const family of FAMILIES) {
        const flow = { from: attackers(family, sender), to: HOST[family], port };
        outcomes.push(await world.attacker.ask({ op: 'tcp', ...flow, timeoutMs }));
      }
      return outcomes;
    };
    /** Counts the connections that reached a service. A client's success proves nothing, because the proxy completes the handshake. */
    const accepted = (side = world.gateway!): number => {
      const [names = '', values = ''] = side.exec('grep', 'Tcp:', '/proc/net/snmp').split('\n');
      return Number(values.split(' ')[names.split(' ').indexOf('PassiveOpens')]);
    };
    const proxyCount = (column: number): number => {
      const [, ...processors] = world.gateway!.exec('cat', '/proc/net/stat/synproxy').split('\n');
      return processors.reduce((sum, one) => sum + Number(`0x${one.split('\t')[column] ?? 0}`), 0);
    };
    const cookies = (): number => proxyCount(1);
    const validCookies = (): number => proxyCount(3);
    /** ACKs with a wrong echo of the timestamp. Older kernels do not check it, and have no such counter. */
    const rejectedAcks = (): string | undefined => {
      const listed = world.gateway!.exec('grep', 'TcpExt:', '/proc/net/netstat');
      const [names = [], values = []] = listed.split('\n').map((line) => line.split(' '));
      return values[names.indexOf('TSEcrRejected')];
    };
    const serves = async (sender: number, port: number, side = world.gateway!): Promise<void> => {
      const before = accepted(side);
      expect(await connects(sender, port)).toEqual(['open', 'open']);
      await vi.waitUntil(() => accepted(side) >= before + 2, PATIENCE_MS);
    };

    test('a port that the firewall of the host opens is reached through the proxy', async () => {
      const before = cookies();
      await serves(1, OPEN);
      expect(cookies()).toBeGreaterThanOrEqual(before + 2);
    });

    // iptables can change a TCP option only in the table `mangle`, where the agent has no rules.
    if (name === 'nftables') {
      test('a service accepts the ACK of the proxy, and so can greet its client at once', async () => {
        const before = rejectedAcks();
        await serves(8, OPEN);
        expect(rejectedAcks()).toBe(before);
      });
    }

    test('a port that the firewall of the host closes stays closed', async () => {
      expect(await connects(2, CLOSED, SILENCE_MS)).toEqual(['timeout', 'timeout']);
    });

    test('a port that is published for a container is reached', () =>
      serves(3, PUBLISHED, world.victim));

    test('a port that is redirected to another one is reached', () => serves(4, REDIRECTED));

    test('a port whose connections are not tracked is left to its service', async () => {
      const before = cookies();
      await serves(5, UNTRACKED);
      expect(cookies()).toBe(before);
    });

    test('a handshake comes to its end though another one has made the client known meanwhile', async () => {
      const [begin, end] = OVERTAKING[name]!;
      world.gateway!.exec('sh', '-ec', begin);
      try {
        await serves(6, OPEN);
      } finally {
        world.gateway!.exec('sh', '-ec', end);
      }
    });

    test('a client that uses a port again is served through the proxy again', async () => {
      const [host, client] = [world.gateway!, world.attacker];
      const flow = { from: attackers(4, 9), to: HOST[4], port: OPEN, timeoutMs: PATIENCE_MS };
      client.set({ 'ipv4/ip_local_port_range': '40000 40000' });
      onTestFinished(() => client.set({ 'ipv4/ip_local_port_range': '32768 60999' }));
      for (let round = 0; round < 2; round++) {
        // A client stays a stranger while the set of known ones is full.
        if (name === 'nftables') host.exec('nft', 'flush set inet cybermesh clients4');
        else host.exec('ipset', 'flush', 'cybermesh_clients4');
        const before = validCookies();
        expect(await client.ask({ op: 'tcp', ...flow, reset: true })).toBe('open');
        await vi.waitUntil(() => validCookies() > before, PATIENCE_MS);
      }
    });

    test('a proxy that somebody has deleted comes back, and it goes with everything else', async () => {
      const host = world.gateway!;
      expect(await reconcile(backend, [limit], Date.now)).toMatchObject({ isEqual: true });
      if (name === 'nftables') host.exec('nft', 'flush chain inet cybermesh late');
      else host.exec('iptables', '-t', 'security', '-F');
      expect(await reconcile(backend, [limit], Date.now)).toMatchObject({ isEqual: false });
      const before = cookies();
      await serves(7, OPEN);
      expect(cookies()).toBeGreaterThanOrEqual(before + 2);
      // The command `panic` makes a backend of its own.
      expect(await backendIn(host).clear()).toMatchObject({ ok: true });
      expect(shown(host)).not.toMatch(/cybermesh/i);
    });
  });
}
