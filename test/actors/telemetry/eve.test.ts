import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { eveFormat } from '#actors/telemetry/logs/eve.ts';
import { isFlow, type Told } from '#actors/telemetry/logs/format.ts';
import { formatIp } from '#proto/ip.ts';
import { telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

/** A request over TLS, as Suricata 7 writes it. */
const FLOW = {
  timestamp: '2023-11-14T22:14:21.000001+0000',
  flow_id: 586497171462735,
  in_iface: 'eth0',
  event_type: 'flow',
  ...{ src_ip: '198.51.100.7', src_port: 40_001, dest_ip: '192.0.2.80', dest_port: 443 },
  proto: 'TCP',
  app_proto: 'tls',
  flow: {
    ...{ pkts_toserver: 8, pkts_toclient: 9, bytes_toserver: 940, bytes_toclient: 4_494 },
    start: '2023-11-14T22:13:20.123456+0000',
    end: '2023-11-14T22:13:20.373457+0000',
    ...{ age: 0, state: 'closed', reason: 'timeout', alerted: false },
  },
  tcp: { tcp_flags: '1b', tcp_flags_ts: '1b', tcp_flags_tc: '1a', syn: true, state: 'closed' },
};
const told = (event: object): Told => eveFormat().line(JSON.stringify(event));
const flowIn = (event: object) => {
  const flow = told(event);
  if (!isFlow(flow)) throw new Error(JSON.stringify(flow));
  return flow;
};

test('a flow has the addresses, times, flags and IP bytes that its event tells', () => {
  const flow = flowIn(FLOW);
  expect(formatIp(flow.addresses.subarray(0, 16))).toBe('198.51.100.7');
  expect([flow.firstUs, flow.lastUs]).toEqual([1_700_000_000_123_456, 1_700_000_000_373_457]);
  expect(flow.forward).toEqual({ packets: 8, bytes: 828, flags: 0x1b });
  expect(flow.backward).toEqual({ packets: 9, bytes: 4_368, flags: 0x1a });
});

test('times in another zone and tags of a VLAN change nothing', () => {
  const { flow } = FLOW;
  const tagged = { ...flow, bytes_toserver: 940 + 8 * 4, bytes_toclient: 4_494 + 9 * 4 };
  const [start, end] = ['2023-11-15T03:43:20.123456+0530', '2023-11-15T03:43:20.373457+05:30'];
  expect(flowIn({ ...FLOW, vlan: [100], flow: { ...tagged, start, end } })).toEqual(flowIn(FLOW));
});

test('what an event does not say is missing', () => {
  const { pkts_toclient: _, ...flow } = FLOW.flow;
  const { forward, backward } = flowIn({ ...FLOW, flow, tcp: undefined });
  expect([forward.flags, backward]).toEqual([undefined, undefined]);
  expect(told({ ...FLOW, flow: {} })).toEqual({ fault: 'its packets or bytes are missing' });
});

test('a ping over IPv6 has its type, whatever case its protocol is written in', () => {
  const { src_port: _, dest_port: __, tcp: ___, ...event } = FLOW;
  const ends = { src_ip: '2001:db8::7', dest_ip: '2001:db8::80' };
  for (const proto of ['IPv6-ICMP', 'ipv6-icmp', '058']) {
    const flow = flowIn({ ...event, ...ends, proto, icmp_type: 128, icmp_code: 0 });
    expect([flow.protocol, flow.icmpType, flow.sourcePort]).toEqual([58, 128, 0]);
  }
});

test('a log without events of flows says how Suricata is told to write them', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'telemetry-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const file = path.join(folder, 'eve.json');
  writeFileSync(file, `${JSON.stringify({ ...FLOW, event_type: 'alert' })}\r\n`);
  const source = { kind: 'eve', path: file, follow: false };
  const { adapter, messages, counters } = await telemetryReader(folder, source);
  await adapter.commands.begin({});
  await adapter.commands.next({ epoch: 1 });
  await adapter.close?.();
  expect(messages.at(-1)).toMatchObject({
    kind: 'useless',
    text: expect.stringContaining('add flow to the types of eve-log in suricata.yaml'),
  });
  expect(counters).toMatchObject({ rows_read: 1, rows_other: 1 });
});

test('whatever stands in an event, the format answers', () => {
  const value = fc.oneof(fc.jsonValue(), fc.constantFrom('1e999', '-1', '::', 'TCP', 1e300, -5));
  const names = [...Object.keys(FLOW), ...Object.keys(FLOW.flow)];
  const changed = fc.tuple(fc.constantFrom(...names), value).map(([name, it]) => {
    const flow = name in FLOW.flow ? { ...FLOW.flow, [name]: it } : FLOW.flow;
    return JSON.stringify(name in FLOW ? { ...FLOW, [name]: it } : { ...FLOW, flow });
  });
  fc.assert(
    fc.property(fc.oneof(changed, fc.json(), fc.string()), (line) => {
      const answer = eveFormat().line(line);
      if (!isFlow(answer)) return;
      expect(Number.isInteger(answer.firstUs) && answer.lastUs >= answer.firstUs).toBe(true);
      expect(answer.forward.packets).toBeGreaterThan(0);
    }),
    { seed: 13, numRuns: 500 },
  );
});

const counted = (toServer: readonly [number, number], toClient: readonly [number, number]) => ({
  ...{ ...FLOW.flow, state: 'new', pkts_toserver: toServer[0], bytes_toserver: toServer[1] },
  ...{ pkts_toclient: toClient[0], bytes_toclient: toClient[1] },
});
const flags = (ts: string, tc: string) => ({ tcp_flags_ts: ts, tcp_flags_tc: tc });

test('errors of ICMP that Suricata counts for a flow are no answers', () => {
  const flow = counted([1, 60], [1, 70]);
  const datagram = { ...FLOW, proto: 'UDP', tcp: undefined, flow };
  expect(flowIn(datagram).backward?.packets).toBe(0);
  expect(flowIn({ ...FLOW, flow, tcp: flags('02', '00') }).backward?.packets).toBe(0);
  expect(flowIn({ ...datagram, flow: { ...flow, state: 'established' } }).backward?.packets).toBe(
    1,
  );
});

test('of a connection that Suricata has not followed, flags and client are presumed', () => {
  const fromServer = { ...FLOW, src_port: 443, dest_port: 40_001, tcp: flags('00', '00') };
  expect(flowIn({ ...fromServer, flow: counted([10, 9_000], [8, 528]) })).toMatchObject({
    ...{ areFlagsPresumed: true, sourcePort: 40_001 },
    ...{ forward: { packets: 8, flags: 0x10 }, backward: { packets: 10, flags: 0x18 } },
  });
  const probe = flowIn({ ...fromServer, flow: counted([1, 60], [1, 60]) });
  expect(probe).toMatchObject({ sourcePort: 443, backward: { flags: 0x04 } });
});

test('a log to which Suricata once added the events of a capture is in order again when it listens', () => {
  const format = eveFormat();
  const { in_iface: _, ...ofCapture } = FLOW;
  const events = [FLOW, { ...ofCapture, event_type: 'alert', pcap_cnt: 7 }, ofCapture, FLOW];
  const states = events.map((event) => {
    format.line(JSON.stringify(event));
    return format.isUnordered?.();
  });
  expect(states).toEqual([false, true, true, false]);
});

test('an event that has gone through syslog is refused with that cause', () => {
  const line = 'Jan  1 19:02:45 vm suricata[7]: {"event_type":"flow"}';
  expect(eveFormat().line(line)).toEqual({ fault: expect.stringContaining('filetype: regular') });
});
