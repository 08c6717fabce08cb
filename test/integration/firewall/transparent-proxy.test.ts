/** A gateway may hand connections for a host behind it to a program of its own (TPROXY). A limit on that host leaves it so. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { describe, expect, onTestFinished, test } from 'vitest';
import { attackers, scene, VICTIM } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { bring, entryOf, KINDS } from './backends.ts';

const GATEWAY = { 4: '10.77.0.254', 6: 'fd77::fe' } as const;
const FAMILIES = [4, 6] as const;
const [ASKED, LISTENING] = [80, 3128];

const DIVERTING = `table inet theirs { chain divert { type filter hook prerouting priority mangle
  iif outside tcp dport ${ASKED} tproxy to :${LISTENING} meta mark set 1; }; }`;

/** Prints the address that each client has asked for. Node cannot set `IP_TRANSPARENT`. */
const LISTENER = `import socket
listener = socket.create_server(('::', ${LISTENING}), family=socket.AF_INET6, dualstack_ipv6=True)
listener.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
print('listening')
while True: print(listener.accept()[0].getsockname()[0].replace('::ffff:', ''))`;

for (const { name, has, needs, backend: backendIn } of KINDS) {
  const title = `${name} ${needs.replace(')', ' and python3)')}`;
  describe.skipIf(!has || !hasPrograms('python3'))(title, () => {
    test('the SYN proxy leaves diverted connections alone, and still guards the address of the gateway', async () => {
      const world = await scene([], { gateway: true });
      onTestFinished(() => world.remove());
      const host = world.gateway!;
      host.exec('nft', DIVERTING);
      for (const family of FAMILIES) {
        host.exec('ip', `-${family}`, ...'rule add fwmark 1 lookup 100'.split(' '));
        host.exec('ip', `-${family}`, ...'route add local default dev lo table 100'.split(' '));
      }
      const child = spawn('ip', ['netns', 'exec', host.name, 'python3', '-uc', LISTENER]);
      onTestFinished(() => void child.kill());
      const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
      await lines.next();
      const ips = FAMILIES.flatMap((family) => [VICTIM[family], GATEWAY[family]]);
      const target = { ips, protocols: ['tcp'], direction: 'ingress' as const };
      await bring(backendIn(host), entryOf({ action: 'rate_limit', target, ttlMs: 600_000 }));
      const proxyCounts = (): string => host.exec('cat', '/proc/net/stat/synproxy');
      const isProxied = async (from: string, to: string, port: number): Promise<boolean> => {
        const before = proxyCounts();
        const flow = { from, to, port, timeoutMs: PATIENCE_MS };
        expect(await world.attacker.ask({ op: 'tcp', ...flow })).toBe('open');
        return proxyCounts() !== before;
      };
      for (const family of FAMILIES) {
        expect(await isProxied(attackers(family, 1), VICTIM[family], ASKED)).toBe(false);
        expect((await lines.next()).value).toBe(VICTIM[family]);
      }
      for (const family of FAMILIES) {
        expect(await isProxied(attackers(family, 2), GATEWAY[family], LISTENING)).toBe(true);
      }
    });
  });
}
