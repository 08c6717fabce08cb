/**
 * Carries the program's tells and questions to a thread. They use its control port, so that they stay in order with all other calls.
 * They bypass comlink, whose proxies, ids and wrappers cost more than the rest of a call. They are arrays, which
 * control/endpoint.ts keeps from comlink.
 */
import type { MessagePort } from 'node:worker_threads';
import type { Message } from '../mailbox/message.ts';
import type { ProgramOutcome } from '../mailbox/program-questions.ts';

export type ProgramPort = {
  /** A question of the program for an actor. Resolves to the answer. `begun` is called if its step begins. */
  ask(
    actor: number,
    message: Message,
    deadlineMs: number,
    begun?: () => void,
  ): Promise<ProgramOutcome>;
  /** Passes on the program's `n`th tell. Resolves when its step has begun. */
  tell(actor: number, message: Message, n: number): Promise<void>;
};

type Call = [
  id: number,
  verb: keyof ProgramPort,
  ...Parameters<ProgramPort['tell']>,
  reportsBegin: boolean,
];
/** A reply without a value reports that the step has begun. */
type Reply = readonly [id: number, value?: unknown];
type Open = { readonly resolve: (value: never) => void; readonly begun: (() => void) | undefined };

/** The main thread's end. `posted` is called after each message. Calls to a thread that ends never settle. */
export const callProgramPort = (port: MessagePort, posted: () => void): ProgramPort => {
  const open = new Map<number, Open>();
  let next = 0;
  port.on('message', (replies: unknown) => {
    if (!Array.isArray(replies)) return;
    for (const reply of replies as Reply[]) {
      const [id, value] = reply;
      if (reply.length === 1) open.get(id)?.begun?.();
      else {
        open.get(id)!.resolve(value as never);
        open.delete(id);
      }
    }
  });
  port.once('close', () => open.clear());
  const calling =
    <T>(verb: keyof ProgramPort) =>
    (actor: number, message: Message, last: number, begun?: () => void): Promise<T> =>
      new Promise((resolve) => {
        port.postMessage([next, verb, actor, message, last, begun !== undefined] satisfies Call);
        posted();
        open.set(next++, { resolve, begun });
      });
  return { ask: calling('ask'), tell: calling('tell') };
};

/** The end on an actor's thread. Replies that are ready together leave in one message, in a microtask. */
export const serveProgramPort = (
  port: MessagePort,
  thread: ProgramPort,
  post: (replies: readonly Reply[]) => void,
): void => {
  const ready: Reply[] = [];
  const flush = (): void => post(ready.splice(0));
  const reply = (one: Reply): void => {
    if (ready.push(one) === 1) queueMicrotask(flush);
  };
  port.on('message', (call: unknown) => {
    if (!Array.isArray(call)) return;
    const [id, verb, actor, message, last, reportsBegin] = call as Call;
    const begun = reportsBegin ? () => reply([id]) : undefined;
    void thread[verb](actor, message, last, begun).then((value) => reply([id, value]));
  });
};
