/** A live source whose socket has frames waiting. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { captureSteps } from '#actors/telemetry/capture/file-reading.ts';
import { newMemory } from '#actors/telemetry/capture/reader.ts';
import { config, type LiveConfig } from '#actors/telemetry/config.ts';
import { liveReading } from '#actors/telemetry/live.ts';
import { DUE } from '#actors/telemetry/pipe-delay.ts';
import { ethernet, ip4, pcap, udp } from '#test/kit/traffic/packets.ts';

const BATCH = 10;
const LLDP = [...Array(12).fill(1), 0x88, 0xcc, ...Array(46).fill(0)];
const datagram = (port: number): number[] => ip4('10.0.0.1', '10.0.0.2', 17, udp(port, 9, 1));
const DATAGRAMS = Array.from({ length: BATCH }, (_, k) => ethernet(datagram(2_000 + k)));

const listening = (frames: readonly (readonly number[])[]) => {
  const waiting = [...frames];
  const log: string[] = [];
  const counters = new Map<string, number>();
  const settings = config.parse({ source: { kind: 'live', interface: 'eth0' }, batchMax: BATCH });
  const reading = liveReading(
    settings.source as LiveConfig,
    settings,
    {
      emit: (name, value) => void counters.set(name, (counters.get(name) ?? 0) + value),
      log: (_, text) => void log.push(text),
    },
    {
      link: 1,
      read: (buffer) => {
        const frame = waiting.shift() ?? [];
        buffer.set(frame);
        return frame.length;
      },
      ...{ timeUs: () => 1e15, dropped: () => 0, watch: () => undefined, close: () => undefined },
    },
  );
  onTestFinished(() => reading.close());
  return { reading, log, counters };
};

test('frames that are skipped cause no pause while others wait', async () => {
  const { reading } = listening([LLDP, ...DATAGRAMS]);
  const step = await Promise.race([reading.next(), turn().then(() => turn())]);
  expect(step?.batch.count).toBe(BATCH);
});

test('frames without IP are counted, and tunnels that stay closed are named', async () => {
  const tunnel = ethernet(ip4('45.9.1.1', '10.0.0.2', 4, datagram(1)));
  const { reading, log, counters } = listening([LLDP, tunnel, ...DATAGRAMS]);
  await reading.next();
  expect(counters.get('packets_not_ip')).toBe(1);
  expect(log).toEqual([expect.stringContaining('name their senders in tunnelsFrom')]);
});

test.each([
  ['a mirror that truncates packets is named once', 100, [expect.stringContaining('after 100')]],
  ['packets that only claim to be longer are not taken for that', 200, []],
])('%s', async (_, longest, said) => {
  let nowMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 1_000));
  onTestFinished(() => clock.mockRestore());
  const frames = Array.from({ length: 200 }, (_, k) =>
    k === 0
      ? ethernet(ip4('10.0.0.1', '10.0.0.2', 17, udp(1_999, 9, longest - 42)))
      : ethernet(ip4('10.0.0.1', '10.0.0.2', 17, udp(2_000 + k, 9, 300))).slice(0, 100),
  );
  const { reading, log } = listening(frames);
  for (let read = 0; read < frames.length; ) read += (await reading.next()).batch.count;
  expect(log).toEqual(said);
});

test('a pipe is counted and warned of while it runs, and no packet is counted twice', async () => {
  const tunnel = ethernet(ip4('45.9.1.1', '10.0.0.2', 4, datagram(1)));
  const chunks = async function* () {
    yield* [pcap([LLDP, tunnel].map((frame) => ({ timeUs: 1e15, frame }))), DUE];
  };
  const pipe = { name: '-', path: '-', bytes: 0, modifiedMs: 0, isPipe: true };
  const opened = { chunks, fault: vi.fn(), error: vi.fn(), close: vi.fn() };
  const report = { emit: vi.fn(), log: vi.fn() };
  for await (const _ of captureSteps(pipe, opened, 0, BATCH, newMemory([]), report)) {
    const counted = report.emit.mock.calls.filter(([, value]) => value > 0);
    expect(counted.flat()).toEqual(['packets_read', 2, 'packets_not_ip', 1]);
    expect(report.log).toHaveBeenCalledWith('warn', expect.stringContaining('tunnelsFrom'));
  }
});

/** Makes ten seconds pass between any two polls. */
const hurry = (): void => {
  let nowMs = 0;
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 10_000));
  onTestFinished(() => clock.mockRestore());
};

test.each([
  ['the last packet', [DATAGRAMS[0]!]],
  ['a packet that waits behind skipped frames', [...Array(5 * BATCH).fill(LLDP), DATAGRAMS[0]!]],
  ['a packet that waits behind the report of a link that is down', [[], DATAGRAMS[0]!]],
])('a silence is announced, but only after %s', async (_, frames) => {
  hurry();
  const { reading } = listening(frames);
  expect((await reading.next()).batch.count).toBe(1);
  expect((await reading.next()).batch).toMatchObject({
    count: 0,
    silentUntilUs: expect.toSatisfy((us: number) => us < Date.now() * 1000),
  });
});
