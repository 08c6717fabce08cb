/** What the counters of the firewall say about each policy. */
import { expect, test } from 'vitest';
import { NOTHING_OBSERVED, policyEffects } from '#actors/enforcer/backends/policy-effects.ts';
import { entryOf } from '../../../integration/firewall/backends.ts';

const TARGET = '192.0.2.7';

test.each([
  { direction: 'ingress', knownPackets: 50 },
  { direction: 'egress', knownPackets: 0 },
] as const)(
  'a limit on $direction traffic is not idle while it meters packets',
  ({ direction, knownPackets }) => {
    const entry = entryOf({ action: 'rate_limit', target: { ips: [TARGET], direction } });
    const { committedMs } = entry;
    const effects = policyEffects();
    const known = { ...NOTHING_OBSERVED, clients: new Map([[TARGET, Number.POSITIVE_INFINITY]]) };
    effects.observe(known, committedMs - 600_000);
    effects.put(entry, committedMs);
    const counts = { strangers: new Map([[TARGET, 20_000]]), hits: new Map([[TARGET, 50]]) };
    effects.observe({ ...known, ...counts }, committedMs + 10_000);
    expect(effects.effects().get(entry.id)).toMatchObject({ strangersPerS: 2000, knownPackets });
  },
);
