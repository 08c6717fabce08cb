/** A connection that began at the SYN proxy carries data as any other does. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  attackers,
  give,
  type Namespace,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { bring, entryOf, KINDS } from './backends.ts';

const PORT = 8080;
const FAMILIES = [4, 6] as const;
const target = { ips: [VICTIM[4], VICTIM[6]], protocols: ['tcp'], direction: 'ingress' as const };

const ECHO_SERVICE = `require('node:net').createServer((socket) => socket.on('error', () => {}).pipe(socket))
  .listen(${PORT}, () => console.log('listening'))`;

/** Opens a connection for each pair of addresses, sends every line of its input through all of them, and prints it when all have echoed it. */
const CLIENTS = `const { once } = require('node:events');
const sockets = JSON.parse(process.argv[1]).map(([localAddress, host]) =>
  require('node:net').connect({ localAddress, host, port: ${PORT} }));
require('node:readline').createInterface({ input: process.stdin }).on('line', async (line) => {
  await Promise.all(sockets.map((socket) => (socket.write(line), once(socket, 'data'))));
  console.log(line);
});`;

/** Counts the proxy's answers, which have no window, if they offer the segments that fit into 1400 bytes. */
const COUNTING_OFFERS = `table inet offers { chain input { type filter hook input priority 0
  meta nfproto ipv4 tcp window 0 tcp option maxseg size 1360 counter
  meta nfproto ipv6 tcp window 0 tcp option maxseg size 1340 counter; }; }`;

/** Counts the proxy's answers if they offer no window scale. */
const COUNTING_UNSCALED = `table inet unscaled { chain input { type filter hook input priority 0
  meta nfproto ipv4 tcp flags & syn == syn tcp window 0 tcp option window missing counter
  meta nfproto ipv6 tcp flags & syn == syn tcp window 0 tcp option window missing counter; }; }`;

const startIn = ({ name }: Namespace, ...words: readonly string[]) => {
  const child = spawn('ip', ['netns', 'exec', name, process.execPath, '-e', ...words]);
  onTestFinished(() => void child.kill());
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  return { input: child.stdin, line: async () => (await lines.next()).value };
};

for (const { name, has, needs, backend: backendIn } of KINDS) {
  describe.skipIf(!has)(`${name} ${needs}`, () => {
    let world: Scene;
    beforeAll(async () => {
      world = await scene([]);
    });
    afterAll(() => world?.remove());

    test('connections go on when their limit is released, and when it has ended', async () => {
      const backend = backendIn(world.victim);
      const limit = entryOf({ action: 'rate_limit', target, ttlMs: 600_000 });
      await bring(backend, limit);
      await startIn(world.victim, ECHO_SERVICE).line();
      // Without the kernel's translation of timestamps each connection hangs with a chance of one half, so there are many.
      const pairs = FAMILIES.flatMap((family) =>
        Array.from({ length: 9 }, (_, k) => [attackers(family, k + 1), VICTIM[family]]),
      );
      const clients = startIn(world.attacker, CLIENTS, JSON.stringify(pairs));
      const echoes = async (text: string): Promise<void> => {
        clients.input.write(`${text}\n`);
        expect(await clients.line()).toBe(text);
      };
      await echoes('limited');
      await bring(backend, { ...limit, isReleased: true });
      await echoes('released');
      await backendIn(world.victim).restore([], Date.now());
      await echoes('ended');
    });

    // Larger segments are lost on the way, and the client learns of that only where ICMP reaches it.
    test('the proxy asks for no larger segments than the link of the host carries', async () => {
      const { attacker, victim } = world;
      victim.configure('link set wire mtu 1400');
      await victim.ask({ op: 'listen', port: PORT + 1 });
      await bring(backendIn(victim), entryOf({ action: 'rate_limit', target, ttlMs: 600_000 }));
      attacker.exec('nft', COUNTING_OFFERS);
      for (const family of FAMILIES) {
        const flow = { from: attackers(family, 10), to: VICTIM[family], port: PORT + 1 };
        expect(await attacker.ask({ op: 'tcp', ...flow, timeoutMs: PATIENCE_MS })).toBe('open');
      }
      expect(attacker.exec('nft', 'list table inet offers')).not.toContain('packets 0 ');
    });

    // The host would take the client's scaled window for a few bytes, and send no more than those at a time.
    test('the proxy agrees to no window scale if the host uses none', async () => {
      const { attacker, victim } = world;
      victim.set({ 'ipv4/tcp_window_scaling': 0 });
      await victim.ask({ op: 'listen', port: PORT + 2 });
      give(attacker, 'wire', `${attackers(4, 11)}/24`, `${attackers(6, 11)}/64`);
      await bring(backendIn(victim), entryOf({ action: 'rate_limit', target, ttlMs: 600_000 }));
      attacker.exec('nft', COUNTING_UNSCALED);
      for (const family of FAMILIES) {
        const flow = { from: attackers(family, 11), to: VICTIM[family], port: PORT + 2 };
        expect(await attacker.ask({ op: 'tcp', ...flow, timeoutMs: PATIENCE_MS })).toBe('open');
      }
      expect(attacker.exec('nft', 'list table inet unscaled')).not.toContain('packets 0 ');
    });
  });
}
