/** Flow records in a topic, read by the telemetry of a detector. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { config } from '#actors/telemetry/config.ts';
import type { Commands, Self } from '#actors/telemetry/core.ts';
import { io } from '#actors/telemetry/io.ts';
import { FLOW, recordsOf } from '#proto/flow-batch.ts';
import type { IoAdapter, IoPort } from '#runtime/actor.ts';
import { openBus, readAll } from '#test/kit/kafka/bus.ts';
import { type KafkaMock, mockNeeds, startMock } from '#test/kit/kafka/mock.ts';
import { flowRecord, zeekRecord } from '#test/kit/kafka/topic-records.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const TOPIC = 'flows-of-exporters';
const RECORDS = 600;

type Life = {
  readonly adapter: IoAdapter<Commands>;
  readonly messages: Self[];
  readonly said: string[];
  readonly counters: { [name: string]: number };
};

const openLife = async (dataDir: string, brokers: readonly string[]): Promise<Life> => {
  const [messages, said]: [Self[], string[]] = [[], []];
  const counters: { [name: string]: number } = {};
  const port: Partial<IoPort<Self>> = {
    ...{ path: 'detection.telemetry', dataDir, now: Date.now, gauge: () => undefined },
    deliver: (one) => messages.push(structuredClone(one)) > 0,
    log: (_level, text, fields) => void said.push(`${text} ${JSON.stringify(fields ?? {})}`),
    emit: (name, value) => {
      counters[name] = (counters[name] ?? 0) + value;
    },
  };
  const source = { kind: 'kafka', brokers, topic: TOPIC, group: 'detector', waitS: 1 };
  const settings = config.parse({ source, batchMax: 40 });
  const adapter = await io(settings, port as IoPort<Self>);
  await adapter.commands.begin({});
  return { adapter, messages, said, counters };
};

describe.skipIf(mockNeeds() !== '')('a topic of flows (needs gcc and librdkafka-dev)', () => {
  let mock: KafkaMock;
  beforeAll(async () => {
    mock = await startMock(1, [`${TOPIC}:3`]);
  });
  afterAll(() => mock.close());

  test('gives each record once over a restart, and what is malformed is counted and named', async () => {
    const bus = await openBus({ ports: { plain: 0 } }, [TOPIC], {
      brokers: mock.brokers,
      create: undefined,
    });
    const wrong = ['{"ts":', JSON.stringify(flowRecord(0, { dst_ip: 'printer' }))];
    const texts = Array.from({ length: RECORDS }, (_, k) =>
      JSON.stringify(
        k % 2 === 0
          ? flowRecord(k / 10, { src_port: 1_000 + k })
          : { ...zeekRecord(k / 10), 'id.orig_p': 1_000 + k },
      ),
    );
    const sent = await bus.publish(
      [...texts, ...wrong].map((text, k) => ({
        ...{ topic: TOPIC, key: `${k}`, headers: {}, value: new TextEncoder().encode(text) },
      })),
    );
    expect(new Set(sent.map(({ outcome }) => outcome))).toEqual(new Set(['ok']));
    const folder = temporaryFolder('cybermesh-flows-');
    const judged: number[] = [];
    /** Runs the detector until it has judged `count` flows. Its newest batch is still in flight when it stops. */
    const live = async (count: number): Promise<Life> => {
      const life = await openLife(folder.path, mock.brokers);
      const { adapter, messages } = life;
      const began = messages.shift();
      if (began?.kind !== 'began') throw new Error(JSON.stringify(began));
      const { epoch } = began;
      let waiting: number[] = [];
      for (let seq = 1; judged.length < count; seq += 1) {
        if (judged.length + waiting.length < RECORDS) await adapter.commands.next({ epoch });
        const read = messages.shift();
        if (read !== undefined) {
          if (read.kind !== 'read' || read.batch.shape !== 'rows') throw new Error(read.kind);
          const view = recordsOf(read.batch.columns);
          const ports = [...Array(read.batch.count).keys()];
          const flows = ports.map((row) => FLOW.get.sourcePort(view, row) - 1_000);
          if (waiting.length > 0) await adapter.commands.judged({ epoch, seq: seq - 1 });
          judged.push(...waiting);
          waiting = flows;
        } else {
          await adapter.commands.judged({ epoch, seq: seq - 1 });
          judged.push(...waiting);
          waiting = [];
        }
      }
      await adapter.close?.();
      return life;
    };
    const first = await live(RECORDS / 3);
    expect(judged.length).toBeLessThan(RECORDS / 2);
    const second = await live(RECORDS);
    expect(judged.toSorted((a, b) => a - b)).toEqual(texts.map((_, k) => k));
    expect((first.counters.rows_malformed ?? 0) + (second.counters.rows_malformed ?? 0)).toBe(2);
    const said = [...first.said, ...second.said].join('\n');
    expect(said).toContain('it is no JSON object');
    expect(said).toContain('dst_ip is \\"printer\\"');
    // The group has committed the end of the topic, so monitoring tools see no lag.
    expect(await readAll(bus, TOPIC, 'detector')).toEqual([]);
    await bus.close();
    folder.remove();
  });
});
