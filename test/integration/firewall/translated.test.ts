/** A sensor on the outer interface sees the published address, so policies name that and not the one behind the translation. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Backend } from '#actors/enforcer/backends/backend.ts';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import type { PolicyRule } from '#proto/policy.ts';
import { arrivals, attackers, type Scene, scene, VICTIM } from '#test/kit/machine/namespaces.ts';
import { runWith } from '#test/kit/machine/shell.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { entryOf, KINDS } from './backends.ts';

const HOST = { 4: '10.77.0.254', 6: 'fd77::fe' } as const;
const [SERVED, PUBLISHED, REDIRECTED, NTP] = [8080, 80, 81, 123];
const [SENT, BUDGET, MEASURED_S] = [8, 3, 10];
const [STRANGER, KNOWN, EXEMPT, OTHER, TIME_SERVER] = [1, 2, 3, 4, 5];
const { has, needs, backend: backendIn, shown } = KINDS[0]!;

const THEIRS = `table inet theirs {
  chain translate {
    type nat hook prerouting priority dstnat
    th dport { ${PUBLISHED}, ${NTP} } meta l4proto { tcp, udp } dnat ip to ${VICTIM[4]}:${SERVED}
    udp dport ${PUBLISHED} dnat ip6 to [${VICTIM[6]}]:${SERVED}
    udp dport ${REDIRECTED} redirect to :${SERVED}
  }
}`;

type Target = PolicyRule['target'];
const HOSTS: Target = { ips: [HOST[4], HOST[6]] };
const limitOf = (target: Target, packets = BUDGET): Entry =>
  entryOf({
    action: 'rate_limit',
    target: { direction: 'ingress', ...target },
    criteria: { attempts_per_window: packets, window_s: 3600 },
  });

describe.skipIf(!has)(`with nftables, on a published address ${needs}`, () => {
  let world: Scene;
  let backend: Backend;
  let beganMs = 0;
  beforeAll(async () => {
    world = await scene([SERVED], { gateway: true });
    await world.gateway!.ask({ op: 'listen', port: SERVED });
    world.gateway!.exec('nft', THEIRS);
    world.attacker.pings(attackers(6, STRANGER), VICTIM[6]);
    backend = backendIn(world.gateway!, [`${attackers(4, EXEMPT)}/32`]);
  });
  afterAll(() => world?.remove());

  const enforce = async (...entries: readonly Entry[]): Promise<void> => {
    const outcomes = await backend.restore(entries, Date.now());
    expect(outcomes.filter(({ ok }) => !ok)).toEqual([]);
    beganMs = Date.now();
    await backend.inspect(beganMs);
  };
  const send = (sender = STRANGER, family: 4 | 6 = 4, port = PUBLISHED): Promise<number> => {
    const receiver = port === REDIRECTED ? world.gateway! : world.victim;
    const flow = { from: attackers(family, sender), to: HOST[family], port };
    return arrivals(world.attacker, receiver, { ...flow, arrivesAt: SERVED }, SENT);
  };
  /** The packets that each limit has seen. A limit that sees none is released. */
  const seenBy = async (...limits: readonly Entry[]): Promise<readonly number[]> => {
    const found = await backend.inspect(beganMs + MEASURED_S * 1000);
    if (!found.ok) throw new Error(found.error.reason);
    return limits.map(({ id }) => found.value.effects.get(id)!.strangersPerS! * MEASURED_S);
  };

  test.each<readonly [string, Target]>([
    ['all traffic', HOSTS],
    ['a protocol', { ...HOSTS, protocols: ['udp'] }],
    ['the published port', { ...HOSTS, ports: [PUBLISHED] }],
    ['a range of ports', { ...HOSTS, ports: [{ from: 1, to: PUBLISHED }] }],
  ])('a limit for %s stops and counts the translated packets', async (_, target) => {
    const limit = limitOf(target);
    await enforce(limit);
    expect([await send(), await send(STRANGER, 6)]).toEqual([BUDGET, BUDGET]);
    expect(await seenBy(limit)).toEqual([2 * SENT]);
    const saved = `flush ruleset\n${shown(world.gateway!)}`;
    runWith(saved, 'ip', 'netns', 'exec', world.gateway!.name, 'nft', '-c', '-f', '-');
  });

  test('a limit for the port behind the translation does not cover the published port', async () => {
    await enforce(limitOf({ ...HOSTS, ports: [SERVED] }));
    expect(await send()).toBe(SENT);
  });

  test.each([BUDGET - 1, BUDGET, BUDGET + 1])(
    'beside a limit of %i on the address behind it, the lower rate applies, and each sees a packet once',
    async (packets) => {
      const limits = [limitOf(HOSTS), limitOf({ ips: [VICTIM[4]] }, packets)];
      await enforce(...limits);
      expect(await send()).toBe(Math.min(packets, BUDGET));
      expect(await seenBy(...limits)).toEqual([SENT, SENT]);
    },
  );

  test.each<readonly [string, Target, number]>([
    ['its port is redirected', HOSTS, REDIRECTED],
    ['one network has both addresses', { cidrs: ['10.77.0.0/16'] }, PUBLISHED],
  ])('a released limit counts a packet once when %s', async (_, target, port) => {
    const limit = { ...limitOf(target), isReleased: true };
    await enforce(limit);
    expect(await send(STRANGER, 4, port)).toBe(SENT);
    // The network also covers the sender, whose own packets it counts.
    expect(await seenBy(limit)).toEqual([target.cidrs === undefined ? SENT : 2 * SENT]);
  });

  test('known clients and exempt networks pass a limit uncounted', async () => {
    await enforce();
    const tcp = { from: attackers(4, KNOWN), to: HOST[4], port: PUBLISHED, timeoutMs: PATIENCE_MS };
    expect(await world.attacker.ask({ op: 'tcp', ...tcp })).toBe('open');
    const limit = limitOf(HOSTS);
    await enforce(limit);
    expect([await send(KNOWN), await send(EXEMPT)]).toEqual([SENT, SENT]);
    expect(await seenBy(limit)).toEqual([0]);
  });

  test('a server may talk to its own port, although that is translated to another', async () => {
    const fromNtp = `ip saddr ${attackers(4, TIME_SERVER)} udp sport set ${NTP}`;
    const chain = `chain outbound { type filter hook output priority 0; ${fromNtp}; }`;
    world.attacker.exec('nft', `table inet ntp { ${chain}; }`);
    await enforce(limitOf(HOSTS, 2 * SENT));
    expect([await send(TIME_SERVER, 4, NTP), await send(TIME_SERVER)]).toEqual([SENT, 0]);
  });

  test('a packet that is not translated is looked up once for each of its addresses', async () => {
    await enforce(limitOf({ ips: [HOST[4]], ports: [PUBLISHED] }));
    const rules = world.gateway!.exec('nft', 'list chain inet cybermesh in_limit').split('\n');
    const lookups = rules.filter((rule) => rule.includes('@in4_limit'));
    expect(lookups.filter((rule) => !rule.trim().startsWith('ct status dnat'))).toHaveLength(2);
  });

  test('an egress limit is one budget for all senders', async () => {
    const limit = limitOf({ ...HOSTS, direction: 'egress' }, SENT + 1);
    await enforce(limit);
    expect([await send(), await send(OTHER)]).toEqual([SENT, 1]);
    expect(await seenBy(limit)).toEqual([2 * SENT]);
  });

  test('an egress block stops what is sent to it, but not to the address behind it', async () => {
    await enforce(entryOf({ target: { ...HOSTS, direction: 'egress' } }));
    const direct = { from: attackers(4, STRANGER), to: VICTIM[4], port: SERVED };
    expect([await send(), await send(STRANGER, 6)]).toEqual([0, 0]);
    expect(await arrivals(world.attacker, world.victim, direct, SENT)).toBe(SENT);
  });
});
