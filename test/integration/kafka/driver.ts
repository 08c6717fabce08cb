import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Kafka as Client } from 'kafkajs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { config, type TopicConfig } from '#actors/telemetry/config.ts';
import { openTopic } from '#actors/telemetry/topic/connection.ts';
import { partitionOf } from '#runtime/bus/driver.ts';
import { KafkaRefusal } from '#runtime/bus/kafka/faults.ts';
import { FETCH_BYTES } from '#runtime/bus/kafka/reader.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import { until } from '#test/kit/actors/system.ts';
import { CREATE, contractBus, type KafkaBus, openBus, readAll } from '#test/kit/kafka/bus.ts';
import { USER } from '#test/kit/kafka/properties.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { busContract } from '../../runtime/bus/contract.ts';
import { broker, insist, message, onBroker, plainAddress, textOf } from './broker.ts';

const refusalOf = async (opening: Promise<KafkaBus>): Promise<string> => {
  try {
    await (await opening).close();
  } catch (error) {
    expect(error).toBeInstanceOf(KafkaRefusal);
    return (error as Error).message;
  }
  throw new Error('it opened');
};

onBroker('the driver', () => {
  busContract('kafka', (storage) => contractBus(() => broker)(storage));

  test('another client of kafkajs on its thread lists topics, subscribes by pattern and gets whole records', async () => {
    const bus = await openBus(broker, ['neighbour']);
    onTestFinished(() => bus.close());
    await insist(bus, message('neighbour', 'k', 'x'));
    const client = new Client({ brokers: [plainAddress()], logLevel: 0 });
    const admin = client.admin();
    const consumer = client.consumer({ groupId: 'neighbour', maxWaitTimeInMs: 100 });
    for (const one of [admin, consumer]) {
      await one.connect();
      onTestFinished(() => one.disconnect());
    }
    expect(await admin.listTopics()).toContain('neighbour');
    const first = Promise.withResolvers();
    await consumer.subscribe({ topics: [/^neighb/], fromBeginning: true });
    await consumer.run({ eachMessage: async (one) => first.resolve(one.message) });
    expect(await first.promise).toMatchObject({ magicByte: 2, value: Buffer.from('x') });
  });

  const tlsAt = (port: number, ca: string) => ({
    brokers: [`127.0.0.1:${port}`],
    tls: { ca: readFileSync(ca, 'utf8') },
  });

  test('over TLS it publishes and reads; a certificate of another authority is refused by name', async () => {
    const { ports, ca, otherCa } = broker;
    const bus = await openBus(broker, ['tls'], tlsAt(ports.tls, ca));
    expect(await insist(bus, message('tls', 'k', 'x'))).toMatchObject({ outcome: 'ok' });
    expect((await readAll(bus, 'tls')).map(textOf)).toEqual(['x']);
    await bus.close();
    const refused = await refusalOf(openBus(broker, ['tls'], tlsAt(ports.tls, otherCa)));
    expect(refused).toMatch(/certificate of 127\.0\.0\.1:\d+ is not signed .*tls\.ca/);
    const plain = await openBus(broker, ['tls'], tlsAt(ports.plain, ca));
    expect(plain.said[0]!.fields!.remedy).toMatch(/give tls and sasl as its listener wants them/);
    await plain.close();
  });

  test('where the brokers want a certificate of ours, the right one opens; none, and one of nobody they know, is refused by name', async () => {
    const { ports, ca, otherCa, client } = broker;
    const { brokers, tls } = tlsAt(ports.mtls, ca);
    const withCertificate = (cert: string, key: string) => ({
      brokers,
      tls: { ...tls, cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') },
    });
    const right = withCertificate(client.cert, client.key);
    const bus = await openBus(broker, ['mtls'], right);
    expect(await insist(bus, message('mtls', 'k', 'x'))).toMatchObject({ outcome: 'ok' });
    expect((await readAll(bus, 'mtls')).map(textOf)).toEqual(['x']);
    await bus.close();
    const foreign = withCertificate(otherCa, otherCa.replace(/pem$/, 'key'));
    for (const wrong of [{ brokers, tls }, foreign]) {
      const refused = await refusalOf(openBus(broker, ['mtls'], wrong));
      expect(refused).toMatch(
        /127\.0\.0\.1:\d+ requires a client certificate.*tls\.cert and tls\.key/,
      );
    }
  });

  for (const mechanism of ['plain', 'scram-sha-256'] as const) {
    test(`with ${mechanism} the right password opens, a wrong one is refused by name and never shown`, async () => {
      const { ports, ca } = broker;
      const brokers = [`127.0.0.1:${ports.sasl}`];
      const bus = await openBus(broker, ['sasl'], { brokers, sasl: { mechanism, ...USER } });
      expect(await insist(bus, message('sasl', 'k', mechanism))).toMatchObject({ outcome: 'ok' });
      await bus.close();
      const both = { ...tlsAt(ports.saslTls, ca), sasl: { mechanism, ...USER } };
      await (await openBus(broker, ['sasl'], both)).close();
      const wrong = { mechanism, username: USER.username, password: 'wrong-donkey' };
      const refused = await refusalOf(openBus(broker, ['sasl'], { brokers, sasl: wrong }));
      expect(refused).toMatch(/refuses user or password: correct sasl/);
      expect(refused).not.toContain('donkey');
    });
  }

  test('with scram-sha-512 the right password opens, a wrong one is refused by name', async () => {
    const { ports, ca } = broker;
    const mechanism = 'scram-sha-512';
    const right = { ...tlsAt(ports.saslTls, ca), sasl: { mechanism, ...USER } } as const;
    const bus = await openBus(broker, ['sasl'], right);
    expect(await insist(bus, message('sasl', 'k', mechanism))).toMatchObject({ outcome: 'ok' });
    await bus.close();
    const sasl = { ...right.sasl, password: 'wrong-donkey' };
    const refused = await refusalOf(openBus(broker, ['sasl'], { ...right, sasl }));
    expect(refused).toMatch(/refuses user or password: correct sasl/);
  });

  test('a listener that wants a password, and one that has another mechanism, are named', async () => {
    const brokers = [`127.0.0.1:${broker.ports.sasl}`];
    const sasl = { mechanism: 'scram-sha-512', ...USER } as const;
    expect(await refusalOf(openBus(broker, ['sasl'], { brokers, sasl }))).toMatch(/mechanism/i);
    const bus = await openBus(broker, ['sasl'], { brokers });
    expect(bus.said[0]!.text).toMatch(/closed the connection/);
    expect(bus.said[0]!.fields!.remedy).toMatch(/give tls and sasl as its listener wants them/);
    await bus.close();
  });

  test('missing topics are refused by name with what to do', async () => {
    const refused = await refusalOf(openBus(broker, ['no-1', 'no-2'], { create: undefined }));
    expect(refused).toMatch(/topics no-1, no-2 are missing.*make them .*bus\.create/);
  });

  test('topics that were there before us are used as they are, and what does not fit is said', async () => {
    const client = new Client({ brokers: [`127.0.0.1:${broker.ports.plain}`], logLevel: 0 });
    const admin = client.admin();
    await admin.connect();
    const configEntries = [{ name: 'max.message.bytes', value: '20000' }];
    await admin.createTopics({ topics: [{ topic: 'small', numPartitions: 2, configEntries }] });
    const bus = await openBus(broker, ['small']);
    expect(bus.said[0]!.text).toBe('small refuses the largest messages');
    // A detector only reads its topic of flows.
    const source = { kind: 'kafka', brokers: [`127.0.0.1:${broker.ports.plain}`], topic: 'small' };
    const report = { emit: vi.fn(), log: vi.fn() };
    const topic = config.parse({ source }).source as TopicConfig;
    await (await openTopic(topic, report, Date.now, vi.fn())).close();
    expect(report.log.mock.calls.filter(([level]) => level === 'warn')).toEqual([]);
    const big = { ...message('small', 'k', ''), value: new Uint8Array(30_000) };
    const few = [...Array(6).keys()].map((n) => message('small', 'k', String(n)));
    const outcomes = await bus.publish([...few, big, { ...message('small', 'k', 'end') }]);
    expect(outcomes.map((one) => one.outcome)).toEqual([...few.map(() => 'ok'), 'too-large', 'ok']);
    // Records that are gone before they were read are told of.
    const partition = partitionOf('k', 2);
    await admin.fetchTopicOffsets('small'); // kafkajs looks for the leader only then
    await admin.deleteTopicRecords({ topic: 'small', partitions: [{ partition, offset: '5' }] });
    expect((await bus.fetch('small', 'late', [0, 0], 10)) as object).toMatchObject({
      outcome: 'ok',
      records: [{ offset: 5 }, { offset: 6 }],
    });
    expect(bus.said.at(-1)).toMatchObject({
      text: 'small dropped records that late had not read',
      fields: { records: 5 },
    });
    await admin.disconnect();
    await bus.close();
  });

  for (const codec of ['gzip', 'snappy', 'lz4', 'zstd']) {
    test(`records that are compressed with ${codec} are read`, async () => {
      const client = new Client({ brokers: [`127.0.0.1:${broker.ports.plain}`], logLevel: 0 });
      const admin = client.admin();
      await admin.connect();
      const configEntries = [{ name: 'compression.type', value: codec }]; // the broker does it
      await admin.createTopics({ topics: [{ topic: codec, numPartitions: 1, configEntries }] });
      await admin.disconnect();
      const bus = await openBus(broker, [codec]);
      const texts = [
        ...[...Array(200).keys()].map(
          (n) => `${n} of the same words, the same words, and ${n * n}`,
        ),
        ...['a', 'b', 'ab'].map((word) => word.repeat(25_000)),
        randomBytes(30_000).toString('base64'),
        'x',
      ];
      const outcomes = await bus.publish(texts.map((text) => message(codec, 'k', text)));
      expect(new Set(outcomes.map(({ outcome }) => outcome))).toEqual(new Set(['ok']));
      expect((await readAll(bus, codec)).map(textOf)).toEqual(texts);
      await bus.close();
    });
  }

  test('whoever publishes, a waiting reader hears of it; the lag of a group is told', async () => {
    const [reader, writer] = [await openBus(broker, ['news']), await openBus(broker, ['news'])];
    await readAll(reader, 'news', 'g');
    await until(() => reader.grown.includes('news'), PATIENCE_MS, 20);
    // The first word may be of how things stood before.
    for (const text of ['x', 'y', 'z']) {
      const before = reader.grown.length;
      await insist(writer, message('news', 'k', text));
      await until(() => reader.grown.length > before, PATIENCE_MS, 20);
    }
    await writer.publish([...Array(9).keys()].map((n) => message('news', 'k', String(n))));
    await reader.fetch('news', 'g', [0, 0, 0], 4);
    expect(reader.lags.get('news g')).toBe(8);
    await insist(writer, message('news', 'k', 'one more, and nobody asks'));
    await until(() => reader.lags.get('news g') === 9, PATIENCE_MS, 20);
    await Promise.all([reader.close(), writer.close()]);
  });

  test('large records arrive while another partition always has small ones, each within as many pages as there are partitions', async () => {
    const bus = await openBus(broker, ['large'], { recordBytesMax: FETCH_BYTES });
    const { partitions } = CREATE;
    const keys = [...Array(partitions).keys()].map(
      (part) => [...Array(99).keys()].find((n) => partitionOf(`k${n}`, partitions) === part)!,
    );
    const large = { value: new Uint8Array(FETCH_BYTES - 1024) };
    for (const key of keys.slice(1))
      await insist(bus, { ...message('large', `k${key}`, ''), ...large });
    let positions: readonly number[] = keys.map(() => 0);
    const sizes: number[] = [];
    for (let page = 0; page < partitions; page++) {
      await insist(bus, message('large', `k${keys[0]}`, 'small'));
      const found = await until(async () => {
        const answer = await bus.fetch('large', 'g', positions, 100);
        return answer.outcome === 'ok' && answer;
      });
      positions = found.positions;
      sizes.push(...found.records.map(({ value }) => value.length));
    }
    expect(sizes.filter((bytes) => bytes === large.value.length)).toHaveLength(partitions - 1);
    await bus.close();
  });

  test('a page is handed out in parts, in order, nothing twice', async () => {
    const bus = await openBus(broker, ['parts']);
    const sent = [...Array(700).keys()].map((n) => message('parts', `k${n % 7}`, String(n)));
    await bus.publish(sent);
    const got: BusRecord[] = [];
    let positions: readonly number[] = [];
    for (;;) {
      const page = await bus.fetch('parts', 'g', positions, 33);
      if (page.outcome !== 'ok') throw new Error(page.outcome);
      if (page.records.length === 0) break;
      expect(page.records.length).toBeLessThanOrEqual(33);
      got.push(...page.records);
      positions = page.positions;
    }
    expect(got).toHaveLength(700);
    expect(new Set(got.map(textOf)).size).toBe(700);
    for (const key of new Set(got.map((one) => one.key))) {
      const own = got.filter((one) => one.key === key).map((one) => Number(textOf(one)));
      expect(own).toEqual(own.toSorted((a, b) => a - b));
    }
    await bus.close();
  });
});
