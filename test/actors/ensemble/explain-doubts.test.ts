/** What `explain` gives as the reason why a source is rate-limited instead of dropped. */
import { expect, test } from 'vitest';
import { alternativesOf } from '#actors/ensemble/explain/alternatives.ts';
import { payloadOf } from '#test/kit/chain/messages.ts';
import { SOURCE, settings, voice } from './explained-incidents.ts';

test('it is named as a reason against a drop that no rule accuses', () => {
  const wordsWith = (...rules: readonly number[]): string => {
    const engines = [voice('ml', 0.95, 0.5), voice('math', 0.9, 0.2)];
    engines.push(...rules.map((score) => voice('rules', score, 0.3)));
    const payload = payloadOf({
      type: 'dos',
      src_ip: SOURCE,
      dst_ip: '192.0.2.10',
      spoofable: true,
      engines,
    });
    return JSON.stringify(alternativesOf(payload, { settings }));
  };
  expect(wordsWith()).toContain('or shared, or no rule reported it by itself)');
  expect(wordsWith(0.3)).toContain('or shared, or no rule reported it by itself)');
  expect(wordsWith(0.95)).toContain('may be spoofed or shared)');
});

test.each([
  [
    1,
    'the failed logins are only inferred from flow sizes, logs, cut-off packets or timeouts, or are Digest logins at a camera',
  ],
  [2, 'it has logged in there within the hour, so its password or key may be outdated'],
  [3, 'most of its failed logins repeat an earlier one, or have no password'],
])('of logins that may be no guesses, it says why nobody is dropped: %d', (presumedLogins, why) => {
  const payload = payloadOf({ type: 'brute_force', src_ip: SOURCE, spoofable: true });
  const words = JSON.stringify(alternativesOf(payload, { settings, subject: { presumedLogins } }));
  expect(words).toContain(`may be innocent (${why})`);
});
