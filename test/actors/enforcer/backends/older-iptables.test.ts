/** What iptables 1.8.7, as in Debian 11 and Ubuntu 22.04, prints differently. The texts are those of Debian's build. */
import { expect, test } from 'vitest';
import { parseRules } from '#actors/enforcer/backends/iptables/listing.ts';
import { unlistedRules } from '#actors/enforcer/backends/iptables/unlisted.ts';
import { err, ok } from '#proto/result.ts';

test('a rule without a target counts although it is listed with a trailing space', () => {
  const saved = [
    '[3:180] -A CYBERMESH-DO-IN-LIMIT ! -p ipv6-icmp -m conntrack --ctstate UNTRACKED ',
    '[120:6240] -A CYBERMESH-FORWARD -p tcp -m tcp --tcp-flags FIN,SYN,RST,ACK ACK -m conntrack --ctstate INVALID ',
  ];
  expect(parseRules(saved.join('\n')).tracking).toMatchObject({
    untracked_drops: 3,
    forwarded_astray: 120,
  });
});

/** Whatever rule is missing, this `iptables-restore` names the line of the commit. */
const restoreWith = (rules: readonly string[]) => async (script: string) => {
  const lines = script.trim().split('\n');
  const isThere = (line: string) => line.startsWith('-C') && rules.includes(`-A${line.slice(2)}`);
  if (lines.slice(1, -1).every(isThere)) return ok('');
  const text = `iptables-restore: line ${lines.length} failed\n`;
  return err({ code: 'rejected', reason: text, text } as const);
};

test('our rules are found in a table that cannot be listed, although errors do not name their line', async () => {
  const jump = '-A INPUT -j CYBERMESH-INPUT';
  expect(await unlistedRules(restoreWith([jump, '-A CYBERMESH-DO-DROP -j DROP']))).toMatchObject({
    value: { jumps: [jump] },
  });
  expect(await unlistedRules(restoreWith([]))).toMatchObject({ value: { chains: [], jumps: [] } });
});
