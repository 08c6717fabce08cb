/** What kafkajs asks the cluster and understands of its answer, with the corrections of the driver. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { createLogger } from 'kafkajs/src/loggers/index.js';
import Connection from 'kafkajs/src/network/connection.js';
import Encoder from 'kafkajs/src/protocol/encoder.js';
import { expect, onTestFinished, test } from 'vitest';
import { MENDED_METADATA, mendConnection } from '#runtime/bus/kafka/mends.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const VERSION = 6;
const LEADER_NOT_AVAILABLE = 5;
const UNKNOWN_TOPIC = 3;

const answerOf = (topicErrorCode: number) => ({
  topicMetadata: [
    {
      topicErrorCode,
      topic: 't',
      partitionMetadata: [
        { partitionErrorCode: 0, partitionId: 0, leader: 2 },
        { partitionErrorCode: LEADER_NOT_AVAILABLE, partitionId: 1, leader: -1 },
      ],
    },
  ],
});

test('a partition without a leader does not spoil the answer about its topic; a missing topic does', async () => {
  const { response } = MENDED_METADATA.protocol({ version: VERSION })({ topics: ['t'] });
  expect(await response.parse(answerOf(0))).toMatchObject({
    topicMetadata: [{ partitionMetadata: [{ leader: 2 }, { leader: -1 }] }],
  });
  await expect(response.parse(answerOf(UNKNOWN_TOPIC))).rejects.toMatchObject({
    type: 'UNKNOWN_TOPIC_OR_PARTITION',
  });
});

test('a question about no topic asks for none, and not for all of the cluster', async () => {
  const bytesOf = async (topics: readonly string[]): Promise<string> => {
    const { request } = MENDED_METADATA.protocol({ version: VERSION })({ topics });
    return ((await request.encode()) as { readonly buffer: Buffer }).buffer.toString('hex');
  };
  // The request holds the number of topics (-1 would mean all), and a flag for creating missing ones.
  expect(await bytesOf([])).toBe('0000000000');
  expect(await bytesOf(['t'])).toMatch(/^0000000100017401$/);
});

test('a broker that dies in the middle of a response is understood when it is back', async () => {
  let isDying = true;
  const broker = createServer((socket) =>
    socket.on('data', (request: Buffer) => {
      // A response consists of its size, the correlation id and, here, one byte.
      const number = request.subarray(8, 12);
      if (isDying) socket.end(Buffer.concat([Buffer.of(0, 1, 0, 0), number]));
      else socket.write(Buffer.concat([Buffer.of(0, 0, 0, 5), number, Buffer.of(42)]));
    }),
  ).listen(0, '127.0.0.1');
  await once(broker, 'listening');
  const { port } = broker.address() as AddressInfo;
  const connection = new Connection({
    ...{ host: '127.0.0.1', port, requestTimeout: PATIENCE_MS, connectionTimeout: PATIENCE_MS },
    logger: createLogger({ level: 0, logCreator: () => () => undefined }),
    socketFactory: ({ onConnect }) => connect(port, '127.0.0.1', onConnect),
  });
  mendConnection(connection);
  onTestFinished(async () => {
    await connection.disconnect();
    broker.close();
  });
  const ask = async () => {
    await connection.connect();
    return connection.send({
      request: { apiKey: 18, apiVersion: 0, apiName: 'Test', encode: async () => new Encoder() },
      response: {
        decode: async (bytes: Buffer) => bytes,
        parse: async (bytes: Buffer) => bytes[0],
      },
    });
  };
  await expect(ask()).rejects.toThrow('Closed connection');
  isDying = false;
  expect(await ask()).toBe(42);
});
