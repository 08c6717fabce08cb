/** Lets a benchmark be interrupted without leaving its nodes and network namespaces behind. */
import { constants } from 'node:os';

/** A signal would end the process without its `exit` handlers, which remove them. */
export const exitOnSignals = (): void => {
  for (const signal of ['SIGHUP', 'SIGINT', 'SIGTERM'] as const) {
    process.once(signal, () => process.exit(128 + constants.signals[signal]));
  }
};
