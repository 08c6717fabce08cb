/** `system.ask`, `system.tell` and `system.deliver`, with which the program that runs a system sends to its actors. */
import type { Declaration, DeliveryOf, QuestionOf, TellOf } from '#native/lanes/fields.ts';
import { encodeNested } from '#native/lanes/nested.ts';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import { err, type Result } from '#proto/result.ts';
import type { Address, AnswerTo, AskFailure } from '../actor.ts';
import { type LayoutCopy, openLayoutCopy } from '../mailbox/layout-copy.ts';
import type { Message } from '../mailbox/message.ts';
import { checkAddress, checkVerb, type Verb, verbsOf } from '../mailbox/misuse.ts';
import type { ProgramOutcome } from '../mailbox/program-questions.ts';
import { hashOf, leastLoaded, nextInTurn, rendezvous } from '../mailbox/router.ts';
import { wantedOf } from '../mailbox/starting.ts';
import type { SystemDeliveryOutcome } from '../outcomes.ts';
import { BODY_BYTES_MAX, layoutsOf, tooLarge } from '../remote/wire.ts';
import type { SystemSpec } from '../spec.ts';
import type { Children } from './children.ts';
import { type Found, indicesOf } from './directory.ts';
import type { Member } from './member.ts';
import type { Population } from './population.ts';
import type { ProgramDeliveries } from './program-deliveries.ts';
import type { ProgramTells } from './program-tells.ts';
import type { Outgoing } from './program-window.ts';
import { checkDuration, type Observed } from './quiescence.ts';
import type { Thread } from './threads.ts';

export type ProgramCalls = {
  /**
   * Asks an actor. Resolves to its answer or to a failure as a value, within `deadlineMs` (default 1,000). Rejects only for a
   * message that does not fit its declaration. At most 65,536 questions are open; more fail with `mailbox-full`.
   */
  ask<D extends Declaration, Q extends QuestionOf<D>>(
    to: Address<D>,
    message: Q,
    deadlineMs?: number,
  ): Promise<Result<AnswerTo<D, Q['kind'] & keyof D>, AskFailure>>;
  /**
   * Sends a message at most once. Resolves to true when the message is in the actor's mailbox, where it survives restarts. If the
   * mailbox is full, the call waits or resolves to false, according to `mailbox.onFull`. A message that crashes the actor is retried
   * (`mailbox.attempts`) only if the actor is on another node, where it arrives like a message from an actor.
   */
  tell<D extends Declaration>(to: Address<D>, message: TellOf<D>): Promise<boolean>;
  /**
   * Sends a message at least once, in order. Resolves when the actor has confirmed it or its durable mailbox has stored it, or to a
   * failure. After `deadlineMs` (default 10,000) that is `timeout`, but the delivery goes on. Rejects where `fx.deliver` would throw.
   */
  deliver<D extends Declaration>(
    to: Address<D>,
    message: DeliveryOf<D>,
    deadlineMs?: number,
  ): Promise<SystemDeliveryOutcome>;
};

const OPEN_MAX = 65_536;
const ASK_MS = 1000;
const DELIVER_MS = 10_000;
/** The interval for checking that threads with open questions are alive. */
const LOOK_MS = 20;

type Open = { readonly thread: Thread; readonly end: (outcome: ProgramOutcome) => void };

/** Ends each call with its answer, its deadline, or the end of the thread that was called. */
const openCalls = () => {
  const open = new Set<Open>();
  /** The number of open calls to each actor. */
  const counts: number[] = [];
  let looking: NodeJS.Timeout | undefined;
  const look = (): void => {
    for (const { thread, end } of open) if (!thread.alive()) end(err('target-restarted'));
  };
  const call = (
    thread: Thread,
    question: Outgoing,
    deadlineMs: number,
  ): Promise<ProgramOutcome> => {
    const { actor } = question;
    if (open.size >= OPEN_MAX) return Promise.resolve(err('mailbox-full'));
    return new Promise((done) => {
      const end = (outcome: ProgramOutcome): void => {
        clearTimeout(timer);
        if (open.delete(one)) counts[actor]! -= 1;
        if (open.size === 0) {
          clearInterval(looking);
          looking = undefined;
        }
        done(outcome);
      };
      const one: Open = { thread, end };
      const timer = setTimeout(() => end(err('timeout')), Math.min(deadlineMs, TIMER_MS_MAX));
      open.add(one);
      counts[actor] = (counts[actor] ?? 0) + 1;
      looking ??= setInterval(look, LOOK_MS);
      thread.program.ask(question, deadlineMs).then(end, () => {
        end(err('target-restarted'));
      });
    });
  };
  return { call, openAt: (actor: number): number => counts[actor] ?? 0 };
};

type Choosing = {
  readonly population: Population;
  readonly loadOf: (member: Member) => number;
  /** The member of each pool that was chosen last, keyed by the pool's first member. */
  readonly turns: WeakMap<Member, number>;
};

const membersOf = (found: Found, { census }: Population): readonly Member[] =>
  indicesOf(found).map((index) => census.member(index));

/** Chooses the members of a pool in turn, by load or by key. Actors that have ended permanently are skipped. */
const receiversOf = (found: Found, message: Message, { population, loadOf, turns }: Choosing) => {
  const all = membersOf(found, population);
  const isThere = (k: number): boolean => !population.isGone(all[k]!);
  if (found.found !== 'pool' || found.pool.route === 'broadcast') {
    return all.filter((_, k) => isThere(k));
  }
  const { route, by = '' } = found.pool;
  const key = (message as { readonly [field: string]: unknown } & Message)[by];
  const last = turns.get(all[0]!) ?? -1;
  // Only the register shows a restart that the member's thread carries out by itself.
  const runs = (k: number): boolean =>
    all[k]!.state === 'running' && population.register.life(all[k]!.place.index) === 'up';
  const isUsable = all.some((_, k) => runs(k)) ? runs : isThere;
  // A key stays with its member while that restarts.
  const at =
    route === 'consistent-hash'
      ? rendezvous(hashOf(key), all.length, isThere)
      : route === 'least-loaded'
        ? leastLoaded(last, all.length, isUsable, (k) => loadOf(all[k]!))
        : nextInTurn(last, all.length, isUsable);
  if (at < 0) return [];
  turns.set(all[0]!, at);
  return [all[at]!];
};

/** Resolves to the first successful answer, or to the last failure if there is none. */
const firstOf = async (outcomes: readonly Promise<ProgramOutcome>[]): Promise<ProgramOutcome> => {
  const good = outcomes.map(async (one) => {
    const outcome = await one;
    if (!outcome.ok) throw outcome;
    return outcome;
  });
  return Promise.any(good).catch(({ errors }: AggregateError) => errors.at(-1) as ProgramOutcome);
};

/** Throws a RangeError for a message that no frame can hold, because its stand-in could only log and drop it. */
const checkFrame = ({ declaration }: Address, message: Message): void => {
  const layout = layoutsOf(declaration).find(({ kind }) => kind === message.kind)!;
  const body = encodeNested(layout.kind, layout.message, message);
  if (body.length > BODY_BYTES_MAX) throw new RangeError(`${layout.kind}: ${tooLarge(body)}`);
};

/** A deadline may be text, as it comes from the environment. The first one that is no number is warned of. */
const askDeadlines = (warn: (text: string) => void): ((given: number | undefined) => number) => {
  let hasWarned = false;
  return (given) => {
    const deadlineMs = Number(given ?? ASK_MS);
    if (!Number.isNaN(deadlineMs)) return Math.max(0, deadlineMs);
    if (!hasWarned) warn(`the deadline of system.ask is no number, so it is ${ASK_MS} ms`);
    hasWarned = true;
    return ASK_MS;
  };
};

export const programCalls = (
  spec: SystemSpec,
  population: Population,
  tells: ProgramTells,
  deliveries: ProgramDeliveries,
  { misfits, warn }: Pick<Children, 'misfits'> & { readonly warn: (text: string) => void },
): ProgramCalls & Pick<Observed, 'callsAt'> => {
  const { call, openAt } = openCalls();
  const callsAt = (member: Member): number =>
    openAt(member.place.index) + tells.count(member) + deliveries.count(member);
  const loadOf = (member: Member): number =>
    population.loadWith(member.place.index, callsAt(member) + population.depth(member));
  const choosing: Choosing = { population, loadOf, turns: new WeakMap() };
  const deadlineOf = askDeadlines(warn);
  let copy: LayoutCopy | undefined;
  const addressed = (to: Address, message: Message, verb: Verb) => {
    checkAddress(to);
    copy ??= openLayoutCopy(spec);
    const checked = copy.message(to, message);
    const { replyTo: _, ...fields } = checked as Message & { readonly replyTo?: unknown };
    const found = population.census.find(to.name, to.branch);
    // The courier routes a delivery, and a durable mailbox takes one even if its actor has ended.
    const receivers =
      verb === 'deliver' ? membersOf(found, population) : receiversOf(found, message, choosing);
    const fits = receivers.length > 0 && misfits.mayKnow(receivers[0]!, [message.kind]);
    if (!fits) misfits.checkFound(wantedOf(to), to.branch, found);
    // A local actor handles the program's tell or question however it is declared. Another node would drop it or close the connection.
    const isAway = receivers.length > 0 && receivers.every(({ place }) => place.at !== undefined);
    if (isAway || verb === 'deliver') checkVerb(verbsOf(to.declaration), to, message.kind, verb);
    // Only a message near the limit is worth another encoding.
    const isLarge = copy.lastBytes() > 0.9 * BODY_BYTES_MAX;
    if (isLarge && receivers.some(({ place }) => place.at !== undefined)) checkFrame(to, fields);
    return { fields, receivers };
  };
  return {
    callsAt,
    ask: async (to, message, given) => {
      const { fields, receivers } = addressed(to, message, 'ask');
      const deadlineMs = deadlineOf(given);
      if (receivers.length === 0) return err('no-such-actor');
      const asked = receivers.map(async (member): Promise<ProgramOutcome> => {
        const thread = population.thread(member);
        if (thread === undefined) return err('target-restarted');
        tells.update(member); // Earlier tells must reach a new thread first.
        return call(thread, tells.outgoing(member, fields), deadlineMs);
      });
      const outcome = await (asked.length === 1 ? asked[0]! : firstOf(asked));
      if (!outcome.ok) return outcome;
      // biome-ignore lint/suspicious/noExplicitAny: the layout is that of the answer's own type
      return { ok: true, value: copy!.answer(to, message.kind, outcome.value) as any };
    },
    tell: async (to, message) => {
      const { fields, receivers } = addressed(to, message, 'tell');
      const told = await Promise.all(receivers.map((member) => tells.tell(member, fields)));
      return told.includes(true);
    },
    deliver: async (to, message, deadlineMs = DELIVER_MS) => {
      checkDuration('deliver', deadlineMs);
      const { fields, receivers } = addressed(to, message, 'deliver');
      return deliveries.deliver(to, receivers[0], fields, deadlineMs);
    },
  };
};
