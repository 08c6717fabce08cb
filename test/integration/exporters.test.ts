/**
 * Third-party exporters export the flows of a capture. What we decode must match both the capture and the output
 * of the nfdump collector.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { captureReader } from '#actors/telemetry/capture/reader.ts';
import type { FlowRecord } from '#actors/telemetry/exporters/record.ts';
import { BATCH_MAX, PACKET, recordsOf } from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { until } from '#test/kit/actors/system.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { capture, hasData } from '#test/kit/traffic/data.ts';
import {
  type ExporterProgram,
  FPROBE,
  OPEN_VSWITCH,
  PMACCT,
  SOFTFLOWD,
} from '#test/kit/traffic/exporter-programs.ts';
import { ends, reader } from '#test/kit/traffic/exporter-reader.ts';
import { type Dumped, dumpOf, NFDUMP_PROGRAMS } from '#test/kit/traffic/nfdump.ts';
import { captureOf, ICMP, ICMP6 } from '#test/lab/packet.ts';
import { make, scenarioNamed } from '#test/lab/scenarios.ts';

type Total = {
  packets: number;
  bytes: number;
  /** softflowd also counts the padding of short Ethernet frames, if the capture contains it. */
  padding: number;
};
/** The totals for each direction of each conversation. */
type Totals = Map<string, Total>;

const FRAME_CONTENT_MIN = 46;

const add = (totals: Totals, key: string, packets: number, bytes: number, padding = 0): void => {
  // Only TCP and UDP are compared. softflowd reports tunnels instead of their contents, which are ICMP in these captures.
  if (!/^(6|17) /.test(key)) return;
  const known = totals.get(key) ?? { packets: 0, bytes: 0, padding: 0 };
  known.packets += packets;
  known.bytes += bytes;
  known.padding += padding;
  totals.set(key, known);
};

const inCapture = (file: string): Totals => {
  const totals: Totals = new Map();
  const reader = captureReader(0, BATCH_MAX);
  const full = reader.push(readFileSync(file));
  const { batch } = reader.end();
  for (const { bytes, count } of batch === undefined ? full : [...full, batch]) {
    const view = recordsOf(bytes);
    const { get, address } = PACKET;
    for (let row = 0; row < count; row++) {
      const length = get.ipBytes(view, row);
      const padding = Math.max(0, FRAME_CONTENT_MIN - length);
      const source = `${formatIp(address.source(view, row))}:${get.sourcePort(view, row)}`;
      const target = `${formatIp(address.destination(view, row))}:${get.destinationPort(view, row)}`;
      add(totals, `${get.protocol(view, row)} ${source} > ${target}`, 1, length, padding);
    }
  }
  return totals;
};

const inRecords = (records: readonly FlowRecord[]): Totals => {
  const totals: Totals = new Map();
  for (const { addresses, sourcePort, destinationPort, protocol, forward, backward } of records) {
    const source = `${formatIp(addresses.subarray(0, 16))}:${sourcePort}`;
    const target = `${formatIp(addresses.subarray(16))}:${destinationPort}`;
    add(totals, `${protocol} ${source} > ${target}`, forward.packets, forward.bytes);
    if (backward === undefined || backward.packets === 0) continue;
    add(totals, `${protocol} ${target} > ${source}`, backward.packets, backward.bytes);
  }
  return totals;
};

/** How many link-layer bytes an exporter adds to each packet, and how many times it counts a packet. */
type Counting = { readonly linkBytes?: number; readonly times?: number };

/** The conversations whose exported totals differ from those of the capture. */
const differences = (
  told: Totals,
  seen: Totals,
  form: string,
  { linkBytes = 0, times = 1 }: Counting = {},
): readonly string[] =>
  [...new Set([...told.keys(), ...seen.keys()])].filter((key) => {
    const [one, other] = [told.get(key), seen.get(key)];
    // NetFlow v5 does not support IPv6.
    if (one === undefined) return form !== 'NetFlow v5' || !key.includes('::');
    if (other === undefined || one.packets !== times * other.packets) return true;
    const bytes = one.bytes / times - linkBytes * other.packets;
    return bytes < other.bytes || bytes > other.bytes + other.padding;
  });

const folder = temporaryFolder('cybermesh-exporters-');
afterAll(folder.remove);

type Heard = ReturnType<typeof reader> & { readonly packets: Uint8Array[] };

/** Has the program export a capture in these formats, and collects the records until `stop` is called. */
const listenTo = async (program: ExporterProgram, file: string, forms: readonly string[]) => {
  const own = temporaryFolder('cybermesh-exporter-');
  const heard = new Map<string, Heard>();
  const ports = new Map<string, number>();
  const sockets = forms.map(() => createSocket({ type: 'udp4', recvBufferSize: 4 << 20 }));
  for (const [k, socket] of sockets.entries()) {
    const one: Heard = { ...reader(), packets: [] };
    socket.on('message', (packet) => {
      one.packets.push(packet);
      one.read(packet, undefined, Date.now() / 1e3);
    });
    await once(socket.bind(0, '127.0.0.1'), 'listening');
    heard.set(forms[k]!, one);
    ports.set(forms[k]!, socket.address().port);
  }
  const running = await program.start({ capture: file, folder: own.path, ports });
  const stop = async (): Promise<void> => {
    for (const one of running) one.signal('SIGKILL');
    await Promise.all(running.map(({ done }) => done));
    for (const socket of sockets) socket.close();
    own.remove();
  };
  return { heard, stop };
};

const LOOK_MS = 100;

/** Waits until the whole capture has been exported, or an error has been counted. */
const expectWhole = async (
  { flows, packets, counters }: Heard,
  seen: Totals,
  form: string,
  counting?: Counting,
): Promise<void> => {
  const missing = (): readonly string[] => differences(inRecords(flows), seen, form, counting);
  await until(
    () => Object.keys(counters).length > 1 || missing().length === 0,
    PATIENCE_MS,
    LOOK_MS,
  );
  expect(counters).toEqual({ exporter_packets: packets.length });
  expect(missing()).toEqual([]);
};

/** pmacct never sends its last sFlow datagram, so the capture ends with more pings than fit into one. */
const PINGS = 32;

/** Ordinary traffic and two scans, of IPv4 and IPv6, that have just ended; then some pings, which are not compared. */
const labCapture = (): string => {
  const nowUs = Date.now() * 1e3;
  const made = [
    make(scenarioNamed('vertical-syn'), 'development', 2),
    make(scenarioNamed('vertical-udp'), 'development', 5),
  ];
  const packets = made.flatMap(({ packets: some }) => {
    const shiftUs = nowUs - Math.max(...some.map(({ timeUs }) => timeUs));
    return some.map((one) => ({ ...one, timeUs: one.timeUs + shiftUs }));
  });
  const { from, to } = packets[0]!;
  const pings = Array.from({ length: PINGS }, (_, serial) => ({
    timeUs: nowUs,
    from,
    to,
    protocol: ICMP,
    serial,
  }));
  const file = path.join(folder.path, 'lab.pcap');
  writeFileSync(file, captureOf([...packets, ...pings]));
  return file;
};

const COUNTING: { readonly [exporter: string]: Counting } = {
  'Open vSwitch, NetFlow v5': { linkBytes: 14 },
  // Each packet is counted at ingress and again at egress.
  'Open vSwitch, IPFIX': { times: 2 },
};

/** nfdump 1.7.1 does not reverse a biflow that has only reverse traffic, and mistakes the totals of a switch for those of a flow. */
const MISREAD = ['softflowd, IPFIX of both directions', 'Open vSwitch, IPFIX'];

type Row = readonly (number | string)[];

/** Records of TCP and UDP as lines, sorted. */
const linesOf = (rows: readonly Row[]): readonly string[] =>
  rows
    .filter(([protocol]) => protocol !== ICMP && protocol !== ICMP6)
    .map((row) => row.join(' '))
    .sort();

/**
 * The fields that can be compared. For an sFlow sample nfdump reports the frame size and the arrival time, and it
 * cannot read pmacct's microsecond timestamps.
 */
const comparedOf = (form: string, bytes: number, timesMs: readonly number[]): readonly number[] => {
  if (form === 'sFlow') return [];
  return form.endsWith('microseconds') ? [bytes] : [bytes, ...timesMs];
};

const dumpedRow = (record: Dumped, form: string): Row => {
  const source = `${record.src4_addr ?? record.src6_addr}:${record.src_port}`;
  const target = `${record.dst4_addr ?? record.dst6_addr}:${record.dst_port}`;
  const bits = (record.tcp_flags ?? '.').replace(/[^.]/g, '1').replaceAll('.', '0');
  // nfdump swaps the start and end times of softflowd's IPFIX records.
  const times = [record.first, record.last].map((time) => Date.parse(`${time}Z`)).sort();
  const rest = comparedOf(form, record.in_bytes, times);
  return [
    record.proto,
    `${source} > ${target}`,
    record.in_packets,
    Number.parseInt(bits, 2),
    ...rest,
  ];
};

const readRow = (record: FlowRecord, form: string): Row => {
  const { packets, bytes, flags = 0 } = record.forward;
  const times = [record.firstUs, record.lastUs].map((us) => Math.floor(us / 1e3));
  return [record.protocol, ends(record), packets, flags, ...comparedOf(form, bytes, times)];
};

/** Decodes the packets as if each had arrived at once. The decoder would take the delay of a busy machine for a wrong clock, and correct it. */
const withoutDelay = (packets: readonly Uint8Array[], form: string): readonly FlowRecord[] => {
  const { read, flows } = reader();
  const timeAt = form.startsWith('IPFIX') ? 4 : 8;
  for (const packet of packets) read(packet, undefined, Buffer.from(packet).readUInt32BE(timeAt));
  return flows;
};

const SAMPLED = 'IPFIX of one packet in 16';

for (const program of [SOFTFLOWD, PMACCT, FPROBE, OPEN_VSWITCH]) {
  const needs = [...program.programs, ...NFDUMP_PROGRAMS];
  describe.skipIf(!hasPrograms(...needs))(`${program.name} (needs ${needs.join(', ')})`, () => {
    const forms = Object.keys(program.forms).filter((form) => form !== SAMPLED);
    let run: Awaited<ReturnType<typeof listenTo>>;
    let seen: Totals;
    beforeAll(async () => {
      const file = labCapture();
      seen = inCapture(file);
      run = await listenTo(program, file, forms);
      return run.stop;
    });

    test.each(forms)('%s', async (form) => {
      const heard = run.heard.get(form)!;
      await expectWhole(heard, seen, form, COUNTING[`${program.name}, ${form}`]);
      const { flows, packets } = heard;
      expect(flows.filter(({ isTimeUnknown, sampling }) => isTimeUnknown || sampling > 1)).toEqual(
        [],
      );
      if (MISREAD.includes(`${program.name}, ${form}`)) return;
      const records = form === 'sFlow' ? flows : withoutDelay(packets, form);
      const read = linesOf(records.map((one) => readRow(one, form)));
      const dumped = await dumpOf(
        form === 'sFlow' ? 'sfcapd' : 'nfcapd',
        [...packets],
        folder.path,
      );
      const expected = linesOf(dumped.map((one) => dumpedRow(one, form)));
      // nfdump 1.7.5 gives no times for the two directions of the exporter's very first flow.
      const untimed = (line: string): string => line.replace(/ \d+ \d+$/, ' 0 0');
      const lost = expected.filter((line) => line.endsWith(' 0 0')).slice(0, 2);
      expect(read.map((line) => (lost.includes(untimed(line)) ? untimed(line) : line))).toEqual(
        expected,
      );
    });
  });
}

test.skipIf(!hasPrograms('ovs-vswitchd'))(
  'of Open vSwitch, which multiplies its samples and does not say so, those are counted that it has seen (needs ovs-vswitchd)',
  async () => {
    const { heard, stop } = await listenTo(OPEN_VSWITCH, labCapture(), [SAMPLED]);
    onTestFinished(stop);
    const { flows, said } = heard.get(SAMPLED)!;
    await expect.poll(() => flows.length).toBeGreaterThan(100);
    const counts = flows.map(({ sampling, forward }) => `${forward.packets} of ${sampling}`);
    expect(new Set(counts)).toEqual(new Set(['1 of 16']));
    expect(said).toContain('an exporter samples one packet of 16: samples show only floods');
  },
);

test
  .skipIf(!hasData || !hasPrograms('softflowd'))
  .each(['benign__tcpreplay__test', 'port_scan__ndpi__synscan', 'brute_force__zeek__sshguess'])(
  'softflowd tells of the public capture %s (needs softflowd and the data folder)',
  async (name) => {
    const file = path.join(folder.path, name);
    writeFileSync(file, gunzipSync(readFileSync(capture(name))));
    const { heard, stop } = await listenTo(SOFTFLOWD, file, Object.keys(SOFTFLOWD.forms));
    onTestFinished(stop);
    const seen = inCapture(file);
    expect(seen.size).toBeGreaterThan(10);
    for (const [form, one] of heard) await expectWhole(one, seen, form);
  },
);
