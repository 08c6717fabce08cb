/** Refuses or warns of mistakes in a core, above all the ways of sending that the types forbid, for programs that no compiler checks. */
import { types } from 'node:util';
import { type Declaration, isDelivery, isQuestion } from '#native/lanes/fields.ts';
import { oncePer } from '#proto/once-per.ts';
import type { Address } from '../actor.ts';
import { isPlain } from '../flight/clone.ts';
import type { ActorContext } from './actor-context.ts';
import { declarationFaults } from './declaration-faults.ts';
import type { Host } from './host.ts';

export type Verb = 'tell' | 'ask' | 'deliver';
/** How each kind of message of an address is sent. */
export type Verbs = ReadonlyMap<string, Verb>;

const DECLARED = {
  tell: 'without `question` or `delivery`',
  ask: 'with `question`',
  deliver: 'with `delivery`',
};

export const verbsOf = oncePer(
  (declaration: Declaration): Verbs =>
    new Map(
      Object.entries(declaration).map(([kind, declared]) => [
        kind,
        isQuestion(declared) ? 'ask' : isDelivery(declared) ? 'deliver' : 'tell',
      ]),
    ),
);

/**
 * Throws a TypeError if the message is declared for another verb. Call it only where such a message would be lost, because programs
 * rely on the other cases. An unknown kind is refused when the message is written.
 */
export const checkVerb = (verbs: Verbs, { name }: Address, kind: string, used: Verb): void => {
  const verb = verbs.get(kind) ?? used;
  if (verb === used) return;
  throw new TypeError(
    `${kind} of ${name} is declared ${DECLARED[verb]}: send it with \`${verb}\`, not with \`${used}\``,
  );
};

/** Throws a TypeError unless the value is an address. */
export const checkAddress = (to: Address): void => {
  if (to?.declaration !== undefined) return;
  if (typeof to !== 'object' || to === null) throw new TypeError(`${String(to)} is not an address`);
  throw new TypeError(
    'ok' in to
      ? 'the result of a start is not an address: check its `ok` and use its `value`'
      : 'this object is not an address: use what `address` or `start` returns',
  );
};

/** Further texts are not logged. A text may contain the name of an address, which a program may build at run time. */
const WARNINGS_MAX = 256;
const warnedOn = oncePer((_: Host) => new Set<string>());

/** A thread logs each text once, because a mistake repeats with every message, and in every actor of the same module. */
export const warnOnce = (host: Host, actor: ActorContext, text: string): void => {
  const warned = warnedOn(host);
  if (warned.has(text) || warned.size === WARNINGS_MAX) return;
  warned.add(text);
  host.log(actor, 'warn', text);
};

export const warnOfFullQueue = (host: Host, mailbox: ActorContext): void => {
  const text = `${mailbox.actor.self.name} cannot keep up with its io: port.deliver returns false, and such a message is lost unless it is delivered again. feed() waits instead`;
  warnOnce(host, mailbox, text);
};

/** Calling a generator runs none of its code. */
export const warnOfGenerator = (
  host: Host,
  mailbox: ActorContext,
  name: string,
  command: object,
): void => {
  const type = (command as { readonly [Symbol.toStringTag]?: unknown })[Symbol.toStringTag];
  if (type !== 'GeneratorFunction' && type !== 'AsyncGeneratorFunction') return;
  const text = `the io command ${name} of ${mailbox.actor.self.name} is a generator, so it never runs: pass its result to feed()`;
  warnOnce(host, mailbox, text);
};

/** The actor is not refused, because its other messages work. */
export const warnOfDeclaration = (host: Host, mailbox: ActorContext): void => {
  const { name, declaration } = mailbox.actor.self;
  for (const { where, text } of declarationFaults(declaration))
    warnOnce(host, mailbox, `${where} of ${name} ${text}`);
};

/** Node runs such a timer after a millisecond. Those who know `setTimeout` may have given the message first. */
export const warnOfDelay = (host: Host, mailbox: ActorContext, call: 'after' | 'every'): void => {
  const text = `the first argument of fx.${call} in ${mailbox.actor.self.name} is no number of milliseconds, so the timer fires at once`;
  warnOnce(host, mailbox, text);
};

const HANDLERS = ['start', 'step', 'drain'] as const;

/** Beside the core, nothing calls these. A `drain` there would let unfinished work be lost at each stop. */
export const warnOfMisplaced = (host: Host, mailbox: ActorContext): void => {
  const { actor } = mailbox;
  for (const name of HANDLERS) {
    if (!(name in actor) || actor.core[name] !== undefined) continue;
    warnOnce(host, mailbox, `${name} of ${actor.self.name} is never called: move it into \`core\``);
  }
};

/** `system.ask` takes its deadline in this position. */
export const warnOfResume = (host: Host, mailbox: ActorContext): void => {
  const text = `the third argument of fx.ask in ${mailbox.actor.self.name} is a number: it must be the message that brings the result, and the deadline comes fourth`;
  warnOnce(host, mailbox, text);
};

/** The compiler accepts an async function where one without a result is expected. */
export const warnOfAsync = (host: Host, mailbox: ActorContext): void => {
  const { core, self } = mailbox.actor;
  if (mailbox.state instanceof Promise)
    warnOnce(
      host,
      mailbox,
      `init of ${self.name} is async, so the state is a promise. Await in the actor's io instead`,
    );
  for (const name of HANDLERS) {
    if (core[name]?.constructor.name !== 'AsyncFunction') continue;
    const harm =
      'other steps run meanwhile, what it sends may be delayed, and a rejection ends the thread';
    warnOnce(
      host,
      mailbox,
      `${name} of ${self.name} is async, but is not awaited: ${harm}. Await in an io command instead`,
    );
  }
};

/** An arrow function may return anything by accident, such as a part of the state. */
const isLike = (state: unknown, result: unknown): boolean => {
  if (typeof result !== typeof state || state === null || result === null) return false;
  if (typeof state !== 'object') return true;
  if ([state, result].some((one) => types.isProxy(one) || !isPlain(one as object))) return false;
  const keys = Object.keys(state);
  return keys.length > 0 && keys.every((key) => Object.hasOwn(result as object, key));
};

/** Only the first result of each incarnation is looked at, because that takes longer than a step. */
const looked = new WeakSet<ActorContext>();

/** The compiler also accepts a step that is written like a reducer. */
export const warnOfNewState = (host: Host, mailbox: ActorContext, result: unknown): void => {
  if (result === mailbox.state || looked.has(mailbox)) return;
  looked.add(mailbox);
  if (!isLike(mailbox.state, result)) return;
  const text = `step of ${mailbox.actor.self.name} seems to return a new state, which is ignored: keep the state in an object, and change that`;
  warnOnce(host, mailbox, text);
};

const IF_PLAIN = {
  ask: '`question`, so it is never answered',
  deliver: '`delivery`, so it is never acknowledged, and later deliveries wait behind it',
};

/** The warning for a plain message that is asked or delivered. */
export const plainText = ({ name }: Address, kind: string, used: keyof typeof IF_PLAIN): string =>
  `${kind} of ${name} is not declared with ${IF_PLAIN[used]}`;

const REPLY_TO = '`replyTo` of a message declared with `question`';
const FIRST_ARGUMENT = {
  reply: REPLY_TO,
  whenCancelled: REPLY_TO,
  confirm: '`delivery` of a message declared with `delivery`',
};

/** Reports a wrong first argument. Only a missing one throws, because the call can go on with any other. */
export const wrongArgument = (
  host: Host,
  actor: ActorContext,
  call: keyof typeof FIRST_ARGUMENT,
  given: unknown,
): void => {
  const text = `the first argument of fx.${call} must be the ${FIRST_ARGUMENT[call]}`;
  if (given === undefined || given === null) throw new TypeError(`${text}, not ${given}`);
  warnOnce(host, actor, text);
};
