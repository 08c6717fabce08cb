/** The exporter source end to end: packets sent over loopback become flow rows. */
import { createSocket, Socket } from 'node:dgram';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import actor from '#actors/telemetry/actor.ts';
import { config, type ExporterConfig } from '#actors/telemetry/config.ts';
import { droppedAt } from '#actors/telemetry/exporters/kernel-drops.ts';
import { collectorOf } from '#actors/telemetry/exporters/listening.ts';
import type { Reporter } from '#actors/telemetry/step.ts';
import { FLOW, FLOW_MARK, recordsOf } from '#proto/flow-batch.ts';
import { hasIpv6 } from '#test/kit/machine/dual-stack.ts';
import { type Flow5, packet5 } from '#test/kit/traffic/exporter-packets.ts';
import { addressText } from '#test/kit/traffic/metering.ts';
import { type ReadBatch, telemetryReader } from '#test/kit/traffic/telemetry-reader.ts';

const FLOW5 = {
  from: '198.51.100.7',
  to: '192.0.2.80',
  ports: [40_000, 443],
  packets: 6,
  bytes: 900,
  uptimes: [99_000, 100_000],
  flags: 0x1b,
} as const;

const opened = async (settings: object, to = '127.0.0.1') => {
  const folder = mkdtempSync(path.join(tmpdir(), 'telemetry-'));
  const reader = await telemetryReader(folder, { kind: 'netflow', port: 0, ...settings });
  const socket = createSocket(to.includes(':') ? 'udp6' : 'udp4');
  const rows: ReadBatch[] = [];
  const reading = reader.read((batch) => {
    rows.push(batch);
    return 'stop';
  });
  onTestFinished(async () => {
    await reader.adapter.close?.();
    await reading;
    socket.close();
    rmSync(folder, { recursive: true, force: true });
  });
  const listening = (): string | undefined => reader.log.find((line) => line.includes('waiting'));
  await expect.poll(listening).toBeDefined();
  const port = Number(/"port":(\d+)/.exec(listening() ?? '')?.[1]);
  const send = (flows: readonly Flow5[] = [FLOW5]): void => {
    const seconds = Math.floor(Date.now() / 1e3);
    socket.send(packet5({ seconds, uptimeMs: 100_000 }, flows), port, to);
  };
  return { reader, rows, reading, send, port };
};

test('what an exporter sends to the port becomes a row', async () => {
  const { rows, reading, send } = await opened({ waitS: 1 });
  send();
  await reading;
  const { batch } = rows[0]!;
  if (batch.shape !== 'rows') throw new Error('no rows');
  const view = recordsOf(batch.columns);
  expect(batch.count).toBe(1);
  expect(addressText(FLOW.address.source(view, 0))).toBe('198.51.100.7');
  expect(FLOW.get.marks(view, 0)).toBe(FLOW_MARK.exported | FLOW_MARK.oneWay);
});

test('flows that are told late are counted, and the log says that all wait longer', async () => {
  const { reader, send } = await opened({});
  const flows = Array.from({ length: 30 }, (_, k) => ({
    ...FLOW5,
    ports: [2_000 + k, 443] as const,
    uptimes: [59_000, 60_000] as const,
  }));
  send(flows);
  await expect.poll(() => reader.log.join('\n')).toMatch(/exporters send flows late.*"waitS":\d\d/);
  expect(reader.counters.exporter_flows_delayed).toBe(30);
  expect(actor.counters).toContain('exporter_flows_delayed');
});

test.each([
  ['once', 'oooo', 1],
  ['again if it told both in between', 'oobbbbbboo', 2],
])('an exporter that tells one direction only is named %s', async (_, rounds, times) => {
  const log: string[] = [];
  const report = { emit: () => undefined, log: (_: string, text: string) => void log.push(text) };
  const source = config.parse({ source: { kind: 'netflow' } }).source as ExporterConfig;
  const { inbox, waiting } = collectorOf(source, report, Date.now);
  const sender = { address: '192.0.2.1', port: 2_055 };
  let sequence = 0;
  for (const [round, directions] of [...rounds].entries()) {
    const seconds = 1_700_000_000 + 60 * round;
    for (let k = 0; k < (directions === 'b' ? 20 : 10); k += 1) {
      const flows = Array.from({ length: 30 }, (_, i) => ({
        ...FLOW5,
        ports: [2_000 + 30 * k + i, 443] as const,
      }));
      const answers = flows.map(({ from, to, ports, ...rest }) => ({
        ...{ ...rest, from: to, to: from, ports: [ports[1], ports[0]] as const },
      }));
      for (const some of directions === 'b' ? [flows, answers] : [flows]) {
        const head = { seconds, uptimeMs: 100_000, sequence };
        inbox.put({ bytes: packet5(head, some), sender }, 1, seconds * 1e3);
        sequence += some.length;
      }
    }
    await expect.poll(inbox.oldestMs, { interval: 1 }).toBeUndefined();
    waiting.take((seconds + 30) * 1e6, 1_000, () => undefined);
  }
  expect(log).toEqual(Array(times).fill(expect.stringContaining('in one direction only')));
});

test.skipIf(!hasIpv6).for([
  ['::1', '::1'],
  ['::ffff:127.0.0.1', '127.0.0.1'],
] as const)(
  'the IPv6 socket %s hears %s, and its drops are known (needs IPv6)',
  async ([host, to]) => {
    const { reader, send, port } = await opened({ host }, to);
    send();
    await expect.poll(() => reader.counters.exporter_packets).toBe(1);
    expect(droppedAt({ address: host, family: 'IPv6', port })).toBe(0);
  },
);

test('senders that the settings do not name are refused, and the log says so', async () => {
  const { reader, rows, send } = await opened({ waitS: 1, from: ['203.0.113.0/24'] });
  send();
  await expect.poll(() => reader.counters.exporter_packets_refused).toBe(1);
  expect(reader.counters.exporter_packets).toBeUndefined();
  expect(reader.log.join('\n')).toContain('source.from does not name their sender');
  expect(rows).toEqual([]);
});

test.each([
  [4096, /no room for packets of exporters.*too busy/],
  [208, /no room for packets of exporters.*only 208 KiB.*net.core.rmem_max=4194304/],
])(
  'packets that a buffer of %i KiB had no room for are counted, and the log says why',
  async (kib, why) => {
    // The cap is a setting of the whole host, so only its report is replaced.
    const granted = vi.spyOn(Socket.prototype, 'getRecvBufferSize').mockReturnValue(2 * kib * 1024);
    onTestFinished(() => granted.mockRestore());
    const { reader } = await opened({});
    const port = Number(/"port":(\d+)/.exec(reader.log.join())?.[1]);
    const socket = createSocket('udp4');
    await new Promise<void>((resolve) => socket.connect(port, '127.0.0.1', resolve));
    // Nothing reads the socket during this synchronous loop, and the kernel buffers only a few megabytes.
    const sent = 16_000;
    const packet = Buffer.alloc(1_400);
    for (let k = 0; k < sent; k += 1) socket.send(packet);
    const { counters } = reader;
    const known = (): number =>
      (counters.exporter_packets ?? 0) + (counters.exporter_packets_dropped ?? 0);
    await expect.poll(known).toBe(sent);
    socket.close();
    expect(counters.exporter_packets_dropped).toBeGreaterThan(0);
    expect(reader.log.join('\n')).toMatch(why);
  },
);

test('a port that somebody else has is named', async () => {
  const other = createSocket('udp4');
  await new Promise<void>((resolve) => other.bind(0, '127.0.0.1', resolve));
  const folder = mkdtempSync(path.join(tmpdir(), 'telemetry-'));
  const { port } = other.address();
  const reader = await telemetryReader(folder, { kind: 'netflow', port });
  onTestFinished(async () => {
    await reader.adapter.close?.();
    other.close();
    rmSync(folder, { recursive: true, force: true });
  });
  await expect(reader.read(() => 'stop')).rejects.toThrow(
    `UDP port ${port} of 127.0.0.1 cannot be listened on (EADDRINUSE)`,
  );
});

test('flows that still wait when the source stops are counted, and the log says so', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'telemetry-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const reader = await telemetryReader(folder, { kind: 'netflow', port: 0 });
  await reader.adapter.commands.begin({});
  await expect.poll(() => reader.log).toHaveLength(1);
  const socket = createSocket('udp4');
  onTestFinished(() => void socket.close());
  const packet = packet5({ seconds: Math.floor(Date.now() / 1e3), uptimeMs: 100_000 }, [FLOW5]);
  socket.send(packet, Number(/"port":(\d+)/.exec(reader.log[0]!)?.[1]), '127.0.0.1');
  await expect.poll(() => reader.counters.exporter_packets).toBe(1);
  // A new epoch keeps them.
  await reader.adapter.commands.begin({});
  expect(reader.counters.exporter_flows_abandoned).toBeUndefined();
  await reader.adapter.close?.();
  expect(reader.counters.exporter_flows_abandoned).toBe(1);
  expect(reader.log.join('\n')).toMatch(/are not analysed.*"flows":1/);
});

test('the log names a faulty exporter although others had the same fault before, and only so many an hour', async () => {
  const named: unknown[] = [];
  const log: Reporter['log'] = (_level, _text, fields) => void named.push(fields?.exporter);
  const source = config.parse({ source: { kind: 'netflow' } }).source as ExporterConfig;
  let nowMs = 1_700_000_000_000;
  const { inbox } = collectorOf(source, { emit: () => undefined, log }, () => nowMs);
  const namedOf = async (addresses: readonly string[]): Promise<unknown[]> => {
    for (const address of addresses) {
      inbox.put({ bytes: new Uint8Array(8), sender: { address, port: 2_055 } }, 1, nowMs);
    }
    await expect.poll(inbox.oldestMs, { interval: 1 }).toBeUndefined();
    return named.splice(0);
  };
  const [one, other] = ['192.0.2.1', '192.0.2.2'];
  expect(await namedOf([...Array<string>(9).fill(one), other])).toEqual([one, one, one, other]);
  const many = Array.from({ length: 200 }, (_, k) => `198.51.100.${k}`);
  expect((await namedOf(many)).length).toBeLessThan(20);
  nowMs += 30 * 86_400_000;
  expect(await namedOf([one, one])).toEqual([one]);
});
