/** The one pool of worker threads for CPU-bound batches, started at its first task. */

const THREADS_MAX = 2;
/** Tasks that may wait; more are refused. */
const QUEUE_MAX = 256;

export type Pool = {
  /** Runs the exported function `task` of the module (a file: URL). */
  run(module: string, task: string, argument: unknown): Promise<unknown>;
  close(): Promise<void>;
};

/** `broken` is called if a thread cannot be started. All tasks then fail with the reason, and the pool must not be used again. */
const start = async (broken: () => void): Promise<Pool> => {
  const { FixedQueue, Piscina } = await import('piscina'); // few nodes have such tasks in their first minute
  const taskQueue = new FixedQueue();
  const piscina = new Piscina({
    minThreads: 0,
    maxThreads: THREADS_MAX,
    maxQueue: QUEUE_MAX,
    idleTimeout: 30_000,
    taskQueue,
  });
  const waiting = new Set<(fault: unknown) => void>();
  let failure: Error | undefined;
  // Piscina keeps a task in its queue if no thread starts for it, and starts no more threads once that queue is full.
  const giveUp = (fault: Error): void => {
    if (failure !== undefined) return;
    failure = fault;
    broken();
    for (const reject of waiting) reject(fault);
    // Nobody holds the promise of a task whose call has thrown, so `destroy` must not reject it.
    while (taskQueue.size > 0) taskQueue.shift();
    void piscina.destroy();
  };
  piscina.on('error', giveUp);
  return {
    run: (module, task, argument) =>
      new Promise((resolve, reject) => {
        if (failure !== undefined) throw failure;
        waiting.add(reject);
        try {
          piscina
            .run(argument, { filename: module, name: task })
            .then(resolve, reject)
            .finally(() => waiting.delete(reject));
        } catch (fault) {
          giveUp(fault as Error);
        }
      }),
    close: () => piscina.destroy(),
  };
};

export const openPool = (): Pool => {
  let started: Promise<Pool> | undefined;
  let closed = false;
  const forget = (): void => {
    started = undefined;
  };
  return {
    run: async (module, task, argument) => {
      if (closed) throw new Error('the pool is closed');
      started ??= start(forget).catch((fault: unknown) => {
        forget();
        throw fault;
      });
      return (await started).run(module, task, argument);
    },
    close: async () => {
      closed = true;
      await (await started)?.close();
    },
  };
};
