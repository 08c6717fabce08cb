/** A flooded host that is its own name server, and runs a broker to which its node and other nodes connect. */
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import { writeKeyPair } from '#native/crypto.ts';
import { hostCidr, parseIp } from '#proto/ip.ts';
import {
  arrivals,
  attackers,
  type Namespace,
  type Scene,
  scene,
  VICTIM,
} from '#test/kit/machine/namespaces.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { genesis, orderedPolicy, updateOf } from '../../actors/enforcer/policies.ts';
import { agentIn } from './agent.ts';
import { KINDS } from './backends.ts';

/** The port of the broker is not a failsafe port here. */
const BROKER = 8080;
const SENT = 12;
const BUDGET = 3;
const SELF = VICTIM[4];
const [FLOODER, OLD_PEER, NEW_PEER] = [attackers(4, 1), attackers(4, 2), attackers(4, 3)];

/** Asks a name server on the host's own address, which answers that no name exists, and prints how many answers came. */
const LOOKUPS = `
const server = require('node:dgram').createSocket('udp4');
server.on('message', (query, { port, address }) => {
  query.writeUInt16BE(0x8183, 2);
  server.send(query, port, address);
});
server.bind(53, '${SELF}', async () => {
  const resolver = new (require('node:dns').promises.Resolver)({ tries: 1 });
  resolver.setServers(['${SELF}']);
  const asked = Array.from({ length: ${SENT} }, (_, k) => resolver.resolve4(k + '.test').catch(({ code }) => code));
  console.log((await Promise.all(asked)).filter((code) => code === 'ENOTFOUND').length);
  server.close();
});`;

const { added: limit } = orderedPolicy({
  action: 'rate_limit',
  target: { ips: [SELF], protocols: ['udp', 'tcp'], direction: 'ingress' },
  criteria: { attempts_per_window: BUDGET, window_s: 3600 },
});

const connections = async (within: Namespace, from: string, count: number): Promise<string> => {
  const outcomes = new Set<string | number>();
  for (let k = 0; k < count; k++) {
    const flow = { from, to: SELF, port: BROKER };
    outcomes.add(await within.ask({ op: 'tcp', ...flow, timeoutMs: PATIENCE_MS / 2 }));
  }
  return [...outcomes].join();
};

for (const { name, has, needs } of KINDS) {
  describe.skipIf(!has)(`${name} ${needs}`, () => {
    let world: Scene;
    beforeAll(async () => {
      world = await scene([BROKER]);
    });
    afterAll(() => world?.remove());

    test('a limit on the host slows the flood, but neither its own lookups nor its peers', async () => {
      const { attacker: outside, victim: host } = world;
      const folder = temporaryFolder();
      onTestFinished(folder.remove);
      const keyFile = path.join(folder.path, 'agent.pem');
      writeKeyPair(keyFile);
      // The clock has to run, because the agent compares its expiry times with those that the kernel counts down.
      const behindMs = Date.now() - limit.state.committedMs;
      const agent = await agentIn({
        ...{ dataDir: folder.path, genesis, keyFile, netns: host.name },
        now: () => Date.now() - behindMs,
        settings: { backend: name as 'nftables' | 'iptables' },
      });
      onTestFinished(agent.close);
      const own = [hostCidr(parseIp(SELF)!)];
      await agent.tell({
        kind: 'surveyed',
        host: { ...NO_HOST, own, resolvers: own, services: own },
      });
      expect(await connections(outside, OLD_PEER, 1)).toBe('open');
      await agent.receive(updateOf(limit));
      expect(agent.acks()).toEqual(['applied']);
      const flood = { from: FLOODER, to: SELF, port: BROKER };
      expect(await arrivals(outside, host, flood, SENT)).toBeLessThanOrEqual(BUDGET);
      expect(Number(host.exec(process.execPath, '-e', LOOKUPS))).toBe(SENT);
      expect(await connections(host, SELF, SENT)).toBe('open');
      expect(await connections(outside, OLD_PEER, SENT)).toBe('open');
      expect(await connections(outside, NEW_PEER, SENT)).toBe('open');
    });
  });
}
