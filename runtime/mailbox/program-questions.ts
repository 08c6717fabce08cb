/**
 * Messages from the program that runs the system (`system.ask` and `system.tell`). The program is not an actor and has no lanes, so
 * its messages arrive on the thread's control port and wait in a separate queue. Answers go back the same way.
 */
import { monotonicMs } from '#native/clock.ts';
import { type Field, type Fields, isQuestion, str } from '#native/lanes/fields.ts';
import type { Protocol } from '#native/lanes/layout.ts';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { AskFailure, ReplyTo } from '../actor.ts';
import { CAUSE } from '../trace/ring.ts';
import type { ActorContext } from './actor-context.ts';
import type { Message } from './message.ts';
import { type Dead, ProgramQueues } from './program-queues.ts';

/** Stands for the program where the index of the asking actor would be. */
export const PROGRAM = -1;
/** The name in the address of the actor that delivers for the program (courier.ts). The NUL keeps it apart from users' names. */
export const COURIER = '\0courier';

export type ProgramOutcome = Result<object, AskFailure>;

/** `deadlineMs` is the time remaining for the answer. `begun` sends the main thread a reply. */
export type Question = [message: Message, deadlineMs: number, begun?: () => void];

type Callee = ActorContext & { readonly protocol: Protocol };

type Open = {
  readonly actor: number;
  readonly end: (outcome: ProgramOutcome) => void;
  /** The answer and the step that gave it. The answer is valid only once that step has completed. */
  answer: { readonly value: object; readonly step: number } | undefined;
};

const ADDRESS: Fields = { name: str, branch: str };

/**
 * Takes what a lane would take of an answer: its declared fields. A clone of the whole object would fail on a function, miss a getter,
 * and include all the memory behind a subarray. Values that do not fit are passed on, and the main thread refuses them by name.
 */
const fieldsIn = (fields: Fields, object: object): object => {
  const copy: { [name: string]: unknown } = {};
  for (const name in fields) {
    const isLeftOut = name in Object.prototype && !Object.hasOwn(object, name);
    copy[name] = isLeftOut ? undefined : copyOf(fields[name]!, (object as typeof copy)[name]);
  }
  return copy;
};

const copyOf = (field: Field<unknown>, value: unknown): unknown => {
  // A symbol cannot be cloned. That must fail this step, and not the message that carries other answers too.
  if (Object(value) !== value && typeof value !== 'symbol') return value;
  const { code, item, fields } = field;
  if (code === 'optional') return copyOf(item!, value);
  if (code === 'f64') return Number(value);
  if (code === 'bool') return true;
  if (code === 'struct') return fieldsIn(fields!, value as object);
  // The program has the declaration of an address already, and cloning it would cost more than the rest of the answer.
  if (code === 'address') return fieldsIn(ADDRESS, value as object);
  if (code === 'list' && Array.isArray(value)) return value.map((one) => copyOf(item!, one));
  return value instanceof Uint8Array ? new Uint8Array(value) : structuredClone(value);
};

export class ProgramQuestions {
  readonly queues: ProgramQueues;
  /** True while a reply to the program waits for this thread's microtasks. The thread must not block before they have run. */
  isReplying = false;
  private readonly open = new Map<number, Open>();
  private next = 1;

  constructor(dead: Dead) {
    this.queues = new ProgramQueues(dead);
  }

  /**
   * Resolves when any incarnation begins to handle the message, or when the message is dropped. `n` is an increasing sequence
   * number, from which the main thread learns how far the actor has got.
   */
  tell(actor: number, message: Message, n: number): Promise<void> {
    return new Promise((done) => {
      const begun = (reader?: ActorContext): void => {
        if (reader !== undefined) reader.hand.toldUpTo = n;
        this.replying();
        done();
      };
      this.queues.push(actor, { message, trace: undefined, cause: CAUSE.message, begun });
    });
  }

  /** True while the program is waiting for the answer to this question. */
  isOpen(ask: number): boolean {
    return this.open.has(ask);
  }

  /** Returns false if the question has already ended or been answered. */
  answer(
    { out, actor, protocol }: Callee,
    { ask, kind }: ReplyTo<unknown>,
    value: object,
  ): boolean {
    const asked = this.open.get(ask);
    if (asked === undefined || asked.answer !== undefined) return false;
    const declared = actor.self.declaration[protocol.kinds[kind]!]!;
    const fields = isQuestion(declared) ? declared.answer : {};
    asked.answer = { value: fieldsIn(fields, value), step: out.span1 };
    this.replying();
    queueMicrotask(() => this.finish(ask, ok(asked.answer!.value)));
    return true;
  }

  /** Fails the unanswered questions to an incarnation that has ended. An answer from a step that crashed does not count. */
  ended(context: ActorContext, hasCrashed: boolean): void {
    const { index, out } = context;
    this.queues.detach(context);
    this.queues.dropQuestions(index);
    for (const [ask, { actor, answer }] of this.open) {
      const counts = answer !== undefined && !(hasCrashed && answer.step === out.span1);
      if (actor !== index || counts) continue;
      this.finish(ask, err('target-restarted'));
    }
  }

  ask(actor: Callee, ...[message, deadlineMs, begun]: Question): Promise<ProgramOutcome> {
    const kind = actor.protocol.kindOf.get(message.kind);
    if (kind === undefined) return Promise.resolve(err('no-such-actor'));
    const ask = this.next++;
    const dueMs = monotonicMs() + deadlineMs;
    const replyTo = { from: PROGRAM, ask, incarnation: 0, kind, dueMs };
    const asked = { dueMs, givenUp: () => !this.open.has(ask) };
    return new Promise((resolve) => {
      const expire = (): void => {
        this.finish(ask, err('timeout'));
        this.queues.expired(actor.index);
      };
      const timer = setTimeout(expire, Math.min(deadlineMs, TIMER_MS_MAX));
      const end = (outcome: ProgramOutcome): void => {
        clearTimeout(timer);
        resolve(outcome);
      };
      this.open.set(ask, { actor: actor.index, end, answer: undefined });
      const question = { ...message, replyTo };
      this.queues.push(actor.index, {
        message: question,
        trace: undefined,
        cause: CAUSE.message,
        asked,
        begun: () => {
          if (begun === undefined) return;
          this.replying();
          begun();
        },
      });
    });
  }

  finish(ask: number, outcome: ProgramOutcome): void {
    const asked = this.open.get(ask);
    this.open.delete(ask);
    this.replying();
    asked?.end(outcome);
  }

  /** A reply passes through several microtasks, between which the thread may take steps. All have run by the next immediate. */
  private replying(): void {
    if (this.isReplying) return;
    this.isReplying = true;
    setImmediate(() => {
      this.isReplying = false;
    });
  }
}
