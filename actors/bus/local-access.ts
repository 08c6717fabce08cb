/**
 * Lets CLI commands use the embedded bus of a running node. The node is the only writer of the log,
 * so commands call it through a socket in the data folder that only its owner can open.
 */
import { join } from 'node:path';
import { type Bus, type FetchOutcome, LOOKING_GROUP } from '#runtime/bus/driver.ts';
import { connectCalls, serveCalls } from '#runtime/control/local-calls.ts';
import type { OwnerSocket } from '#runtime/control/owner-socket.ts';

const CALL_DEADLINE_MS = 5000;
const RECORDS_MAX = 4096;

type BusCalls = Pick<Bus, 'publish' | 'fetch' | 'ends'>;

export const busSocket = (dataDir: string): string => join(dataDir, 'bus.sock');

/** `appended` is called with the topic of each published record, so that waiting polls read again. */
export const serveBus = (
  dataDir: string,
  driver: Bus,
  appended: (topic: string) => void,
): Promise<OwnerSocket> => {
  const calls: BusCalls = {
    publish: async (batch) => {
      const outcomes = await driver.publish(batch);
      for (const [k, { topic }] of batch.entries()) {
        if (outcomes[k]?.outcome === 'ok') appended(topic);
      }
      return outcomes;
    },
    // A command cannot commit, so records that were kept for its own group would be kept until the node stops.
    fetch: (topic, _group, positions, recordsMax) =>
      driver.fetch(topic, LOOKING_GROUP, positions, Math.min(recordsMax, RECORDS_MAX)),
    ends: (topic, group) => driver.ends(topic, group),
  };
  return serveCalls(busSocket(dataDir), calls);
};

/** Connects to the bus of the node that runs on `dataDir`, and rejects if none does. The connection cannot commit offsets. */
export const connectBus = async (dataDir: string): Promise<Bus> => {
  const { remote, within, close } = await connectCalls<BusCalls>(busSocket(dataDir));
  const call = <T>(work: Promise<T>, what: string): Promise<T> =>
    within(work, CALL_DEADLINE_MS, `bus ${what}`);
  return {
    publish: (batch) => call(remote.publish(batch), 'publish'),
    fetch: (...question) => call<FetchOutcome>(remote.fetch(...question), 'fetch'),
    ends: (topic, group) => call(remote.ends(topic, group), 'ends'),
    commit: () => Promise.reject(new Error('a command moves no mark of a group')),
    close: async () => close(),
  };
};
