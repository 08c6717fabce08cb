/**
 * Live traces on a thread: which messages match them, how many are shown in a second, and a message
 * as one line of text.
 */
import { inspect } from 'node:util';
import { type Bounds, bounded } from '../control/bounded.ts';
import type { ActorContext } from '../mailbox/actor-context.ts';
import type { Message, Received } from '../mailbox/message.ts';
import { thrownText } from '../system/as-error.ts';
import { spanIdOf, traceIdOf } from './context.ts';
import { CAUSES, type Cause, type SpanContext } from './ring.ts';

export const RATE_MAX = 1000;
const TEXT_MAX = 400;
const BOUNDS: Bounds = { depthMax: 3, entriesMax: 8, textMax: 80, valuesMax: 100 };

/** What a live trace shows. All given parts have to match. */
export type TapSpec = {
  readonly id: number;
  /** Which of a ring's counters has the messages that it leaves out. */
  readonly counter: number;
  /** Indices of actors that send or receive the message. */
  readonly actors: readonly number[] | undefined;
  readonly from: readonly number[] | undefined;
  readonly to: readonly number[] | undefined;
  /** Kinds, or the parts of one (`heard.heartbeat`). */
  readonly kinds: readonly string[] | undefined;
  /** Beginning of a trace id, hex digits. */
  readonly trace: string | undefined;
  /** Messages a second that a thread shows. */
  readonly perSecondMax: number;
};

export type TapLine = {
  readonly tap: number;
  readonly atMs: number;
  readonly from: number;
  readonly to: number;
  readonly kind: string;
  readonly cause: Cause;
  readonly trace: string;
  readonly span: string;
  /** Milliseconds that its step took. */
  readonly handledMs: number;
  readonly text: string;
};

/**
 * The kind of a message. For a message that carries the message of another actor, both kinds:
 * `heard.heartbeat`. The runtime's own kinds begin with a zero byte, which would end the name in a
 * ring, and are shown in parentheses instead.
 */
export const innerKind = (message: Message): string => {
  const { kind, message: inner } = message as Message & { readonly message?: unknown };
  // Nothing checks the messages that an actor sends to itself, and they work without a kind while nobody traces them.
  if (typeof kind !== 'string') return thrownText(kind);
  if (kind.charCodeAt(0) === 0) return `(${kind.slice(1)})`;
  if (typeof inner !== 'object' || inner === null) return kind;
  const { kind: second } = inner as { readonly kind?: unknown };
  return typeof second === 'string' ? `${kind}.${second}` : kind;
};

/** A stand-in's own messages carry those of other nodes still encoded, so the secrets in them cannot be masked by name. */
const withoutBody = (message: Message & { readonly item?: object }): Message => {
  const { kind, item } = message;
  const isEncoded = item !== undefined && kind?.[0] === '\0';
  return isEncoded ? ({ ...message, item: { ...item, body: '…' } } as Message) : message;
};

/**
 * A message as one line: bounded, without secrets, and without the fields that the runtime needs
 * for the answer.
 */
export const textOf = (message: Message): string => {
  const { kind: _, replyTo: __, ...fields } = withoutBody(message) as Received;
  const text = inspect(bounded(fields, BOUNDS), {
    depth: BOUNDS.depthMax,
    breakLength: Number.POSITIVE_INFINITY,
  });
  return text.length > TEXT_MAX ? `${text.slice(0, TEXT_MAX - 1)}…` : text;
};

export type Tap = {
  readonly counter: number;
  wants(to: number, from: number, kind: string, context: SpanContext): boolean;
  /** True when one more message may be shown in this second. */
  allows(atMs: number): boolean;
  line(mailbox: ActorContext, message: Message, kind: string): TapLine;
};

const tapOf = (spec: TapSpec): Tap => {
  const { actors, from, to, kinds, trace, perSecondMax } = spec;
  const isKind = (kind: string): boolean =>
    kinds === undefined || kinds.includes(kind) || kind.split('.').some((k) => kinds.includes(k));
  const idOf = (c: SpanContext): string => traceIdOf([c.trace0, c.trace1, c.trace2, c.trace3]);
  let second = 0;
  let shown = 0;
  return {
    counter: spec.counter,
    wants: (receiver, sender, kind, context) =>
      (actors === undefined || actors.includes(receiver) || actors.includes(sender)) &&
      (from === undefined || from.includes(sender)) &&
      (to === undefined || to.includes(receiver)) &&
      isKind(kind) &&
      (trace === undefined || idOf(context).startsWith(trace)),
    allows: (atMs) => {
      const now = Math.floor(atMs / 1000);
      if (now !== second) shown = 0;
      second = now;
      return ++shown <= perSecondMax;
    },
    line: ({ atMs, index, out }, message, kind) => ({
      tap: spec.id,
      atMs,
      from: out.from,
      to: index,
      kind,
      cause: CAUSES[out.cause] ?? 'own',
      trace: idOf(out),
      span: spanIdOf(out.span0, out.span1),
      handledMs: 0,
      text: textOf(message),
    }),
  };
};

export const tapsOf = (specs: readonly TapSpec[]): readonly Tap[] => specs.map(tapOf);
