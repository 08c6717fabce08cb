/** How the driver reaches a cluster through connections that break while they are set up. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { faultOf } from '#runtime/bus/kafka/faults.ts';
import { openLink } from '#runtime/bus/kafka/link.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const [METADATA, HANDSHAKE, VERSIONS, AUTHENTICATE] = [3, 17, 18, 36];
const SASL_AUTHENTICATION_FAILED = 58;

const short = (value: number): number[] => [value >> 8, value & 0xff];
const int = (value: number): number[] => [0, 0, ...short(value)];
const text = (value: string): number[] => [...short(value.length), ...Buffer.from(value)];

/** What a broker without topics answers, by the key of the request. It refuses every password. */
const answersAt = (port: number): { readonly [key: number]: readonly number[] } => ({
  [VERSIONS]: [
    ...[...short(0), ...int(3)],
    ...[METADATA, 0, 0, HANDSHAKE, 0, 1, AUTHENTICATE, 0, 0].flatMap(short),
    ...int(0),
  ],
  [METADATA]: [...int(1), ...int(0), ...text('127.0.0.1'), ...int(port), ...int(0)],
  [HANDSHAKE]: [...short(0), ...int(2), ...text('PLAIN'), ...text('SCRAM-SHA-256')],
  [AUTHENTICATE]: [...short(SASL_AUTHENTICATION_FAILED), ...text('Invalid password'), ...int(0)],
});

type Breaks = { readonly [key: number]: (socket: Socket) => void };

/** Returns the address of a broker that does what `breaks` says in place of some answers. */
const broker = async (breaks: Breaks = {}): Promise<string> => {
  const server = createServer((socket) =>
    socket
      .on('error', () => undefined)
      .on('data', (request: Buffer) => {
        const key = request.readInt16BE(4);
        if (key in breaks) return breaks[key]!(socket);
        const body = [...request.subarray(8, 12), ...answersAt(socket.localPort!)[key]!];
        socket.write(Buffer.from([...int(body.length), ...body]));
      }),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
};

const linkWith = (given: Partial<KafkaSettings>) => {
  const usual = { clientId: 'test', requestMs: PATIENCE_MS, now: Date.now };
  const link = openLink({ ...usual, ...given } as KafkaSettings);
  onTestFinished(link.close);
  return link;
};

test('a first address that closes each connection, as a proxy without its broker does, is passed over', async () => {
  const brokers = [await broker({ [VERSIONS]: (socket) => socket.end() }), await broker()];
  expect(await linkWith({ brokers }).place('t')).toEqual([]);
});

test.each(['plain', 'scram-sha-256'] as const)(
  'a connection that is reset during a login by %s is not taken for a wrong password',
  async (mechanism) => {
    const loginFault = async (breaks: Breaks) => {
      const sasl = { mechanism, username: 'u', password: 'p' };
      return await linkWith({ brokers: [await broker(breaks)], sasl })
        .place('t')
        .catch(faultOf);
    };
    expect(await loginFault({})).toMatchObject({
      permanent: true,
      reason: 'the broker refuses user or password',
    });
    expect(
      await loginFault({ [AUTHENTICATE]: (socket) => socket.resetAndDestroy() }),
    ).toMatchObject({
      permanent: false,
      reason: 'the broker closed the connection',
    });
  },
);
