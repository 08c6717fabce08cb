/** What the driver makes of a broker that throttles it. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { openBus } from '#test/kit/kafka/bus.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const [FETCH, METADATA, VERSIONS] = [1, 3, 18];

const short = (value: number): number[] => [value >> 8, value & 0xff];
const int = (value: number): number[] => [0, 0, ...short(value)];
const long = (value: number): number[] => [...int(0), ...int(value)];
const text = (value: string): number[] => [...short(value.length), ...Buffer.from(value)];

const answersAt = (port: number): { readonly [key: number]: readonly number[] } => ({
  [VERSIONS]: [...short(0), ...int(2), ...[METADATA, 0, 0, FETCH, 8, 8].flatMap(short), ...int(0)],
  [METADATA]: [
    ...[...int(1), ...int(0), ...text('127.0.0.1'), ...int(port)],
    ...[...int(1), ...short(0), ...text('t'), ...int(1), ...short(0), ...[0, 0, 0, 0].flatMap(int)],
  ],
  // The only partition ends at offset 5, and compaction has left no record in it.
  [FETCH]: [
    ...[...int(0), ...short(0), ...int(0), ...int(1), ...text('t'), ...int(1)],
    ...[...int(0), ...short(0), ...[5, 5, 0].flatMap(long), ...int(0), ...int(0)],
  ],
});

/** The first fetch takes `takesMs` on the driver's clock, and is answered with a pause and no partition. */
const throttledOnce = async (pauseMs: number, takesMs: number, given?: Partial<KafkaSettings>) => {
  let [aheadMs, fetches] = [0, 0];
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .on('data', (request: Buffer) => {
        const key = request.readInt16BE(4);
        const isThrottled = key === FETCH && fetches++ === 0;
        if (isThrottled) aheadMs += takesMs;
        const answer = isThrottled
          ? [...int(pauseMs), ...short(0), ...int(0), ...int(0)]
          : answersAt(socket.localPort!)[key]!;
        socket.write(
          Buffer.from([...int(4 + answer.length), ...request.subarray(8, 12), ...answer]),
        );
      }),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const ports = { plain: (server.address() as AddressInfo).port };
  const bus = await openBus({ ports }, ['t'], {
    now: () => Date.now() + aheadMs,
    requestMs: PATIENCE_MS,
    ...given,
  });
  onTestFinished(bus.close);
  return bus;
};

test('a throttled fetch is not taken for the end of the topic, and the log names the quota and not the network', async () => {
  const bus = await throttledOnce(60_000, 0);
  const reason = 'a broker throttles this client, because it exceeds a quota';
  const errors = () => bus.said.filter(({ level }) => level === 'error');
  while (errors().length === 0) {
    expect(await bus.fetch('t', 'g', [0], 1)).toEqual({ outcome: 'unavailable' });
  }
  expect(bus.said).toMatchObject([
    { level: 'warn', text: reason, fields: { pauseMs: 60_000 } },
    { level: 'error', text: `the bus waits for t: ${reason}` },
  ]);
});

test.each([
  [0, 'unavailable'],
  [30_000, 'dropped'],
])('a reader that may wait %i ms for a quota finds a record %s', async (quotaWaitMs, outcome) => {
  const bus = await throttledOnce(1, 5000, { quotaWaitMs });
  const place = { partition: 0, offset: 0 };
  expect(await bus.recordAt('t', place)).toEqual({ outcome });
});
