/** Under a flood of forged SYNs against a limited service the host keeps no half-open connections, and clients get in. */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import { NO_PROXY } from '#actors/enforcer/backends/proxy-options.ts';
import { type Served, WEB_PORT } from '#test/kit/harm/commands.ts';
import { type HarmScene, harmScene } from '#test/kit/harm/scene.ts';
import { attackers, type Namespace, VICTIM } from '#test/kit/machine/namespaces.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { bring, entryOf, KINDS } from './backends.ts';

const SYN_RECEIVED = '03';
const QUIET_PORT = 8099;
const CLOSED_PORT = 8100;
const SECOND_ADDRESS = '10.77.9.3';

/** Counts the host's answers to forged ACKs that have passed the proxy. */
const COUNTING_RESETS = `table ip resets { chain output {
  type filter hook output priority 0; ip daddr 198.18.0.0/15 tcp flags == rst counter; }; }`;

/** A service that sends nothing. It prints when it listens, each new connection, and what its clients send. */
const QUIET_SERVICE = `require('node:net').createServer((socket) => {
  console.log('open');
  socket.on('data', (data) => console.log(String(data)));
}).listen(${QUIET_PORT}, () => console.log('listening'))`;

/** Keeps the web service out of connection tracking, as busy servers do. */
const UNTRACKING = `table ip untracking {
  chain inbound { type filter hook prerouting priority raw; tcp dport ${WEB_PORT} notrack; }
  chain outbound { type filter hook output priority raw; tcp sport ${WEB_PORT} notrack; }; }`;

const startIn = ({ name }: Namespace, ...command: readonly string[]) => {
  const child = spawn('ip', ['netns', 'exec', name, ...command]);
  onTestFinished(() => void child.kill());
  return child;
};

/** The firewall's programs refuse every script that mentions the proxy while `work` runs. */
const withoutProxy = async (work: () => Promise<unknown>): Promise<void> => {
  const [folder, { PATH }] = [temporaryFolder(), process.env];
  for (const name of ['nft', 'iptables-restore']) {
    const script = `#!/bin/sh
PATH='${PATH}'
rules=$(cat)
case $rules in *synproxy* | *SYNPROXY*) exit 1 ;; esac
printf '%s\\n' "$rules" | ${name} "$@"`;
    writeFileSync(path.join(folder.path, name), script, { mode: 0o755 });
  }
  process.env.PATH = `${folder.path}:${PATH}`;
  try {
    await work();
  } finally {
    process.env.PATH = PATH;
    folder.remove();
  }
};

for (const { name, has, needs, backend: backendIn } of KINDS) {
  describe.skipIf(!has)(`${name} ${needs}`, () => {
    let scene: HarmScene;
    let backend: Backend;
    beforeAll(async () => {
      scene = await harmScene();
      backend = backendIn(scene.world.victim);
    });
    afterAll(() => scene?.remove());
    const halfOpen = (): number =>
      scene.world.victim
        .exec('cat', '/proc/net/tcp')
        .split('\n')
        .filter((line) => line.trim().split(/\s+/)[3] === SYN_RECEIVED).length;
    const flood = () =>
      scene.attacker.ask({
        ...{ op: 'forge', kind: 'syn', port: WEB_PORT, perS: 1000, to: VICTIM[4], ms: 1000 },
      });

    test('the kernel answers in the place of the service, although the first probe of its proxy failed', async () => {
      const target = { ips: [VICTIM[4]], protocols: ['tcp'], ports: [WEB_PORT] };
      await withoutProxy(() => backend.restore([], Date.now()));
      expect(backend.limitations()).toEqual([NO_PROXY]);
      await bring(
        backend,
        entryOf({ action: 'rate_limit', target: { ...target, direction: 'ingress' } }),
      );
      expect(backend.limitations()).toEqual([]);
      const flooding = flood();
      const served = await scene.clients.ask<Served>({
        ...{ op: 'web', from: [attackers(4, 2), attackers(4, 3)], to: VICTIM[4], count: 20 },
      });
      await flooding;
      expect(served.share).toBe(1);
      expect(halfOpen()).toBeLessThan(20);
      const tracked = scene.world.victim.exec('cat', '/proc/sys/net/netfilter/nf_conntrack_count');
      expect(Number(tracked)).toBeLessThan(200);
      // Without the policy, the flood leaves half-open connections on the host.
      await backend.clear();
      await flood();
      expect(halfOpen()).toBeGreaterThan(200);
    });

    test('a connection that has been idle since before the host tracked connections goes on', async () => {
      await backend.clear();
      let printed = '';
      const prints = (text: string) =>
        vi.waitFor(() => expect(printed).toContain(text), PATIENCE_MS);
      const service = startIn(scene.world.victim, process.execPath, '-e', QUIET_SERVICE);
      service.stdout.on('data', (data) => (printed += data));
      await prints('listening');
      const ips = [VICTIM[4], VICTIM[6]];
      const clients = ips.map((ip) =>
        startIn(scene.world.attacker, 'bash', '-c', `exec cat >/dev/tcp/${ip}/${QUIET_PORT}`),
      );
      await prints('open\nopen');
      const target = { ips, protocols: ['tcp'], direction: 'ingress' as const };
      const limit = entryOf({ action: 'rate_limit', target, ttlMs: PATIENCE_MS });
      await backend.restore([limit], Date.now());
      for (const { stdin } of clients) stdin.write('request');
      await prints('request\nrequest');
    });

    // Otherwise a client that opens two connections from one port, as some NATs do, would get a reset for the second.
    test('an ACK for another service does not count as a repeated one', async () => {
      const { victim } = scene.world;
      victim.configure(`addr add ${SECOND_ADDRESS}/24 dev wire`);
      victim.exec('nft', COUNTING_RESETS);
      onTestFinished(() => void victim.exec('nft', 'delete table ip resets'));
      const resets = () =>
        Number(/packets (\d+)/.exec(victim.exec('nft', 'list table ip resets'))![1]);
      const ips = [VICTIM[4], SECOND_ADDRESS];
      const target = { ips, protocols: ['tcp'], direction: 'ingress' as const };
      await backend.restore([entryOf({ action: 'rate_limit', target })], Date.now());
      // Each flood begins with the same senders. On a busy machine its time may be over before it has sent anything.
      const acks = async (to: string, port: number): Promise<void> => {
        const sent = await scene.attacker.ask({
          op: 'forge',
          kind: 'ack',
          port,
          perS: 500,
          to,
          ms: 20,
        });
        if (sent === 0) await acks(to, port);
      };
      await acks(VICTIM[4], CLOSED_PORT);
      await acks(VICTIM[4], CLOSED_PORT + 1);
      await acks(SECOND_ADDRESS, CLOSED_PORT);
      expect(resets()).toBe(0);
      await acks(VICTIM[4], CLOSED_PORT);
      await vi.waitUntil(() => resets() > 0, PATIENCE_MS);
    });

    test('a client of an untracked port passes the limit once it has been served, and a forged sender does not', async () => {
      const { victim } = scene.world;
      await backend.clear();
      victim.exec('nft', UNTRACKING);
      onTestFinished(() => void victim.exec('nft', 'delete table ip untracking'));
      // The agent would otherwise put back the clients of earlier tests.
      const own = backendIn(victim);
      const target = { ips: [VICTIM[4]], protocols: ['tcp'], direction: 'ingress' as const };
      const criteria = { attempts_per_window: 10, window_s: 3600 };
      await own.restore([entryOf({ action: 'rate_limit', target, criteria })], Date.now());
      const from = [attackers(4, 4)];
      const served = await scene.clients.ask<Served>({ op: 'web', from, to: VICTIM[4], count: 1 });
      expect(served.share).toBe(1);
      await scene.clients.ask({ op: 'web', from, to: VICTIM[4], count: 5 });
      expect(await own.inspect(Date.now())).toMatchObject({
        value: { packets: { rate_limit: 0 } },
      });
      for (const kind of ['syn', 'ack'] as const) {
        const forgery = { kind, port: WEB_PORT, perS: 500 };
        await scene.attacker.ask({ op: 'forge', ...forgery, to: VICTIM[4], ms: 50 });
      }
      const known =
        name === 'nftables'
          ? victim.exec('nft', 'list set inet cybermesh clients4')
          : victim.exec('ipset', 'list', 'cybermesh_clients4');
      expect(known.match(/(?:\d+\.){3}\d+/g)).toEqual(from);
    });

    test('a limit does not seem idle under a flood of ACKs, which end at the proxy', async () => {
      const target = { ips: [VICTIM[4]], protocols: ['tcp'], direction: 'ingress' as const };
      const limit = entryOf({ action: 'rate_limit', target });
      await backend.restore([limit], Date.now());
      await scene.attacker.ask({
        ...{ op: 'forge', kind: 'ack', port: WEB_PORT, perS: 1000, to: VICTIM[4], ms: 200 },
      });
      const seen = await backend.inspect(Date.now());
      expect(seen.ok && seen.value.effects.get(limit.id)?.strangersPerS).toBeGreaterThan(0);
    });
  });
}
