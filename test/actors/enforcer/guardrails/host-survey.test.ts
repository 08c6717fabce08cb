import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import path from 'node:path';
import fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { auditFile, engageBrake, readBrake, releaseBrake } from '#actors/enforcer/brake/file.ts';
import { parseSockets, servicesOf } from '#actors/enforcer/guardrails/connections.ts';
import { surveyor } from '#actors/enforcer/guardrails/host-survey.ts';
import {
  checkProtectedAddresses,
  cutOffPeers,
  type HostNetwork,
  NO_HOST,
  PEERS_MIN,
} from '#actors/enforcer/guardrails/protected-addresses.ts';
import { parseResolvers } from '#actors/enforcer/guardrails/resolvers.ts';
import { formatIp, hostCidr, parseIp } from '#proto/ip.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const SEED = 20_261_229;
const at = (text: string) => hostCidr(parseIp(text)!);
const around: HostNetwork = {
  own: [at('192.0.2.10'), at('2001:db8::10')],
  gateways: [at('192.0.2.1')],
  resolvers: [at('192.0.2.53')],
  admins: [at('198.51.100.20')],
  services: [at('198.51.100.92')],
  peers: [],
};
const rule = (
  target: PolicyRule['target'],
  action: PolicyRule['action'] = 'drop',
  dryRun = false,
): PolicyRule => ({
  policy_id: 'p',
  rule_type: 'block',
  action,
  target,
  guardrails: { ttl_seconds: 60, dry_run: dryRun },
});
const code = (one: PolicyRule, where = around, shareMax = 0.5): string => {
  const cut = cutOffPeers([], where);
  const checked = checkProtectedAddresses(one, where, cut, shareMax);
  return checked.ok ? 'allowed' : checked.error.code;
};

test('own addresses, the gateway, resolvers, admins and what the node needs are never cut off, alone or in a network', () => {
  expect(code(rule({ ips: ['192.0.2.10'] }))).toBe('own-address');
  expect(code(rule({ ips: ['2001:db8::10'] }, 'reject'))).toBe('own-address');
  expect(code(rule({ ips: ['192.0.2.1'] }))).toBe('default-gateway');
  expect(code(rule({ ips: ['192.0.2.53'] }))).toBe('dns-server');
  expect(code(rule({ ips: ['198.51.100.20'] }))).toBe('admin-session');
  expect(code(rule({ ips: ['198.51.100.92'] }))).toBe('node-service');
  expect(code(rule({ cidrs: ['198.51.100.0/24'] }))).toBe('admin-session');
  expect(code(rule({ ips: ['198.51.100.21'] }))).toBe('allowed');
});

test('a host may slow what comes to its own address, and dry runs harm nobody', () => {
  const own: PolicyRule['target'] = { ips: ['192.0.2.10'], direction: 'ingress' };
  expect(code(rule(own, 'rate_limit'))).toBe('allowed');
  expect(code(rule({ ...own, direction: 'egress' }, 'rate_limit'))).toBe('own-address');
  expect(code(rule({ ips: ['192.0.2.1'] }, 'drop', true))).toBe('allowed');
});

test('a host that is its own name server, broker and ssh client may slow what comes to it, and no more', () => {
  const self = at('192.0.2.10');
  const host = {
    ...around,
    resolvers: [self, ...around.resolvers],
    services: [self, ...around.services],
    admins: [self, ...around.admins],
  };
  const limit = (cidr: string) =>
    code(rule({ cidrs: [cidr], direction: 'ingress' }, 'rate_limit'), host);
  expect(limit('192.0.2.10/32')).toBe('allowed');
  expect(limit('192.0.2.53/32')).toBe('dns-server');
  expect(limit('198.51.100.92/32')).toBe('node-service');
  expect(code(rule({ ips: ['192.0.2.10'] }, 'rate_limit'), host)).toBe('own-address');
});

test('who has not seen its host blocks nothing on it', () => {
  const blind = { ...NO_HOST, unseen: 'install iproute2' };
  expect(code(rule({ ips: ['198.51.100.21'] }), blind)).toBe('host-unseen');
  expect(code(rule({ ips: ['198.51.100.21'] }, 'drop', true), blind)).toBe('allowed');
  expect(code(rule({ ips: ['198.51.100.21'] }, 'remove'), blind)).toBe('allowed');
});

test('no more than a share of the peers seen lately is cut off, all policies together', () => {
  const peers = Array.from({ length: PEERS_MIN }, (_, k) => parseIp(`203.0.113.${k}`)!);
  const busy = { ...NO_HOST, peers };
  expect(code(rule({ cidrs: ['203.0.113.0/29'] }), busy)).toBe('allowed');
  expect(code(rule({ cidrs: ['203.0.113.0/28'] }), busy)).toBe('too-many-peers');
  expect(code(rule({ cidrs: ['203.0.113.0/28'] }, 'drop', true), busy)).toBe('allowed');
  expect(code(rule({ cidrs: ['203.0.113.0/28'] }), { ...busy, peers: peers.slice(1) })).toBe(
    'allowed',
  );
  expect(code(rule({ cidrs: ['203.0.113.0/28'] }, 'reject'), busy)).toBe('too-many-peers');
  expect(code(rule({ cidrs: ['203.0.113.0/28'] }, 'rate_limit'), busy)).toBe('allowed');
  const cut = cutOffPeers([rule({ cidrs: ['203.0.113.0/29'] })], busy);
  const more = checkProtectedAddresses(rule({ cidrs: ['203.0.113.8/29'] }), busy, cut, 0.5);
  expect(more).toMatchObject({ error: { code: 'too-many-peers' } });
  const same = checkProtectedAddresses(rule({ ips: ['203.0.113.3'] }), busy, cut, 0.1);
  expect(same.ok).toBe(true);
});

test('established connections are read as the kernel prints them', async () => {
  const tcp = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:0016 076433C6:9C40 01 00000000:00000000 00:00000000 00000000     0        0 4711 1
   1: 00000000:0016 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4712 1
   2: B80D0120000000000000000001000000:0050 B80D0120000000000000000002000000:0051 01 0:0 00:0 0  0  0 4713 1`;
  const { open } = await parseSockets(tcp);
  const seen = open.map((one) => [formatIp(one.peer), one.localPort, one.inode]);
  expect(seen).toEqual([
    ['198.51.100.7', 22, '4711'],
    ['2001:db8::2', 80, '4713'],
  ]);
  const resolvers = parseResolvers(
    '# x\nnameserver 192.0.2.53\nnameserver fe80::1%eth0\nsearch x\n',
  );
  expect(resolvers.map(formatIp)).toEqual(['192.0.2.53', 'fe80::1']);
});

test(`any table of sockets is read whole, and no damage to it throws (seed ${SEED})`, async () => {
  const bytes = (length: number) => fc.uint8Array({ minLength: length, maxLength: length });
  const socket = fc.tuple(fc.oneof(bytes(4), bytes(16)), fc.nat(65_535), fc.nat(11), fc.nat());
  const digits = (value: number, count: number) => value.toString(16).padStart(count, '0');
  const property = fc.asyncProperty(
    fc.array(socket),
    fc.nat(),
    fc.string(),
    async (all, cut, noise) => {
      const lines = all.map(([peer, port, state, inode], k) => {
        const words = Buffer.from(peer).swap32().toString('hex');
        const ends = `${words}:${digits(port, 4)} ${words}:0050 ${digits(state, 2)}`.toUpperCase();
        return `${k}: ${ends} 00000000:00000000 00:00000000 00000000  1000        0 ${inode} 1 0`;
      });
      const text = lines.join('\n');
      const { open } = await parseSockets(text);
      expect(open.map(({ peer, localPort, inode }) => [peer, localPort, inode])).toEqual(
        all
          .filter(([, , state]) => state === 1)
          .map(([peer, port, , inode]) => [
            peer.length === 4 ? parseIp(peer.join('.')) : peer,
            port,
            String(inode),
          ]),
      );
      const at = cut % (text.length + 1);
      await parseSockets(text.slice(0, at) + noise + text.slice(at));
    },
  );
  await fc.assert(property, { seed: SEED });
});

test('what a process has connected to serves it, who has connected to it does not', async () => {
  const tcp = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 00000000:24E1 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 1 1
   1: 0A0200C0:24E1 076433C6:9C40 01 00000000:00000000 00:00000000 00000000     0        0 2 1
   2: 0A0200C0:9C41 086433C6:2384 01 00000000:00000000 00:00000000 00000000     0        0 3 1
   3: 0A0200C0:9C42 096433C6:1538 02 00000000:00000000 00:00000000 00000000     0        0 4 1
   4: 0A0200C0:9C43 0A6433C6:1538 01 00000000:00000000 00:00000000 00000000     0        0 5 1`;
  const services = servicesOf(await parseSockets(tcp), new Set(['1', '2', '3', '4']));
  expect(services.map(formatIp)).toEqual(['198.51.100.8', '198.51.100.9']);
});

test.skipIf(!hasPrograms('ip'))(
  'an agent knows what its own process is connected to, and still does when that is away (needs ip)',
  async () => {
    const server = createServer().listen(0, '127.0.0.9');
    await once(server, 'listening');
    const client = connect((server.address() as AddressInfo).port, '127.0.0.9');
    await once(client, 'connect');
    const survey = surveyor({ netns: '', sshConnection: '', now: Date.now });
    const services = async () => {
      const found = await survey();
      return found.ok ? found.value.services : found.error;
    };
    expect(await services()).toContainEqual(at('127.0.0.9'));
    const closed = once(client, 'close');
    client.destroy();
    server.close();
    await closed;
    expect(await services()).toContainEqual(at('127.0.0.9'));
  },
);

let folder: ReturnType<typeof temporaryFolder>;
beforeEach(() => {
  folder = temporaryFolder();
});
afterEach(() => folder.remove());

test('a panic stands until its time is over or somebody ends it, and is written down', async () => {
  const { path: dir } = folder;
  expect(readBrake(dir, 1)).toBeUndefined();
  engageBrake(dir, { atMs: 1, untilMs: 100, by: 'somebody', reason: 'lockout' });
  expect(readBrake(dir, 99)).toMatchObject({ by: 'somebody' });
  expect(readBrake(dir, 100)).toBeUndefined();
  releaseBrake(dir, 'somebody else', 50);
  expect(readBrake(dir, 60)).toBeUndefined();
  const { readFileSync } = await import('node:fs');
  const events = readFileSync(auditFile(dir), 'utf8').trim().split('\n');
  expect(events.map((one) => JSON.parse(one).event)).toEqual(['panic', 'end']);
});

test('a brake file that cannot be understood counts as a panic', () => {
  writeFileSync(path.join(folder.path, 'panic.json'), 'stop!');
  expect(readBrake(folder.path, 1)?.reason).toMatch(/cannot be read/);
  const other = path.join(folder.path, 'other');
  mkdirSync(path.join(other, 'panic.json'), { recursive: true });
  expect(readBrake(other, 1)?.reason).toMatch(/cannot be read/);
});
