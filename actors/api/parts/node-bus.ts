/** Adapts this node's bus actor to the `Bus` interface that commands use, whatever its driver is. */
import type { Bus, FetchOutcome, PublishOutcome } from '#runtime/bus/driver.ts';
import { decodeRecords } from '#runtime/bus/record.ts';
import type { Answer } from '../core.ts';
import type { BusCall } from '../requests/bus-calls.ts';
import type { Request } from '../requests/request.ts';
import type { View } from '../views.ts';

const mismatch = (kind: BusCall['kind']): Error =>
  new Error(`the answer to ${kind} is that of another question`);

const viewOf = (answer: Answer): View => {
  if (answer.kind === 'problem') throw new Error(answer.problem.detail);
  return answer.view;
};

/** Each order needs its own instance. */
export const nodeBus = (ask: (request: Request) => Promise<Answer>): Bus => {
  let isPublished = false;
  return {
    publish: async (batch) => {
      const outcomes: PublishOutcome[] = [];
      for (const { headers, ...one } of batch) {
        const record = { ...one, headers: JSON.stringify(headers) };
        const view = viewOf(await ask({ kind: 'bus', call: { kind: 'publish', ...record } }));
        if (!('offset' in view)) throw mismatch('publish');
        const { outcome, ...place } = view;
        outcomes.push(outcome === 'ok' ? { outcome, ...place } : { outcome });
      }
      isPublished = true;
      return outcomes;
    },
    fetch: async (topic, group, positions, maxRecords): Promise<FetchOutcome> => {
      const question = { topic, group, positions, maxRecords, waitMs: 0 } as const;
      const answer = await ask({ kind: 'bus', call: { kind: 'fetch', ...question } });
      // The order is on its way. An error would make its client send it a second time.
      if (answer.kind === 'problem' && isPublished) return { outcome: 'unavailable' };
      const page = viewOf(answer);
      if (!('records' in page)) throw mismatch('fetch');
      if (page.outcome !== 'ok') return { outcome: page.outcome };
      return { outcome: 'ok', records: decodeRecords(page.records), positions: page.positions };
    },
    ends: async (topic, group) => {
      const view = viewOf(await ask({ kind: 'bus', call: { kind: 'ends', topic, group } }));
      if (!('ends' in view)) throw mismatch('ends');
      return view;
    },
    commit: () => Promise.reject(new Error('the API moves no mark of a group')),
    close: async () => {},
  };
};
