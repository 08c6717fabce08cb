/** Packets whose header of TCP, UDP or ICMP is broken or cut into fragments reach their victim like any others. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { ethernet, ip4, ip6, pcap, tcp } from '#test/kit/traffic/packets.ts';
import { runsIn } from '../../../bench/detection/evaluation/run.ts';

const [ATTACKER, VICTIM] = ['198.51.100.7', '10.0.0.9'];
const [ATTACKER6, VICTIM6] = ['2001:db8:0:0:0:0:0:7', 'fd00:0:0:0:0:0:0:9'];
const BEGAN_US = 1_700_000_000e6;

const folder = temporaryFolder();
afterAll(folder.remove);

/** What is reported of these datagrams, a thousand a second. */
const threatsOf = async (datagrams: readonly (readonly number[])[]): Promise<string[]> => {
  const file = path.join(folder.path, 'attack__broken.pcap');
  const frames = datagrams.map((datagram, k) => ({
    timeUs: BEGAN_US + k * 1_000,
    frame: ethernet(datagram),
  }));
  writeFileSync(file, pcap(frames));
  const threats = new Set<string>();
  for await (const { run } of runsIn(file, expect.unreachable, { ml: false })) {
    if (run instanceof Error) throw run;
    for (const { threat } of run.incidents) threats.add(threat);
  }
  return [...threats];
};

const times = <T>(count: number, make: (k: number) => T): T[] =>
  Array.from({ length: count }, (_, k) => make(k));

/** A SYN with one option, as nmap sends it. */
const probe = (port: number): number[] => {
  const header = [...tcp({ from: 40_000, to: port, flags: 'S' }), 2, 4, 5, 180];
  return header.with(12, 0x60);
};

const inPieces = (header: readonly number[], bytes: number, id: number): number[][] =>
  times(Math.ceil(header.length / bytes), (k) => {
    const more = (k + 1) * bytes < header.length;
    const piece = header.slice(k * bytes, (k + 1) * bytes);
    const datagram = ip4(ATTACKER, VICTIM, 6, piece, { offset: (k * bytes) / 8, more });
    return datagram.with(4, id >> 8).with(5, id & 0xff);
  });

test.each([8, 16])('a scan of a silent host in fragments of %i bytes is a scan', async (bytes) => {
  const twice = times(400, (k) => inPieces(probe(1 + (k % 200)), bytes, k));
  expect(await threatsOf(twice.flat())).toEqual(['port_scan']);
});

const FLOODS: { readonly [name: string]: (k: number) => number[] } = {
  'headers of TCP that claim no length': (k) =>
    ip4(ATTACKER, VICTIM, 6, tcp({ from: 1_024 + k, to: 80, flags: 'S' }).with(12, 0)),
  'headers of TCP that are longer than their packet': (k) =>
    ip4(ATTACKER, VICTIM, 6, tcp({ from: 1_024 + k, to: 80, flags: 'S' }).with(12, 0xf0)),
  'first fragments of eight bytes': (k) => inPieces(probe(80), 8, k)[0]!,
  'one second fragment, again and again after its first one': (k) =>
    inPieces(probe(80), 8, 1)[Math.min(k, 1)]!,
  'packets without a header of TCP': () => ip4(ATTACKER, VICTIM, 6, []),
  'half a header of UDP': (k) => ip4(ATTACKER, VICTIM, 17, [4 + (k >> 8), k & 0xff, 0, 80]),
  'half a header of ICMP': () => ip4(ATTACKER, VICTIM, 1, [8, 0]),
  'options of IPv6 that are longer than their packet': () =>
    ip6(ATTACKER6, VICTIM6, 60, [6, 200, 0, 0, 0, 0, 0, 0]),
  'options of IPv6 without end': () =>
    ip6(ATTACKER6, VICTIM6, 60, times(20, () => [60, 0, 1, 4, 0, 0, 0, 0]).flat()),
};

test.each(Object.entries(FLOODS))('a flood of %s is a flood', async (_, make) => {
  expect((await threatsOf(times(4_000, make))).join()).toMatch(/^d?dos/);
});
