/** The projector's side of the agents' acknowledgements, which come from the bus and not from the chain. */
import type { Answered } from '#runtime/actor.ts';
import { BEGINNING, bus } from '#runtime/bus/protocol.ts';
import { commitMark, done, follow, onFetched, poll } from '#runtime/bus/subscription.ts';
import type { Fx, Self, State } from './state.ts';

/** The acknowledgements that arrive within this time are written in one transaction. */
const GATHER_MS = 500;
const ENDS_DEADLINE_MS = 2000;
const RETRY_FIRST_MS = 1000;
const RETRY_LAST_MS = 10_000;

export const askAckEnds = (state: State, fx: Fx): void => {
  const { topic, group } = state.acks;
  fx.ask(bus, { kind: 'ends', topic, group }, { kind: 'ackEnds' }, ENDS_DEADLINE_MS);
};

const seeksAcks = (state: State): boolean => state.lacksAcks || state.ackOffsets !== undefined;

export const pollAcks = (state: State, fx: Fx): void => {
  if (state.acks.polling) return;
  if (seeksAcks(state)) askAckEnds(state, fx);
  else poll(state.acks, fx, { kind: 'acks' });
};

/**
 * Resumes at the offsets in SQL, because the writers of other databases move those of the group too. The group's count if they are lower,
 * as they are for a recreated topic. A database that has lost acknowledgements gets the topic from its start.
 */
export const onAckEnds = (state: State, result: Answered<typeof bus, 'ends'>, fx: Fx): void => {
  if (!seeksAcks(state) || state.acks.polling) return;
  if (!result.ok) return fx.after(RETRY_FIRST_MS, { kind: 'askAckEnds' }, 'acks');
  const { ends, committed } = result.value;
  state.acks.positions = ends.map((_, part) =>
    state.lacksAcks ? 0 : Math.min(state.ackOffsets?.[part] ?? BEGINNING, committed[part] ?? 0),
  );
  state.lacksAcks = false;
  state.ackOffsets = undefined;
  poll(state.acks, fx, { kind: 'acks' });
};

export const onAcks = (state: State, result: Answered<typeof bus, 'fetch'>, fx: Fx): void => {
  const { records, retryMs } = onFetched(state.acks, result);
  if (retryMs > 0) return fx.after(retryMs, { kind: 'pollAcks' }, 'acks');
  if (records.length > 0) state.unsavedAcks = records;
  // A projector that has lost the lease keeps the records until it has the lease again.
  if (!state.holds) return;
  if (records.length > 0) follow(records, fx, () => fx.io('acks', records));
  else pollAcks(state, fx);
};

export const acksSaved = (
  state: State,
  { places, refused }: Extract<Self, { kind: 'acksSaved' }>,
  fx: Fx,
): void => {
  if (refused > 0) {
    fx.emit('acks_refused', refused);
    fx.log('warn', 'acknowledgements from agents that are not in the genesis are skipped', {
      refused,
    });
  }
  for (const { partition, offset } of places) done(state.acks, partition, offset);
  state.unsavedAcks = [];
  state.ackFailures = 0;
  commitMark(state.acks, fx);
  // A full fetch shows that more records wait.
  fx.after(places.length < state.acks.maxRecords ? GATHER_MS : 0, { kind: 'pollAcks' }, 'acks');
};

export const acksFailed = (state: State, fx: Fx): void => {
  const pauseMs = Math.min(RETRY_FIRST_MS * 2 ** state.ackFailures++, RETRY_LAST_MS);
  fx.after(pauseMs, { kind: 'acksAgain' }, 'acks');
};
