/** What an io adapter is given, bound to its actor. */

import { unixMs } from '#native/clock.ts';
import type { Custody } from '#native/custody.ts';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import type { IoPort, NodeSettings, SystemView } from '../actor.ts';
import { FEED, type Feeding } from '../feed.ts';
import type { Mailbox } from '../mailbox/mailbox.ts';
import type { Message } from '../mailbox/message.ts';
import { storedName } from '../metrics/metrics.ts';
import type { MainControl } from '../system/thread.ts';

/** Deadlines of the calls that leave the thread. */
const VIEW_DEADLINE_MS = 2000;
const POOL_DEADLINE_MS = 60_000;

/**
 * Rejects when `promise` has not settled in time; a later result is ignored. With `holds: false` the wait does not keep the process
 * alive.
 */
export const withDeadline = <T>(
  promise: Promise<T>,
  ms: number,
  what: string,
  { holds = true } = {},
): Promise<T> => {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    const expire = (): void => reject(new Error(`${what}: no answer within ${ms} ms`));
    timer = setTimeout(expire, Math.min(ms, TIMER_MS_MAX));
    if (!holds) timer.unref();
  });
  return Promise.race([promise, late]).finally(() => clearTimeout(timer));
};

export type Surroundings = {
  readonly node: NodeSettings;
  readonly custody: Custody;
  /** Calls on the main thread. */
  readonly main: MainControl;
  readonly traceparent: () => string;
};

export const portOf = (
  mailbox: Mailbox,
  dataDir: string,
  around: Surroundings,
): IoPort<Message> & Feeding => {
  const { main } = around;
  const system: SystemView = {
    tree: () => withDeadline(main.tree(), VIEW_DEADLINE_MS, 'tree'),
    metrics: () => withDeadline(main.metrics(), VIEW_DEADLINE_MS, 'metrics'),
    figures: (names) => withDeadline(main.figures(names), VIEW_DEADLINE_MS, 'figures'),
    notices: () => withDeadline(main.notices(), VIEW_DEADLINE_MS, 'notices'),
  };
  return {
    deliver: (message, traceparent) => mailbox.deliver(message, traceparent),
    [FEED]: (source, messageOf, signal) => mailbox.feed(source, messageOf, signal),
    traceparent: around.traceparent,
    path: mailbox.path,
    incarnation: mailbox.out.incarnation,
    dataDir,
    node: around.node,
    now: unixMs,
    log: (level, text, fields) => mailbox.fx.log(level, text, fields),
    emit: (name, value) => mailbox.metrics.emit(storedName(name), value),
    gauge: (name, value) => mailbox.metrics.gauge(storedName(name), value),
    native: (call) => around.custody.native(call),
    system,
    pool: async <T>(module: URL, task: string, argument: unknown) => {
      const result = main.pool(module.href, task, argument);
      return (await withDeadline(result, POOL_DEADLINE_MS, `pool ${task}`)) as T;
    },
  };
};

/** Closes the actor's io once. Later calls return the same promise. */
export const closeIo = (mailbox: Mailbox): Promise<void> => {
  const { adapter } = mailbox;
  if (adapter !== undefined) {
    mailbox.adapter = undefined;
    mailbox.closing = (async () => adapter.close?.())();
  }
  return mailbox.closing ?? Promise.resolve();
};
