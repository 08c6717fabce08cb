/** Whichever way a host reaches the world, the agent knows the gateways on it. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { surveyor } from '#actors/enforcer/guardrails/host-survey.ts';
import { formatCidr } from '#proto/ip.ts';
import { isRoot, type Scene, scene } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';

describe.skipIf(!isRoot || !hasPrograms('ip'))('a default route (needs root and ip)', () => {
  let world: Scene;
  beforeAll(async () => {
    world = await scene([]);
  });
  afterAll(() => world?.remove());

  test.each([
    ['over one gateway', ['via', '10.77.0.1'], ['10.77.0.1/32']],
    [
      'over several gateways',
      ['nexthop', 'via', '10.77.0.1', 'nexthop', 'via', '10.77.0.2'],
      ['10.77.0.1/32', '10.77.0.2/32'],
    ],
    [
      'over a gateway of the other address family',
      ['via', 'inet6', 'fd77::1', 'dev', 'wire'],
      ['fd77::1/128'],
    ],
    ['in another table', ['via', '10.77.0.3', 'table', '100'], ['10.77.0.3/32']],
    ['in another table of IPv6', ['via', 'fd77::3', 'table', '100'], ['fd77::3/128']],
  ])('%s', async (_, route, gateways) => {
    for (const family of ['-4', '-6']) {
      world.victim.exec('ip', family, 'route', 'flush', 'exact', 'default', 'table', 'all');
    }
    world.victim.exec('ip', 'route', 'add', 'default', ...route);
    const { name: netns } = world.victim;
    const found = await surveyor({ netns, sshConnection: '', now: Date.now })();
    if (!found.ok) throw new Error(found.error.reason);
    expect(found.value.gateways.map(formatCidr)).toEqual(gateways);
  });
});
