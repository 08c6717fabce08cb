/** Gives CLI commands access to the bus (`CliIo.bus`). They use the canonical topic names, even if topics are renamed. */
import { err, ok, type Result } from '#proto/result.ts';
import { type Bus, QUOTA_WAIT_MS } from '#runtime/bus/driver.ts';
import type { Say } from '#runtime/bus/kafka/settings.ts';
import { actorsOf, lacks, type TopologyView } from '#runtime/topology/view.ts';
import { config } from './config.ts';
import { openDriver, renamed } from './drivers.ts';
import { busSocket, connectBus } from './local-access.ts';

const isAbsent = (fault: unknown): boolean =>
  ['ENOENT', 'ECONNREFUSED'].includes((fault as NodeJS.ErrnoException).code ?? '');

const withOwnNames = (bus: Bus, names: (topic: string) => string): Bus => ({
  publish: (batch) => bus.publish(batch.map((one) => ({ ...one, topic: names(one.topic) }))),
  fetch: (topic, ...rest) => bus.fetch(names(topic), ...rest),
  commit: (topic, ...rest) => bus.commit(names(topic), ...rest),
  ends: (topic, ...rest) => bus.ends(names(topic), ...rest),
  close: () => bus.close(),
});

/** Prints the driver's troubles as warnings. A command may succeed despite them, and prints its own error if it does not. */
export const asWarnings =
  (print: (text: string) => void): Say =>
  (level, text, fields) => {
    if (level !== 'info') print(`warning: ${text}${fields ? ` ${JSON.stringify(fields)}` : ''}`);
  };

/** Connects to the bus, or returns an error that says what to do. `say` receives the driver's troubles. */
export const commandBus = async (
  topology: TopologyView,
  say: (text: string) => void,
): Promise<Result<Bus, string>> => {
  const [actor] = actorsOf(topology, 'bus');
  if (actor === undefined) return err(lacks(topology, 'bus'));
  const settings = config.parse(actor.config);
  const names = (topic: string): string => renamed(settings, topic);
  const { dataDir } = topology.node;
  try {
    if (settings.driver === 'embedded') return ok(withOwnNames(await connectBus(dataDir), names));
    const bus = await openDriver(
      // A command must not create topics.
      { ...settings, create: undefined },
      {
        file: '',
        now: Date.now,
        say: asWarnings(say),
        appended: () => undefined,
        ends: () => undefined,
        // A command reads whole topics at once, which uses up a quota that suffices for the node.
        quotaWaitMs: QUOTA_WAIT_MS,
      },
      process.env,
    );
    return ok(withOwnNames(bus, names));
  } catch (fault) {
    if (settings.driver === 'embedded' && isAbsent(fault)) {
      return err(
        `no node runs on the data folder ${dataDir} (${busSocket(dataDir)}): start it first`,
      );
    }
    return err(fault instanceof Error ? fault.message : String(fault));
  }
};
