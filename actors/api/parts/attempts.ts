/** Lets an order outlast its request, so that a retry with the same Idempotency-Key goes on with it and signs no second one. */
import type { FastifyRequest } from 'fastify';
import { ProblemError } from '../http/conventions.ts';
import { unfinished } from '../http/idempotency.ts';
import type { OrderOutcome } from '../views.ts';

const REMEDY =
  'the order may yet be committed, so repeat it only with the same Idempotency-Key, or look at the policies first';
const TOO_OLD = 'the order has become too old for the validators: repeat it to have it signed anew';

/** Fails the current request, and resolves when its client retries, which may never happen. */
export type AwaitRetry = (why: string) => Promise<void>;
type Work = (awaitRetry: AwaitRetry) => Promise<OrderOutcome>;

const isTooOld = (fault: unknown): boolean =>
  fault instanceof ProblemError && fault.problem.reason === 'timestamp';

/** Starts the work, or goes on with that of an earlier attempt. No work is done between two attempts. */
export const attempt = (request: FastifyRequest, work: Work): Promise<OrderOutcome> => {
  let running: Promise<OrderOutcome> | undefined;
  let interrupt: (why: string) => void;
  let wake: (() => void) | undefined;
  const awaitRetry: AwaitRetry = (why) =>
    new Promise((resolve) => {
      wake = resolve;
      interrupt(why);
    });
  const goOn = async (current: FastifyRequest): Promise<OrderOutcome> => {
    unfinished.delete(current);
    const interruption = Promise.withResolvers<string>();
    interrupt = interruption.resolve;
    wake?.();
    running ??= work(awaitRetry).catch((fault: unknown) => {
      // A conflict would be final for the key, although only the wait for the retry has caused it.
      throw wake !== undefined && isTooOld(fault)
        ? new ProblemError('unavailable', TOO_OLD)
        : fault;
    });
    const first = await Promise.race([running, interruption.promise]);
    if (typeof first !== 'string') return first;
    unfinished.set(current, goOn);
    throw new ProblemError('unavailable', `${first}; ${REMEDY}`);
  };
  return (unfinished.get(request) ?? goOn)(request);
};
