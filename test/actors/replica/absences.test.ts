/** What a validator says of a peer that it cannot reach. */
import { expect, test } from 'vitest';
import { absencesOf } from '#actors/replica/absences.ts';

test('an outage is told apart from a peer that was never reached', () => {
  const address = '/ip4/127.0.0.1/tcp/7002';
  const peer = { id: 'a', name: 'v2', address, publicKey: new Uint8Array(32) };
  const said: string[] = [];
  const absences = absencesOf([peer], 0, (text) => void said.push(text));
  const refused = Object.assign(new Error(), { code: 'ECONNREFUSED' });
  absences.onFailed('a', refused);
  absences.onPeer('a', true);
  absences.onPeer('a', false);
  absences.onFailed('a', refused);
  expect(said.map((text) => text.split(` at ${address}`)[0])).toEqual([
    'v2 has not been reached yet',
    'v2 has not been reached since its connection was lost,',
  ]);
});
