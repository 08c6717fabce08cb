/**
 * Notices that a broker throttles this client. A broker reports no error for that: it says how long to pause, and answers a fetch
 * without any partition. Without this the pause would look like a broker that does not answer, and the answer like the end of the topic.
 */
import { KafkaRefusal } from './faults.ts';
import type { KafkaSettings } from './settings.ts';

const FAULT = {
  permanent: false,
  reason: 'a broker throttles this client, because it exceeds a quota',
  remedy:
    'raise the quotas of its user or client id with kafka-configs.sh; consumer_byte_rate must allow the largest batch within ten seconds',
};

/** The type makes it a failure of one topic, which is tried again, and not one of the connection. */
export class Throttled extends KafkaRefusal {
  readonly type = 'THROTTLED';
  constructor() {
    super(FAULT);
  }
}

export type Quota = {
  /** Must be called with each pause that a broker demands. */
  readonly throttled: (broker: string, pauseMs: number) => void;
  /** When the last pause ends, in Unix ms. */
  readonly untilMs: () => number;
};

/** Shorter pauses are a quota's ordinary way to even out a burst. */
const NOTABLE_MS = 1000;
const REMIND_MS = 600_000;

export const openQuota = ({ say, now }: Pick<KafkaSettings, 'say' | 'now'>): Quota => {
  let [untilMs, saidMs] = [Number.NEGATIVE_INFINITY, Number.NEGATIVE_INFINITY];
  return {
    untilMs: () => untilMs,
    throttled: (broker, pauseMs) => {
      untilMs = Math.max(untilMs, now() + pauseMs);
      if (pauseMs < NOTABLE_MS || now() - saidMs < REMIND_MS) return;
      saidMs = now();
      say('warn', FAULT.reason, { broker, pauseMs, remedy: FAULT.remedy });
    },
  };
};
