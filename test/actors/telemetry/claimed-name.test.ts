/** Responses to multicast and broadcast name queries (LLMNR, NetBIOS). */
import { expect, test } from 'vitest';
import { putClaim } from '#actors/telemetry/capture/claimed-name.ts';
import { PACKET } from '#proto/flow-batch.ts';
import { INTRUSIONS } from '#proto/intrusions.ts';

const shownBy = (text: string, port: number): readonly [string, number] => {
  const view = new DataView(Uint8Array.from(Buffer.from(text, 'latin1')).buffer);
  const out = new DataView(new ArrayBuffer(PACKET.size));
  PACKET.set.sourcePort(out, 0, port);
  putClaim(view, 0, text.length, out, 0);
  const kind = INTRUSIONS[PACKET.get.intrusion(out, 0) - 1] ?? 'none';
  return [kind, PACKET.get.nameHash(out, 0)];
};

const llmnr = (name: string, flags = '\x80\0', answers = '\x01'): string =>
  `ab${flags}\0\x01\0${answers}\0\0\0\0${String.fromCharCode(name.length)}${name}\0\0\x01\0\x01`;
const netbios = (name: string, use: string): string => {
  const half = (value: number): string => String.fromCharCode(65 + value);
  const coded = [...name.padEnd(15)].map((letter) => {
    const code = letter.charCodeAt(0);
    return half(code >> 4) + half(code & 15);
  });
  return `ab\x85\0\0\0\0\x01\0\0\0\0\x20${coded.join('')}${use}\0\0\x20\0\x01`;
};

test('each name that a host claims is an oddity of its own, in both ways of asking', () => {
  const [kind, hash] = shownBy(llmnr('files'), 5_355);
  expect(kind).toBe('oddities');
  expect(shownBy(llmnr('FILES'), 5_355)).toEqual([kind, hash]);
  expect(shownBy(llmnr('print'), 5_355)[1]).not.toBe(hash);
  expect(shownBy(netbios('FILES', 'AA'), 137)).toEqual(shownBy(netbios('FILES', 'CA'), 137));
  expect(shownBy(netbios('PRINT', 'AA'), 137)[1]).not.toBe(shownBy(netbios('FILES', 'AA'), 137)[1]);
});

test('no machine is called as the proxy that browsers look for', () => {
  expect(shownBy(llmnr('wpad'), 5_355)[0]).toBe('programs');
  expect(shownBy(netbios('WPAD', 'AA'), 137)[0]).toBe('programs');
});

test.each([
  ['a question', llmnr('files', '\0\0', '\0'), 5_355],
  ['an answer without a name', llmnr('files', '\x80\0', '\0'), 5_355],
  ['an error', llmnr('files', '\x80\x03'), 5_355],
  ['the name of a group', netbios('OFFICE', 'BO'), 137],
  ['half a message', llmnr('files').slice(0, 9), 5_355],
])('nothing is claimed by %s', (_, text, port) => {
  expect(shownBy(text, port)).toEqual(['none', 0]);
});
