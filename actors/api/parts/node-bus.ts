/** Adapts this node's bus actor to the `Bus` interface that commands use, whatever its driver is. */
import type { Bus, FetchOutcome, Publish, PublishOutcome } from '#runtime/bus/driver.ts';
import { decodeRecords } from '#runtime/bus/record.ts';
import { withDeadline } from '#runtime/thread/port.ts';
import type { Answer } from '../core.ts';
import { problem } from '../http/problem.ts';
import type { BusCall } from '../requests/bus-calls.ts';
import type { Request } from '../requests/request.ts';
import type { View } from '../views.ts';
import type { AwaitRetry } from './attempts.ts';

type Ask = (request: Request) => Promise<Answer>;

const LATE: Answer = {
  kind: 'problem',
  problem: problem('unavailable', 'the time of the request is up'),
};

const mismatch = (kind: BusCall['kind']): Error =>
  new Error(`the answer to ${kind} is that of another question`);

const viewOf = (answer: Answer): View => {
  if (answer.kind === 'problem') throw new Error(answer.problem.detail);
  return answer.view;
};

/** A record that the bus has not confirmed may be on it all the same. Validators count the same bytes once, so a retry sends those. */
const publishOne = async (
  ask: Ask,
  { headers, ...one }: Publish,
  awaitRetry: AwaitRetry,
): Promise<PublishOutcome> => {
  const call = { kind: 'publish', ...one, headers: JSON.stringify(headers) } as const;
  for (;;) {
    const answer = await ask({ kind: 'bus', call });
    if (answer.kind === 'view') {
      if (!('offset' in answer.view)) throw mismatch('publish');
      const { outcome, ...place } = answer.view;
      if (outcome === 'ok') return { outcome, ...place };
      if (outcome !== 'unavailable') return { outcome };
    }
    const why =
      answer.kind === 'view' ? 'its disk is full, or no broker answers' : answer.problem.detail;
    await awaitRetry(`the bus has not confirmed ${one.key}: ${why}`);
  }
};

/** Each order needs its own instance. Once the order is published, the bus is read for at most `readMs`. */
export const nodeBus = (ask: Ask, awaitRetry: AwaitRetry, readMs: number): Bus => {
  let isFollowing = false;
  let untilMs = Infinity;
  const read = async (call: BusCall): Promise<Answer> => {
    const leftMs = untilMs - performance.now();
    if (leftMs <= 0) return LATE;
    return withDeadline(ask({ kind: 'bus', call }), leftMs, 'the bus', { holds: false }).catch(
      () => LATE,
    );
  };
  return {
    publish: async (batch) => {
      const outcomes: PublishOutcome[] = [];
      for (const one of batch) outcomes.push(await publishOne(ask, one, awaitRetry));
      isFollowing = true;
      untilMs = performance.now() + readMs;
      return outcomes;
    },
    fetch: async (topic, group, positions, maxRecords): Promise<FetchOutcome> => {
      const question = { topic, group, positions, maxRecords, waitMs: 0 } as const;
      const answer = await read({ kind: 'fetch', ...question });
      // The order is on its way. An error would make its client send it a second time.
      if (answer.kind === 'problem' && isFollowing) return { outcome: 'unavailable' };
      const page = viewOf(answer);
      if (!('records' in page)) throw mismatch('fetch');
      if (page.outcome !== 'ok') return { outcome: page.outcome };
      return { outcome: 'ok', records: decodeRecords(page.records), positions: page.positions };
    },
    ends: async (topic, group) => {
      // After an order, this begins the search for warnings, which gives up at an error but would wait for an unavailable bus.
      isFollowing = false;
      const view = viewOf(await read({ kind: 'ends', topic, group }));
      if (!('ends' in view)) throw mismatch('ends');
      return view;
    },
    commit: () => Promise.reject(new Error('the API moves no mark of a group')),
    close: async () => {},
  };
};
