/**
 * Nodes exchange the heads of their audit logs over the bus, so that a log cannot be rewritten unnoticed, even with the node's own
 * key.
 */
import { utf8 } from '#proto/bytes.ts';
import { AUDIT_TOPIC } from '#proto/wire/topics.ts';
import type { Answered, Effects } from '#runtime/actor.ts';
import { bus } from '#runtime/bus/protocol.ts';
import {
  commitMark,
  done,
  onFetched,
  poll,
  type Subscription,
  subscription,
} from '#runtime/bus/subscription.ts';

/** The head of a log at some time: its last entry and the hash of that line. */
export type Head = {
  readonly node: string;
  readonly seq: number;
  readonly hash: string;
  /** ISO 8601, UTC. */
  readonly at: string;
  readonly key: string;
};

type PartitionOffset = { readonly partition: number; readonly offset: number };

type Batch = { readonly lines: readonly string[]; readonly places: readonly PartitionOffset[] };

export type HeadsSelf =
  | { readonly kind: 'give' }
  | {
      readonly kind: 'given';
      readonly line: string;
      readonly result: Answered<typeof bus, 'publish'>;
    }
  | { readonly kind: 'listen' }
  | { readonly kind: 'heard'; readonly result: Answered<typeof bus, 'fetch'> }
  | ({ readonly kind: 'hold' } & Batch)
  | ({ readonly kind: 'unheld'; readonly detail: string } & Batch)
  | { readonly kind: 'held'; readonly places: readonly PartitionOffset[] };

export type HeadsCommands = {
  /** Stores the heads that are signed by another node of the genesis. */
  hold: Batch;
};

export type Heads = {
  sub: Subscription;
  /** The newest head as a signed line, and the last one that the bus has taken. */
  line: string;
  givenLine: string;
  isAlone: boolean;
};

type Fx = Effects<HeadsSelf, HeadsCommands>;

const PUBLISH_MS = 5000;
const HOLD_AGAIN_MS = 60_000;
/** How often a missing topic is polled, since it may be created while the node runs. */
const ALONE_MS = 10 * 60_000;

export const newHeads = (key: string): Heads => ({
  // Every node reads all heads, so each has its own consumer group.
  sub: subscription({ topic: AUDIT_TOPIC, group: `audit-${key.slice(0, 16)}`, waitMs: 30_000 }),
  ...{ line: '', givenLine: '', isAlone: false },
});

const give = ({ line, givenLine }: Heads, fx: Fx): void => {
  if (line === givenLine) return;
  const message = { kind: 'publish', topic: AUDIT_TOPIC, key: '', headers: '{}' } as const;
  fx.ask(bus, { ...message, value: utf8(line) }, { kind: 'given', line }, PUBLISH_MS);
};

const given = (heads: Heads, { line, result }: Extract<HeadsSelf, { kind: 'given' }>, fx: Fx) => {
  const outcome = result.ok ? result.value.outcome : result.error;
  if (outcome === 'ok') heads.givenLine = line;
  const isAlone = outcome === 'unknown-topic';
  if (isAlone && !heads.isAlone) {
    const text = 'no other node holds the head of this audit log: its bus has no topic for that';
    fx.log('info', text, { topic: AUDIT_TOPIC });
  }
  if (isAlone || outcome === 'ok') heads.isAlone = isAlone;
  fx.gauge('alone', heads.isAlone ? 1 : 0);
};

const heard = (heads: Heads, result: Answered<typeof bus, 'fetch'>, fx: Fx): void => {
  const { records, retryMs } = onFetched(heads.sub, result);
  const isAlone = result.ok && result.value.outcome === 'unknown-topic';
  if (retryMs > 0) return fx.after(isAlone ? ALONE_MS : retryMs, { kind: 'listen' }, 'listen');
  if (records.length === 0) return poll(heads.sub, fx, { kind: 'heard' });
  const lines = records.map(({ value }) => new TextDecoder().decode(value));
  fx.io('hold', { lines, places: records.map(({ partition, offset }) => ({ partition, offset })) });
};

export const stepHeads = (heads: Heads, message: HeadsSelf, fx: Fx): void => {
  switch (message.kind) {
    case 'give':
      return give(heads, fx);
    case 'given':
      return given(heads, message, fx);
    case 'heard':
      return heard(heads, message.result, fx);
    case 'unheld': {
      const { lines, places, detail } = message;
      fx.log('warn', "the heads of other nodes' logs cannot be saved yet", { detail });
      return fx.after(HOLD_AGAIN_MS, { kind: 'hold', lines, places }, 'hold');
    }
    case 'hold':
      return fx.io('hold', { lines: message.lines, places: message.places });
    case 'held':
      for (const { partition, offset } of message.places) done(heads.sub, partition, offset);
      commitMark(heads.sub, fx);
      return poll(heads.sub, fx, { kind: 'heard' });
    case 'listen':
      return poll(heads.sub, fx, { kind: 'heard' });
  }
};

const KINDS: ReadonlySet<string> = new Set([
  'give',
  'given',
  'heard',
  'hold',
  'held',
  'unheld',
  'listen',
]);
export const isOfHeads = (message: { readonly kind: string }): message is HeadsSelf =>
  KINDS.has(message.kind);
