import { expect, test } from 'vitest';
import { EVERY_VIEW } from '#actors/replica/machine/rules.ts';
import { recordOf } from '#actors/replica/machine/state.ts';
import type { Message } from '#proto/consensus/messages.ts';
import {
  blockOn,
  genesis,
  genesisQc,
  idOfKey,
  incarnationBy,
  qcBy,
} from '#test/kit/simulator/signed.ts';
import {
  confirmationBy,
  leaderKey,
  NONCE,
  NOW_MS,
  ofKind,
  others,
  proposalOf,
  type Solo,
  selfKey,
  solo,
  votesIn,
} from '#test/kit/simulator/solo.ts';

const [first, second, third] = others;
const OLD_NONCE = 'b2'.repeat(32);
const b1 = blockOn(genesis, [{ kind: 'anomaly', bytes: Uint8Array.of(1) }], {
  timeMs: NOW_MS - 10,
});
const proposal = proposalOf(b1, genesisQc, null);
const votes = (machine: Solo): number[] =>
  votesIn(machine.serve(machine.hear(leaderKey(b1.header), proposal)));
const newcomer = (): Solo => solo(null, [], false);
const beat = (machine: Solo) => machine.feed({ kind: 'timer', id: 'heartbeat', view: 1 });

const knowing = (...known: Extract<Message, { kind: 'incarnations' }>['known']): Message => ({
  kind: 'incarnations',
  known,
  highQc: genesisQc,
});

test('a newcomer signs nothing, heartbeats included, before the others know its incarnation', () => {
  const machine = newcomer();
  machine.feed({ kind: 'txs-ready', count: 1 });
  machine.feed({ kind: 'timer', id: 'view', view: 1 });
  expect(votes(machine)).toEqual([]);
  const said = ofKind(beat(machine), 'broadcast').map(({ message }) => message);
  expect(said).toEqual([knowing(incarnationBy(selfKey, NONCE))]);
  for (const key of others) machine.feed(confirmationBy(key, NONCE));
  expect(machine.state.standing).toBe('member');
  expect(ofKind(beat(machine), 'broadcast').map(({ message }) => message.kind)).toEqual([
    'heartbeat',
  ]);
});

test('a quorum is enough where the rest stays silent for a while, and less is never', () => {
  const machine = newcomer();
  machine.feed(confirmationBy(first, NONCE));
  for (let tick = 0; tick < 20; tick += 1) beat(machine);
  expect(machine.state.standing).toBe('newcomer');
  machine.feed(confirmationBy(second, NONCE));
  expect(machine.state.standing).toBe('member');
  const patient = newcomer();
  for (const key of [first, second]) patient.feed(confirmationBy(key, NONCE));
  expect(patient.state.standing).toBe('newcomer');
  for (let tick = 0; tick < 4; tick += 1) beat(patient);
  expect(patient.state.standing).toBe('member');
});

test('one peer that knows an earlier incarnation is enough for silence, whatever the others say', () => {
  const machine = newcomer();
  for (const key of [first, second]) machine.feed(confirmationBy(key, NONCE));
  const effects = machine.feed(confirmationBy(third, OLD_NONCE));
  expect(machine.state.standing).toBe('observer');
  expect(ofKind(effects, 'persist').at(-1)?.record.lastActedView).toBe(EVERY_VIEW);
  expect(votes(machine)).toEqual([]);
  const again = solo(recordOf(machine.state), []);
  expect(again.state.standing).toBe('observer');
  expect(votes(again)).toEqual([]);
});

test('nobody can make an observer of a newcomer without its key', () => {
  const machine = newcomer();
  const forged = { ...incarnationBy(first, OLD_NONCE), signer: machine.state.params.self };
  machine.hear(first, knowing(forged));
  expect(machine.state.standing).toBe('newcomer');
  for (const key of others) machine.feed(confirmationBy(key, NONCE));
  expect(machine.state.standing).toBe('member');
});

test('a member is told of an incarnation once it is on disk, and always the first that was heard of', () => {
  const machine = solo();
  const effects = machine.hear(first, knowing(incarnationBy(first, NONCE)));
  const [persist] = ofKind(effects, 'persist');
  expect(persist?.incarnations).toEqual([incarnationBy(first, NONCE)]);
  const [told] = ofKind(effects, 'send');
  expect(told?.after).toBe(persist?.seq);
  machine.serve(effects);
  const later = machine.hear(first, knowing(incarnationBy(first, OLD_NONCE)));
  expect(ofKind(later, 'persist')).toEqual([]);
  expect(ofKind(later, 'send')[0]?.message).toMatchObject({
    known: expect.arrayContaining([incarnationBy(first, NONCE)]),
  });
  expect(machine.state.standing).toBe('member');
});

test('a member that meets a vote of its own that it does not know signs no more: its folder is an older copy', () => {
  const machine = solo();
  expect(votes(machine)).toEqual([1]);
  const copy = solo({ ...recordOf(machine.state), lastActedView: 0, lastVote: null });
  expect(copy.state.standing).toBe('member');
  copy.hear(first, {
    kind: 'incarnations',
    known: [],
    highQc: qcBy([selfKey, first, second], b1.header),
  });
  expect(copy.state.standing).toBe('observer');
});

test('an incarnation that its validator has not signed is not remembered', () => {
  const machine = solo();
  machine.hear(first, knowing({ ...incarnationBy(first, OLD_NONCE), signer: idOfKey(second) }));
  expect(machine.state.incarnations.has(idOfKey(second))).toBe(false);
  machine.hear(first, knowing(incarnationBy(second, NONCE)));
  expect(machine.state.incarnations.get(idOfKey(second))?.nonce).toBe(NONCE);
});

test('a newcomer joins only when it has the blocks that the others have certified', () => {
  const machine = newcomer();
  const highQc = qcBy(others, b1.header);
  for (const key of others) machine.hear(key, { ...confirmationBy(key, NONCE).message, highQc });
  expect(machine.state.standing).toBe('newcomer');
  machine.hear(first, { kind: 'block-reply', block: b1, qc: genesisQc });
  expect(machine.state.standing).toBe('member');
});
