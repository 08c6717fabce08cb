/** Publishes orders and reads the bus until their outcome is known or the time is up. */
import { err, ok, type Result } from '#proto/result.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import type { Bus, PublishOutcome } from '#runtime/bus/driver.ts';
import type { BusRecord } from '#runtime/bus/record.ts';
import {
  type ChainTrust,
  isSettled,
  newOrderState,
  type Order,
  type OrderState,
  OUTCOME_TOPICS,
  recordMessage,
} from './outcome.ts';
import type { Signed } from './signing.ts';

/** A consumer group that never commits offsets, so that a command does not move the position of any consumer. */
export const GROUP = 'decisions-reader';
const PAGE_RECORDS = 512;
const POLL_MS = 100;
/** How long to keep waiting after the first refusal, because a commit proof may still arrive. */
const REFUSED_MS = 5000;
/** How long to wait for the agents' acknowledgements of a committed order, from the first answer of a validator. */
const ACK_MS = 15_000;
const TRIES = 5;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Reads the end offsets of a topic. It retries, because a busy broker may not answer the first request in time. */
export const endsOf = async (bus: Bus, topic: string): Promise<readonly number[]> => {
  for (let k = 1; ; k++) {
    try {
      return (await bus.ends(topic, GROUP)).ends;
    } catch (fault) {
      if (k === TRIES) throw fault;
      await pause(POLL_MS);
    }
  }
};

type Reader = { readonly topic: string; positions: readonly number[] };

/** Fetches the records that arrived since the last call. Returns none while the bus is busy. */
const newsOf = async (bus: Bus, reader: Reader): Promise<readonly BusRecord[]> => {
  const page = await bus.fetch(reader.topic, GROUP, reader.positions, PAGE_RECORDS);
  if (page.outcome !== 'ok') return [];
  reader.positions = page.positions;
  return page.records;
};

/** An order together with its current state. */
export type TrackedOrder = {
  readonly signed: Signed;
  readonly order: Order;
  readonly state: OrderState;
};

export type AnswerLimits = {
  readonly waitMs: number;
  readonly enforcers: number;
};

const SAYINGS: { readonly [outcome in PublishOutcome['outcome']]: string } = {
  ok: '',
  'too-large': 'the order is larger than the bus carries: split it',
  'unknown-topic': `the bus has no topic ${TOPICS.policy}: start a node that makes it`,
  unavailable: 'the bus has not confirmed it: its disk is full, or no broker answers',
};

/** Why the outcome of the orders cannot be told, and the ids of those that may be on the bus nevertheless. */
export type Untracked = { readonly why: string; readonly open: readonly string[] };

export const wentAway = (fault: unknown): string =>
  `the bus went away: ${fault instanceof Error ? fault.message : String(fault)}`;

/** A broker may have written a record although its answer did not arrive in time. */
const mayBeWritten = ({ outcome }: PublishOutcome): boolean =>
  outcome === 'ok' || outcome === 'unavailable';

const publish = async (
  bus: Bus,
  orders: readonly Signed[],
): Promise<Result<TrackedOrder[], Untracked>> => {
  const outcomes = await bus.publish(
    orders.map(({ policyId, bytes }) => ({
      topic: TOPICS.policy,
      key: policyId,
      value: bytes,
      headers: {},
    })),
  );
  const followed: TrackedOrder[] = [];
  for (const [k, signed] of orders.entries()) {
    const outcome = outcomes[k]!;
    if (outcome.outcome !== 'ok') {
      const open = orders.filter((_, at) => mayBeWritten(outcomes[at]!)).map((one) => one.policyId);
      return err({ why: `${signed.policyId}: ${SAYINGS[outcome.outcome]}`, open });
    }
    const { partition, offset } = outcome;
    const { policyId, action, ruleHash } = signed;
    const order = { policyId, action, ruleHash, partition, offset };
    followed.push({ signed, order, state: newOrderState() });
  }
  return ok(followed);
};

/** The deadline for answers, on the clock of `performance.now`. It can move earlier once a validator has answered. */
const deadlineOf = (
  states: readonly OrderState[],
  endMs: number,
  sinceMs: Map<OrderState, number>,
  nowMs: number,
) => {
  let latest = 0;
  for (const state of states) {
    const hasWord = state.height !== undefined || state.refusals.length > 0;
    if (hasWord && !sinceMs.has(state)) sinceMs.set(state, nowMs);
    const since = sinceMs.get(state);
    const graceMs = state.height === undefined ? REFUSED_MS : ACK_MS;
    latest = Math.max(latest, since === undefined ? endMs : Math.min(endMs, since + graceMs));
  }
  return latest;
};

const track = async (
  bus: Bus,
  readers: readonly Reader[],
  followed: readonly TrackedOrder[],
  chainTrust: ChainTrust,
  { waitMs, enforcers }: AnswerLimits,
): Promise<void> => {
  const states = followed.map((one) => one.state);
  const endMs = performance.now() + waitMs;
  const sinceMs = new Map<OrderState, number>();
  for (;;) {
    for (const reader of readers) {
      for (const record of await newsOf(bus, reader)) {
        for (const { state, order } of followed)
          recordMessage(state, order, reader.topic, record, chainTrust);
      }
    }
    const open = states.filter((state) => !isSettled(state, enforcers));
    const nowMs = performance.now();
    if (open.length === 0 || nowMs >= deadlineOf(open, endMs, sinceMs, nowMs)) return;
    await pause(POLL_MS);
  }
};

/** Rejects only if the bus is away before anything is published. */
export const publishAndTrack = async (
  bus: Bus,
  orders: readonly Signed[],
  chainTrust: ChainTrust,
  limits: AnswerLimits,
  publishing: () => void = () => undefined,
): Promise<Result<readonly TrackedOrder[], Untracked>> => {
  const readers: Reader[] = [];
  for (const topic of OUTCOME_TOPICS) readers.push({ topic, positions: await endsOf(bus, topic) });
  publishing();
  try {
    const published = await publish(bus, orders);
    if (published.ok) await track(bus, readers, published.value, chainTrust, limits);
    return published;
  } catch (fault) {
    return err({ why: wentAway(fault), open: orders.map(({ policyId }) => policyId) });
  }
};
