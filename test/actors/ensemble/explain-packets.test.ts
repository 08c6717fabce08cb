/** Which packets show an incident, and between whom it took place: on captures of the lab, with generated labels. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { explain } from '#actors/ensemble/explain/explanation.ts';
import { packetsOf } from '#actors/ensemble/explain/packets.ts';
import { explanationText } from '#actors/ensemble/explain/text.ts';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { formatIp } from '#proto/ip.ts';
import type { Json } from '#proto/json.ts';
import { payloadOf } from '#test/kit/chain/messages.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { selectedByBpf } from '#test/kit/traffic/bpf.ts';
import { LINKS, TUNNELS } from '#test/kit/traffic/encapsulations.ts';
import { ip4, tcp } from '#test/kit/traffic/packets.ts';
import { pcapng } from '#test/kit/traffic/splice.ts';
import { hasTshark } from '#test/kit/traffic/tshark.ts';
import { anomalyOf, knownOf, limit, SOURCE, TARGET, voice } from './explained-incidents.ts';
import { evidenceIn, recordingOf } from './lab-packets.ts';

const folder = temporaryFolder('cybermesh-packets-');
afterAll(() => folder.remove());

const FILE = "-it's a $(name) *.pcap";

const textOf = (payload: AnomalyPayload, evidence: Json, suppressed: string): string => {
  const { type, src_ip: srcIp, dst_ip: dstIp } = payload;
  const chain = { payload, evidence, policy: null, suppressed };
  const anomaly = anomalyOf(type, chain, { srcIp, dstIp });
  return explanationText(explain(knownOf({ anomaly }), undefined));
};

/** The numbers of the packets that a tshark command shows. */
const shownBy = (command: string): readonly number[] => {
  const options = { cwd: folder.path, stdio: 'pipe', timeout: PATIENCE_MS } as const;
  const shown = execFileSync('sh', ['-c', `${command} -T fields -e frame.number`], options);
  return shown.toString().trimEnd().split('\n').map(Number);
};

test.skipIf(!hasTshark).for([
  ['ssh', 2, 'ip.addr'],
  ['syn-flood', 6, 'ipv6.dst'],
] as const)(
  'the filters select the packets of the attack and none of bystanders: %s, %i, %s (needs tshark)',
  async ([name, variant, field]) => {
    const { bytes, packets, told } = await recordingOf(name, variant, FILE, 1_000);
    const file = path.join(folder.path, FILE);
    writeFileSync(file, bytes);
    const last = told.at(-1)!;
    const { fromMs, toMs, bpf, displayFilter, commands } = packetsOf(
      last.payload,
      evidenceIn(last),
    );
    expect(displayFilter).toContain(field);
    const then = packets
      .map((one, k) => ({ ...one, number: k + 1, ms: Math.floor(one.timeUs / 1000) }))
      .filter(({ ms }) => ms >= fromMs && ms <= toMs);
    // In a spoofed flood the responses go to bystanders, so only the packets to the target are expected.
    const isSought = ({ isAttack, to }: (typeof then)[number]): boolean =>
      isAttack && (last.payload.src_ip !== '' || formatIp(to) === last.payload.dst_ip);
    const attack = then.filter(isSought).map(({ number }) => number);
    expect(attack.length).toBeGreaterThan(100);
    expect(then.filter(({ isAttack }) => !isAttack).length).toBeGreaterThan(5);

    expect(shownBy(commands[0]!.command)).toEqual(attack);
    const inTime = new Set(then.map(({ number }) => number));
    expect(selectedByBpf(file, bpf!).filter((number) => inTime.has(number))).toEqual(attack);
  },
);

test.skipIf(!hasTshark)(
  'the tshark command finds a packet in every tunnel and on every link that the sensor reads (needs tshark)',
  () => {
    const payload = payloadOf({ capture: { source: 'pcap', path: 'wrapped.pcapng' } });
    const datagram = ip4(payload.src_ip, payload.dst_ip, 6, tcp({ from: 9, to: 22, flags: 'S' }));
    const all = [...TUNNELS, ...LINKS].filter(({ link }) => link !== 166); // tshark cannot read that of pppd.
    const frames = all.map(({ link, wrap }) => {
      const bytes = Uint8Array.from(wrap(datagram));
      return { timeUs: payload.first_seen_ms * 1000, link, bytes, originalBytes: bytes.length };
    });
    writeFileSync(path.join(folder.path, payload.capture.path), pcapng(frames));
    const shown = new Set(shownBy(packetsOf(payload, {}).commands[0]!.command));
    expect(all.filter((_, k) => !shown.has(k + 1)).map(({ name }) => name)).toEqual([]);
  },
);

test('of lateral movement the other host is named, and the packet with which it began', async () => {
  const { packets, told } = await recordingOf('remote-start', 1, 'a.pcap', 1_000);
  const [{ payload }, evidence] = [told[0]!, evidenceIn(told[0]!)];
  const { origin, bpf } = packetsOf(payload, evidence);
  const { from, to, isAttack } = packets[origin!.number - 1]!;
  expect([formatIp(from), isAttack, payload.dst_ip]).toEqual([payload.src_ip, true, '']);
  expect(bpf).toBe(`host ${payload.src_ip} and host ${formatIp(to)} and tcp`);
  const text = textOf(payload, evidence, 'no-address');
  expect(text).toContain(`From ${payload.src_ip} to ${formatIp(to)}, tcp`);
  expect(text).toContain(`begins with packet ${origin!.number}.`);
  expect(text).toContain(`uninvolved, so an operator has to investigate ${payload.src_ip}`);
  expect(text).not.toMatch(/many addresses|no single address/);
});

test('a habit that counts many hosts is not reduced to the last of them', () => {
  const subject = { source: SOURCE, destination: TARGET };
  const evidence = { subject, ends: { sources: [SOURCE], targets: [TARGET] }, withheld: [] };
  const reportOf = (habit: string): AnomalyPayload => {
    const engines = [voice('math', 0.92, 1, limit(`habit.${habit}`, 16, 16))];
    return payloadOf({ type: 'malware_c2', src_ip: SOURCE, dst_ip: '', dst_ports: [], engines });
  };
  for (const habit of ['strangeNetworks', 'administered', 'lookedAt', 'mailServers']) {
    expect(packetsOf(reportOf(habit), evidence).bpf).toBe(`host ${SOURCE} and tcp`);
    const text = textOf(reportOf(habit), evidence, 'no-address');
    expect(text).toContain(`From ${SOURCE} to several addresses`);
    expect(text).toContain(`The flow that triggered the report went to ${TARGET}.`);
  }
  expect(packetsOf(reportOf('controlSigns'), evidence).bpf).toContain(TARGET);
});

test('the figures of a window of the target are not put down to the one source that is named', () => {
  const payload = payloadOf({ type: 'dos', src_ip: SOURCE, dst_ip: TARGET });
  const isNoted = (side: string, topPeer: string, topPeerShare: number): boolean =>
    textOf(payload, { subject: { side, topPeer, topPeerShare } }, '').includes('other senders');
  expect(isNoted('destination', '::', 0.13)).toBe(true);
  expect(isNoted('destination', SOURCE, 0.5)).toBe(true);
  expect(isNoted('destination', SOURCE, 0.95)).toBe(false);
  expect(isNoted('source', TARGET, 0.5)).toBe(false);
});

test('a report that names no target says nothing of ports that it does not record', () => {
  const textFor = (dst_ip: string): string => textOf(payloadOf({ dst_ip, dst_ports: [] }), {}, '');
  expect(textFor('')).not.toContain('no single port');
  expect(textFor(TARGET)).toContain('no single port');
});

test('the filter of a DHCP flood also matches requests that were not broadcast', () => {
  const packetsFor = (port: number) => {
    const ends = { src_ip: '', dst_ip: '255.255.255.255', protocol: 'udp', dst_ports: [port] };
    return packetsOf(payloadOf({ type: 'ddos', ...ends }), {});
  };
  expect(packetsFor(67).bpf).toBe('udp and dst port 67');
  expect(packetsFor(67).text.join(' ')).toContain('whichever server they go to');
  expect(packetsFor(9).bpf).toBe('dst host 255.255.255.255 and udp and dst port 9');
});

test('packets from standard input are not said to be in a file', () => {
  const payload = payloadOf({ capture: { source: 'pcap', path: 'standard input' } });
  const text = textOf(payload, {}, '');
  expect(text).toContain('The node stores no packets.');
  expect(text).toContain('Wireshark display filter: ip.addr');
  expect(packetsOf(payload, {}).commands).toEqual([]);
});

test('a flood of a few is not said to come from one source, nor from many', () => {
  const payload = payloadOf({ type: 'dos', src_ip: '', dst_ip: TARGET });
  const text = textOf(payload, { withheld: [] }, '');
  expect(text).toContain(`denial of service against ${TARGET}`);
  expect(text).toContain(`From a few addresses to ${TARGET}`);
});

test('ends that nobody has counted are not said to be many', () => {
  const unnamed = (over: Partial<AnomalyPayload>): string =>
    textOf(payloadOf(over), { withheld: [] }, '');
  expect(unnamed({ type: 'anomaly', src_ip: '' })).toContain('From several addresses to');
  expect(unnamed({ type: 'port_scan', dst_ip: '' })).toContain('to several addresses,');
});

test.for([
  ['255.255.255.255', 'arp_storm.arpMessages', SOURCE, `arp src host ${SOURCE}`],
  ['ff02::1', 'icmp_flood.icmpPackets', 'fe80::7', 'host fe80::7 and host ff02::1 and icmp6'],
])('of a storm for %s nobody is advised to block an address', ([dst_ip, feature, src_ip, bpf]) => {
  const engines = [voice('rules', 1, 1, limit(feature!, 256, 45))];
  const ends = { src_ip: src_ip!, dst_ip: dst_ip!, protocol: 'icmp', spoofable: true };
  const capture = { source: 'live', path: 'eth0' };
  const text = textOf(payloadOf({ type: 'dos', ...ends, engines, capture }), {}, 'never-block');
  expect(text).toContain('Find the switch port');
  expect(text).toContain(`tcpdump -n -e -i eth0 '${bpf}'`);
  expect(text).not.toMatch(/--block|Its targets|would have been drop/);
});

test.for([
  ['flows', `in a for records with source ${SOURCE}, destination ${TARGET}, destination port 22`],
  ['flows', 'is row 41 (in file 3 of'],
  ['zeek', `id.orig_h ${SOURCE}, id.resp_h ${TARGET}, id.resp_p 22`],
  ['eve', `src_ip ${SOURCE}, dest_ip ${TARGET}, dest_port 22`],
  ['kafka', 'offset 41 in partition 2'],
  ['netflow', "in the routers' flow exports"],
])('of %s it says what to look for: %s', ([source, words]) => {
  const payload = payloadOf({
    type: 'dos',
    dst_ip: TARGET,
    capture: { source: source!, path: 'a' },
  });
  const { text, commands } = packetsOf(payload, { subject: { origin: { file: 2, number: 41 } } });
  expect([text.join(' '), commands]).toEqual([expect.stringContaining(words!), []]);
});

test.for([
  ['netflow', 'counts when it ends', ['<']],
  ['zeek', 'counts when it ends', ['<']],
  ['eve', 'counts when it ends', ['<']],
  ['flows', 'counts when it begins', ['>=']],
  ['postgres', 'counts when it begins', ['>=']],
  ['kafka', 'counts at one moment', []],
  ['pcap', 'The packets are in', ['>=', '<']],
] as const)(
  'of %s, the times do not exclude packets that were counted',
  ([source, words, bounds]) => {
    const payload = payloadOf({ type: 'dos', dst_ip: TARGET, capture: { source, path: 'a' } });
    const { displayFilter, text } = packetsOf(payload, {});
    expect(displayFilter!.match(/(?<=time_epoch )\S+/g) ?? []).toEqual(bounds);
    expect(text.join(' ')).toContain(words);
    const isExact = textOf(payload, {}, '').includes("by the traffic's timestamps");
    expect(isExact).toBe(source === 'pcap');
  },
);

test('a packed capture is unpacked for its readers, and fragments are not lost for their ports', () => {
  const capture = { source: 'pcap', path: 'a b.pcap.xz' };
  const payload = payloadOf({ type: 'ddos', src_ip: '', dst_ip: TARGET, protocol: 'udp', capture });
  const counts = { packets: 90, fragments: 80, otherPackets: 0 };
  const subject = { ...counts, topSourcePort: 53, topSourcePortShare: 1 };
  const { commands, displayFilter } = packetsOf(payload, { subject });
  expect(commands[1]?.command).toBe(
    `xz -dc './a b.pcap.xz' | tcpdump -n -r - 'dst host ${TARGET} and udp'`,
  );
  expect(displayFilter).toContain('(udp || ip.proto == 17) && frame.time_epoch');
});

test.for([
  ['pcap', true],
  ['live', true],
  ['zeek', false],
] as const)('of %s, it says whether tcpdump may miss wrapped packets', ([source, isSaid]) => {
  const { text } = packetsOf(payloadOf({ capture: { source, path: 'a' } }), {});
  expect(/VLAN tags.*tunnels/.test(text.join(' '))).toBe(isSaid);
});

test.for([
  [{ packets: 1, bytes: 0, flows: 0 }, 'At least 1 packet; input'],
  [{ packets: 32, bytes: 0, flows: 32 }, 'At least 32 packets, in 32 flows; input'],
  [{ packets: 2, bytes: 80, flows: 1 }, 'At least 2 packets, 80 bytes, in 1 flow; input'],
] as const)('what the records did not count is not said to be 0: %o', ([counts, words]) => {
  expect(textOf(payloadOf(counts), {}, '')).toContain(words);
});

test('no text of a detector gets into a filter', () => {
  const evil = fc.string({ unit: fc.constantFrom(...'1.: \'"!;$\n') }).map((text) => `${text}X`);
  const name = fc.oneof(evil, fc.constant(''), fc.ipV4(), fc.ipV6());
  const names = fc.array(name, { maxLength: 3 });
  const fields = fc.record({
    src_ip: name,
    dst_ip: name,
    protocol: fc.oneof(evil, fc.constant('udp')),
  });
  fc.assert(
    fc.property(fields, fc.record({ sources: names, targets: names }), (own, ends) => {
      const { bpf, displayFilter } = packetsOf({ ...payloadOf(), ...own }, { ends });
      expect(`${bpf} ${displayFilter}`).toMatch(/^[a-z0-9_.:()|&<>= ]+$/);
    }),
    { seed: 17, numRuns: 200 },
  );
});
