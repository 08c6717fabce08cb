/** Lets a benchmark or the lab be interrupted without leaving its nodes and network namespaces behind. */
import { constants } from 'node:os';

/** A signal would end the process without its `exit` handlers, which remove them. The listener stays, because npm sends the signal again while they run. */
export const exitOnSignals = (): void => {
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => process.exit(128 + constants.signals[signal]));
  }
};
