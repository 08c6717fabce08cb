/**
 * What changes under a node that runs: a topic that vanishes, a right, a password, a certificate. The last two stay changed,
 * so these tests come after all others.
 */
import { copyFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Kafka as Client } from 'kafkajs';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { config, type KafkaConfig } from '#actors/bus/config.ts';
import { kafkaSettings } from '#actors/bus/drivers.ts';
import { type TopicConfig, config as telemetry } from '#actors/telemetry/config.ts';
import { openTopic } from '#actors/telemetry/topic/connection.ts';
import { until } from '#test/kit/actors/system.ts';
import { CREATE, type KafkaBus, openBus } from '#test/kit/kafka/bus.ts';
import { jars, java } from '#test/kit/kafka/process.ts';
import { USER } from '#test/kit/kafka/properties.ts';
import { grant, type Right, revoke } from '#test/kit/kafka/rights.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { makeCertificates } from '#test/kit/servers/certificates.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { broker, insist, message, onBroker, plainAddress, remove, VERSION } from './broker.ts';

const readAll = async (bus: KafkaBus, topic: string, count: number): Promise<string[]> => {
  const texts: string[] = [];
  let positions: readonly number[] = [];
  const isRead = async () => {
    const page = await bus.fetch(topic, 'reader', positions, 100);
    if (page.outcome !== 'ok') return false;
    texts.push(...page.records.map(({ value }) => new TextDecoder().decode(value)));
    positions = page.positions;
    return texts.length >= count;
  };
  await until(isRead, PATIENCE_MS, 50);
  return texts;
};

/** What the driver makes of the settings of a topology: files are its business. */
const asGiven = (given: object) =>
  kafkaSettings(
    config.parse({ driver: 'kafka', brokers: ['b:1'], ...given }) as KafkaConfig,
    {
      file: '',
      now: Date.now,
      say: () => undefined,
      appended: () => undefined,
      ends: () => undefined,
    },
    {},
  );

const isSaid = (bus: KafkaBus, words: RegExp) => (): boolean =>
  bus.said.some(({ text, fields }) => words.test(`${text}: ${String(fields?.remedy)}`));

onBroker('changes', () => {
  const other = temporaryFolder();
  afterAll(() => other.remove());
  const quick = { deliveryMs: 1000, requestMs: 2500 } as const;

  test('a topic that is deleted is named with what to do; made again, it is published to and read', async () => {
    const maker = await openBus(broker, ['gone'], quick);
    // A driver is open before its topics are there, if the broker is slow.
    await insist(maker, message('gone', 'k', 'first'));
    await maker.close();
    const bus = await openBus(broker, ['gone'], { ...quick, create: undefined });
    await insist(bus, message('gone', 'k', 'before'));
    const client = new Client({ brokers: [plainAddress()], logLevel: 0 });
    const admin = client.admin();
    await admin.connect();
    await remove(admin, 'gone');
    const after = insist(bus, message('gone', 'k', 'after'));
    await until(isSaid(bus, /gone: a topic is missing: make it, or give create/), PATIENCE_MS, 50);
    await admin.createTopics({ topics: [{ topic: 'gone', numPartitions: CREATE.partitions }] });
    await after;
    expect(await readAll(bus, 'gone', 1)).toEqual(['after']);
    await admin.disconnect();
    await bus.close();
  });

  test('a topic that is deleted is made again where we may make topics', async () => {
    const bus = await openBus(broker, ['again'], quick);
    await insist(bus, message('again', 'k', 'before'));
    const client = new Client({ brokers: [plainAddress()], logLevel: 0 });
    const admin = client.admin();
    await admin.connect();
    await remove(admin, 'again');
    await admin.disconnect();
    await insist(bus, message('again', 'k', 'after'));
    expect(await readAll(bus, 'again', 1)).toEqual(['after']);
    await bus.close();
  });

  test('a partition that is added to a topic of flows is read long before its flows are late', async () => {
    const [topic, brokers] = ['wider', [plainAddress()]];
    const admin = new Client({ brokers, logLevel: 0 }).admin();
    await admin.connect();
    onTestFinished(() => admin.disconnect());
    await (await openBus(broker, [topic], { create: { ...CREATE, partitions: 1 } })).close();
    const source = telemetry.parse({ source: { kind: 'kafka', brokers, topic } })
      .source as TopicConfig;
    let nowMs = Date.now();
    const report = { emit: () => undefined, log: () => undefined };
    const bus = await openTopic(
      source,
      report,
      () => nowMs,
      () => undefined,
    );
    onTestFinished(() => bus.close());
    const positions = () =>
      until(async () => {
        const page = await bus.fetch(topic, 'reader', [0], 1);
        return page.outcome === 'ok' ? page.positions : undefined;
      });
    expect(await positions()).toHaveLength(1);
    await admin.createPartitions({ topicPartitions: [{ topic, count: 2 }] });
    await until(async () => {
      const { topics } = await admin.fetchTopicMetadata({ topics: [topic] });
      return topics[0]?.partitions.length === 2;
    });
    nowMs += 5_000;
    expect(await positions()).toHaveLength(2);
  });

  /** The group has committed offset 3 in a topic, which is then recreated with one partition and `texts`. */
  const recreated = async (topic: string, partitions: number, texts: readonly string[]) => {
    const admin = new Client({ brokers: [plainAddress()], logLevel: 0 }).admin();
    await admin.connect();
    onTestFinished(() => admin.disconnect());
    const marked = (mark: number) =>
      until(
        async () => {
          const [found] = await admin
            .fetchOffsets({ groupId: 'reader' })
            .then((all) => all.filter((one) => one.topic === topic));
          return Number(found?.partitions[0]?.offset ?? -1) === mark;
        },
        PATIENCE_MS,
        50,
      );
    const maker = await openBus(broker, [topic], { create: { ...CREATE, partitions } });
    await insist(maker, message(topic, 'k', 'old'));
    await maker.close();
    const bus = await openBus(broker, [topic], { ...quick, create: undefined });
    onTestFinished(() => bus.close());
    const old = new Array<number>(partitions).fill(3);
    await until(async () => (await bus.fetch(topic, 'reader', [], 1)).outcome === 'ok');
    await bus.commit(topic, 'reader', old);
    await marked(3);
    await remove(admin, topic);
    await admin.createTopics({ topics: [{ topic, numPartitions: 1 }], waitForLeaders: false });
    await marked(-1);
    for (const text of texts) await insist(bus, message(topic, 'k', text));
    return { bus, old, marked };
  };

  test.each([1, 2])(
    'progress is committed in a recreated topic that had %i partitions',
    async (partitions) => {
      const topic = `anew-${partitions}`;
      const { bus, old, marked } = await recreated(topic, partitions, ['a', 'b']);
      await until(async () => (await bus.fetch(topic, 'reader', old, 100)).outcome === 'ok');
      // A commit for the old topic may still be on its way.
      await bus.commit(topic, 'reader', old);
      await bus.commit(topic, 'reader', [1]);
      expect((await bus.ends(topic, 'reader')).committed).toEqual([1]);
      await marked(1);
    },
  );

  test('a consumer that was down while a recreated topic passed its mark skips nothing', async () => {
    const texts = ['a', 'b', 'c', 'd'];
    const { bus } = await recreated('passed', 1, texts);
    expect(await readAll(bus, 'passed', 1)).toEqual(texts);
  });

  test('a right that our user lacks is named with its topic or group: refused at the start, waited for in the middle', async () => {
    const client = new Client({ brokers: [plainAddress()], logLevel: 0 });
    const admin = client.admin();
    await admin.connect();
    const { username: user } = USER;
    const read: Right = { on: 'topic', name: 'guarded', to: 'read', user };
    const write: Right = { ...read, to: 'write' };
    const group: Right = { on: 'group', name: 'reader', to: 'read', user };
    const others = [read, group].map((one) => ({ ...one, user: 'somebody' }));
    await grant(admin, others);
    await admin.createTopics({ topics: [{ topic: 'guarded', numPartitions: 1 }] });
    const brokers = [`127.0.0.1:${broker.ports.sasl}`];
    const sasl = { mechanism: 'scram-sha-256', ...USER } as const;
    const open = () => openBus(broker, ['guarded'], { ...quick, brokers, sasl });
    await expect(open()).rejects.toThrow(
      /our user lacks a right on the topic guarded \(TOPIC_AUTHORIZATION_FAILED\): grant it READ/,
    );
    await grant(admin, [read, write]);
    const bus = await open();
    await insist(bus, message('guarded', 'k', 'first'));
    await revoke(admin, [write]);
    const second = insist(bus, message('guarded', 'k', 'second'));
    const noWrite = /publishing to guarded: .*TOPIC_AUTHORIZATION_FAILED.*: grant .*WRITE/;
    await until(isSaid(bus, noWrite), PATIENCE_MS, 50);
    await grant(admin, [write]);
    await second;
    const both = readAll(bus, 'guarded', 2);
    const noGroup = /group reader .*GROUP_AUTHORIZATION_FAILED.*: grant .*READ on .*group/;
    await until(isSaid(bus, noGroup), PATIENCE_MS, 50);
    await grant(admin, [group]);
    expect(await both).toEqual(['first', 'second']);
    await revoke(admin, [read]);
    const again = readAll(bus, 'guarded', 2);
    const noRead = /waits for guarded: .*TOPIC_AUTHORIZATION_FAILED.*: grant .*READ/;
    await until(isSaid(bus, noRead), PATIENCE_MS, 50);
    // Whoever watches its end is refused, too, and begins anew.
    const begun = (): number => bus.grown.filter((topic) => topic === 'guarded').length;
    const before = begun();
    await until(() => begun() > before + 1, PATIENCE_MS, 50);
    await grant(admin, [read]);
    expect(await again).toEqual(['first', 'second']);
    // Each of the three was said once, and nothing of all the others.
    const errors = bus.said.filter(({ level }) => level === 'error');
    expect(errors.map(({ text }) => text)).toHaveLength(3);
    await revoke(admin, others);
    await admin.disconnect();
    await bus.close();
  });

  test('a password and a certificate that are others after a restart are named; with the new ones in our files, all goes on', async () => {
    const lib = await jars(VERSION);
    const change = (password: string) =>
      java(lib, 'kafka.admin.ConfigCommand', [
        ...['--bootstrap-server', plainAddress(), '--alter', '--entity-type', 'users'],
        ...['--entity-name', USER.username],
        ...['--add-config', `SCRAM-SHA-256=[password=${password}]`],
      ]);
    const passwordFile = path.join(other.path, 'password');
    writeFileSync(passwordFile, USER.password);
    const { username } = USER;
    const { sasl } = asGiven({ sasl: { mechanism: 'scram-sha-256', username, passwordFile } });
    const brokers = [`127.0.0.1:${broker.ports.sasl}`];
    const byPassword = await openBus(broker, ['password'], { ...quick, brokers, sasl });

    const { keystore: foreign, ca: itsCa } = await makeCertificates(other.path);
    const own = path.join(broker.folder, 'server.pem');
    const ca = path.join(other.path, 'trusted.pem');
    copyFileSync(broker.ca, ca);
    const { tls } = asGiven({ tls: { ca } });
    const encrypted = [`127.0.0.1:${broker.ports.tls}`];
    const byTls = await openBus(broker, ['certificate'], { ...quick, brokers: encrypted, tls });

    await insist(byPassword, message('password', 'k', 'before'));
    await insist(byTls, message('certificate', 'k', 'before'));
    await change('another-horse');
    await broker.kill();
    copyFileSync(foreign, own);
    await broker.start();
    const after = [
      insist(byPassword, message('password', 'k', 'after')),
      insist(byTls, message('certificate', 'k', 'after')),
    ];
    await until(isSaid(byPassword, /refuses user or password: correct sasl/), PATIENCE_MS, 50);
    expect(JSON.stringify(byPassword.said)).not.toContain(USER.password);
    const untrusted = /is not signed by an authority that we trust.*tls\.ca/;
    await until(isSaid(byTls, untrusted), PATIENCE_MS, 50);
    writeFileSync(passwordFile, 'another-horse\n');
    copyFileSync(itsCa, ca);
    await Promise.all(after);
    expect(await readAll(byPassword, 'password', 2)).toEqual(['before', 'after']);
    expect(await readAll(byTls, 'certificate', 2)).toEqual(['before', 'after']);
    await Promise.all([byPassword.close(), byTls.close()]);
  });
});
