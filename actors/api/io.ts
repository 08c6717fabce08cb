/** The HTTP side of the API actor: requests become messages, answers become responses. */
import { ok } from '#proto/result.ts';
import type { Io, IoPort } from '#runtime/actor.ts';
import type { ApiCall } from './audit/calls.ts';
import { openJournal } from './audit/journal.ts';
import type { ApiConfig } from './config.ts';
import type { Answer, Commands, Self } from './core.ts';
import { problem } from './http/problem.ts';
import type { Request } from './requests/request.ts';
import { openServer } from './server.ts';

/** The core ends a client's wait for the audit log after a second, but not while this actor is suspended. */
const RECORD_MS_MAX = 2000;
/** The core gets this much longer than its own deadline, because its answer says who was silent. */
const ANSWER_GRACE_MS = 1000;

const late: Answer = {
  kind: 'problem',
  problem: problem(
    'unavailable',
    'the API actor has not answered in time; the request may still be carried out',
  ),
};

const full: Answer = {
  kind: 'problem',
  problem: problem('unavailable', 'the mailbox of the API actor is full'),
};

const openRequests = (config: ApiConfig, port: IoPort<Self>, nextId: () => number) => {
  /** Requests that the core has not answered yet. */
  const waiting = new Map<number, (answer: Answer) => void>();
  const respond = (id: number, answer: Answer): void => {
    waiting.get(id)?.(answer);
    waiting.delete(id);
  };
  // A suspended core keeps no deadline, and Fastify drops its own once it has read a request's body.
  const lateMs = Math.max(config.answerMs, config.requestMs) + ANSWER_GRACE_MS;
  const ask = (request: Request): Promise<Answer> =>
    new Promise((resolve) => {
      const id = nextId();
      if (!port.deliver({ kind: 'request', id, request })) return resolve(full);
      const timer = setTimeout(respond, lateMs, id, late).unref();
      waiting.set(id, (answer) => {
        clearTimeout(timer);
        resolve(answer);
      });
    });
  return { ask, respond, abandon: (): void => waiting.clear() };
};

export const io: Io<ApiConfig, Self, Commands> = async (config, port) => {
  /** Clients that wait until their call is in the audit log. */
  const calls = new Map<number, () => void>();
  const recorded = (id: number): void => {
    calls.get(id)?.();
    calls.delete(id);
  };
  let last = 0;
  const record = (call: ApiCall): Promise<void> =>
    new Promise((resolve) => {
      const id = ++last;
      const timer = setTimeout(recorded, RECORD_MS_MAX, id).unref();
      calls.set(id, () => {
        clearTimeout(timer);
        resolve();
      });
      if (port.deliver({ kind: 'called', id, call })) return;
      port.log('error', 'a call is not in the audit log: the mailbox of the API actor is full');
      recorded(id);
    });
  const { ask, respond, abandon } = openRequests(config, port, () => ++last);
  const journal = openJournal(port);
  const left = await journal.left();
  const server = await openServer(
    config,
    port,
    ask,
    (call) => {
      void journal.write(call);
      return record(call);
    },
    journal.write,
  );
  // This comes first, because the notes may fill the mailbox. Those that find no room wait for the next start.
  port.deliver({ kind: 'listening', url: server.url });
  for (const call of left) void record(call);
  return {
    commands: {
      respond: ({ id, answer }) => respond(id, answer),
      recorded: ({ id }) => recorded(id),
      removeNote: ({ note }) => journal.remove(note),
      open: async ({ id, part, bytes }) => {
        const { contentOf } = await import('./answers/message-content.ts');
        const result = ok(contentOf(part, bytes));
        // There is one result per request, and requests are bounded, so a full mailbox here is a bug rather than overload.
        if (!port.deliver({ kind: part, id, result }))
          throw new Error('the mailbox of the API actor has no room for its own result');
      },
    },
    close: () => server.close().finally(abandon).finally(journal.close),
  };
};
