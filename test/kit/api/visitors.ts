/** Keeps an HTTP API busy from a thread of its own, so that the test's thread is free to watch. */
import { isMainThread, Worker, workerData } from 'node:worker_threads';

const PATHS = ['blocks/latest', 'dashboard/overview', 'anomalies', 'validators', 'policies'];
const REQUEST_MS = 2000;
/** Keeps the load moderate, because the requests take CPU time from the node under test. */
const PAUSE_MS = 500;

const visit = async (port: number): Promise<never> => {
  for (;;) {
    // Requests are expected to fail while the API restarts.
    await Promise.allSettled(
      PATHS.map(async (path) => {
        const signal = AbortSignal.timeout(REQUEST_MS);
        const answer = await fetch(`http://127.0.0.1:${port}/api/v1/${path}`, { signal });
        await answer.arrayBuffer();
      }),
    );
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  }
};

/** Starts the requests, and returns a function that stops them. */
export const sendVisitors = (port: number): (() => Promise<unknown>) => {
  const worker = new Worker(new URL(import.meta.url), { workerData: { port } });
  return () => worker.terminate();
};

if (!isMainThread && typeof workerData?.port === 'number') void visit(workerData.port);
