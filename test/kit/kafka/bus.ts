/** Drivers of the bus over a test broker. */
import { lagsOf } from '#actors/bus/lag.ts';
import type { Bus, Driver } from '#runtime/bus/driver.ts';
import { openKafka } from '#runtime/bus/kafka/driver.ts';
import type { KafkaSettings } from '#runtime/bus/kafka/settings.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import type { KafkaPorts } from './properties.ts';

/** Where a broker listens without TLS. */
type PlainBroker = { readonly ports: Pick<KafkaPorts, 'plain'> };

export type Said = {
  readonly level: string;
  readonly text: string;
  readonly fields: { readonly [name: string]: unknown } | undefined;
};

export type KafkaBus = Driver & {
  readonly said: readonly Said[];
  /** The topics for which the driver has reported new records. */
  readonly grown: readonly string[];
  readonly lags: ReadonlyMap<string, number>;
};

export const CREATE = { partitions: 3, replication: 1, retentionMs: 3_600_000 } as const;

/** A driver on the plain listener; `given` changes its settings. */
export const openBus = async (
  broker: PlainBroker,
  topics: readonly string[],
  given: Partial<KafkaSettings> = {},
): Promise<KafkaBus> => {
  const said: Said[] = [];
  const grown: string[] = [];
  const lags = new Map<string, number>();
  const behind = lagsOf((topic, group, records) => void lags.set(`${topic} ${group}`, records));
  const bus = await openKafka({
    brokers: [`127.0.0.1:${broker.ports.plain}`],
    clientId: 'test',
    tls: undefined,
    sasl: undefined,
    topics,
    create: CREATE,
    groupPrefix: '',
    recordBytesMax: 65_536,
    deliveryMs: 4000,
    requestMs: 10_000,
    now: Date.now,
    say: (level, text, fields) => void said.push({ level, text, fields }),
    appended: (topic) => void grown.push(topic),
    ends: behind.ends,
    ...given,
  });
  const fetch: Bus['fetch'] = async (topic, group, ...rest) => {
    const found = await bus.fetch(topic, group, ...rest);
    if (found.outcome === 'ok') behind.reached(topic, group, found.positions);
    return found;
  };
  return { ...bus, fetch, said, grown, lags };
};

const RETRY_MS = 50;

/** Reads all records from the group's committed offsets to the end, retrying failed fetches. */
export const readAll = async (
  bus: KafkaBus,
  topic: string,
  group = 'reader',
): Promise<BusRecord[]> => {
  const records: BusRecord[] = [];
  let positions: readonly number[] = [];
  for (;;) {
    const page = await bus.fetch(topic, group, positions, 500);
    if (page.outcome !== 'ok') {
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      continue;
    }
    if (page.records.length === 0) return records;
    records.push(...page.records);
    positions = page.positions;
  }
};

/**
 * Opens a bus for the contract tests. Topics `a` and `b` and all groups are prefixed with `storage`, to keep storages apart on
 * one broker.
 */
export const contractBus =
  (broker: () => PlainBroker) =>
  async (storage: string): Promise<Bus> => {
    const named = (topic: string): string => `${storage}-${topic}`;
    const bus = await openBus(broker(), ['a', 'b'].map(named), {
      groupPrefix: `${storage}-`,
      // The contract tests do not expect `unavailable`, so wait for a slow broker.
      ...{ deliveryMs: 60_000, requestMs: 120_000 },
    });
    return {
      publish: (batch) => bus.publish(batch.map((one) => ({ ...one, topic: named(one.topic) }))),
      fetch: (topic, ...rest) => bus.fetch(named(topic), ...rest),
      commit: (topic, ...rest) => bus.commit(named(topic), ...rest),
      ends: (topic, group) => bus.ends(named(topic), group),
      close: () => bus.close(),
    };
  };
