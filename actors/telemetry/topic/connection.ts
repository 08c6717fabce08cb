/** The connection to the brokers of a topic. */
import type { Bus } from '#runtime/bus/driver.ts';
import { saslOf, tlsOf } from '#runtime/bus/kafka/credentials.ts';
import { openKafka } from '#runtime/bus/kafka/driver.ts';
import type { TopicConfig } from '../config.ts';
import type { Reporter } from '../step.ts';

const AT = 'telemetry.source';

/** Nothing is written, so the topic's record size limit does not matter. */
const LIMITS = { recordBytesMax: 0, deliveryMs: 4_000, requestMs: 10_000 } as const;

/** Nothing announces a new partition, and its flows become late while the other partitions are read. */
const PLACE_AGE_MS = 5_000;

export const openTopic = (
  { brokers, topic, tls, sasl }: TopicConfig,
  report: Reporter,
  now: () => number,
  ends: (ends: readonly number[]) => void,
): Promise<Bus> =>
  openKafka({
    ...LIMITS,
    placeAgeMs: PLACE_AGE_MS,
    ...{ brokers, topics: [topic], clientId: 'cybermesh', groupPrefix: '', create: undefined },
    ...{ tls: tlsOf(AT, tls), sasl: saslOf(AT, sasl, process.env), now },
    say: (level, text, fields) => report.log(level, text, fields as never),
    // The topic is polled, so no notification is needed.
    appended: () => undefined,
    ends: (_topic, told) => ends(told),
    skipped: (records) => {
      report.emit('rows_read', records);
      report.emit('rows_malformed', records);
    },
  });
