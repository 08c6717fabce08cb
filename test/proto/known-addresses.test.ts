import { expect, test } from 'vitest';
import { hex } from '#proto/bytes.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import { formatIp, parseIp } from '#proto/ip.ts';
import { digitsAt, nameAt, pairDigitsAt, remembering } from '#proto/known-addresses.ts';

test('an address has its own text, however many others share its place', () => {
  const count = 9_000;
  const bytes = new Uint8Array(16 * count);
  for (let k = 0; k < count; k += 1) {
    const isV6 = k % 3 === 0;
    const text = isV6
      ? `2001:db8:${(k % 7).toString(16)}::${k.toString(16)}`
      : `10.${k % 5}.${k >> 8}.${k & 255}`;
    bytes.set(parseIp(text)!, 16 * k);
  }
  // The view has an offset into its buffer, as the records of a message do.
  const view = new DataView(bytes.buffer, 16);
  for (const _ of ['new', 'known']) {
    for (let k = 0; k < count - 1; k += 1) {
      const address = bytes.subarray(16 * (k + 1), 16 * (k + 2));
      if (nameAt(view, 16 * k) !== formatIp(address))
        expect(nameAt(view, 16 * k)).toBe(formatIp(address));
      if (digitsAt(view, 16 * k) !== hex(address))
        expect(digitsAt(view, 16 * k)).toBe(hex(address));
    }
  }
  expect(nameAt(view, 0)).toBe(formatIp(bytes.subarray(16, 32)));
});

test('two addresses side by side are the text of the first and then the second, however many pairs there are', () => {
  const hosts = 200;
  const bytes = new Uint8Array(32);
  const view = new DataView(bytes.buffer);
  const wrong: string[] = [];
  for (const _ of ['new', 'known']) {
    for (let from = 0; from < hosts; from += 1) {
      for (let to = 0; to < hosts; to += 3) {
        bytes.set(parseIp(`10.0.${from & 7}.${from}`)!, 0);
        bytes.set(parseIp(to % 2 === 0 ? `192.0.2.${to}` : `2001:db8::${to}`)!, 16);
        if (pairDigitsAt(view, 0) !== hex(bytes)) wrong.push(`${from} ${to}`);
      }
    }
  }
  expect(wrong).toEqual([]);
});

test('records of flows have both addresses side by side', () => {
  expect(FLOW.offset.destination).toBe(FLOW.offset.source + 16);
});

test.each([
  ['one IPv4 network', 250, (k: number) => `192.168.1.${k}`],
  ['eight IPv4 networks', 2_000, (k: number) => `10.1.${k >> 8}.${k & 255}`],
  ['IPv4 gateways', 2_000, (k: number) => `10.${k >> 8}.${k & 255}.1`],
  ['one IPv6 network', 2_000, (k: number) => `2001:db8::${k.toString(16)}`],
  ['IPv6 gateways', 2_000, (k: number) => `2001:db8:0:${k.toString(16)}::1`],
])('the hosts of %s do not evict each other', (_, count, textOf) => {
  let misses = 0;
  const at = remembering(() => String(++misses));
  const hosts = Array.from({ length: count }, (_, k) => recordsOf(parseIp(textOf(k))!));
  for (const host of [...hosts, ...hosts]) at(host, 0);
  expect(misses - count).toBeLessThan(count / 10);
});
