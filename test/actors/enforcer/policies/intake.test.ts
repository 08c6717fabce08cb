/** The pipeline for batches of policy updates: what runs concurrently, in which order, and how batches affect each other. */
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Applied } from '#actors/enforcer/backends/backend.ts';
import { config } from '#actors/enforcer/config.ts';
import { type Commands, createCore, type Self } from '#actors/enforcer/core.ts';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import { updateVerifier } from '#actors/enforcer/proof/verification.ts';
import { crypto, writeKeyPair } from '#native/crypto.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { hostCidr, parseIp } from '#proto/ip.ts';
import { decodeAck } from '#proto/wire/ack.ts';
import { controlClaim } from '#proto/wire/control.ts';
import { encodeRecords, recordValues } from '#runtime/bus/record.ts';
import { type Recorded, recorder } from '#runtime/recorder.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Agent, agentIn } from '../../../integration/firewall/agent.ts';
import { committedBlock, committedPolicy, updateOf } from '../policies.ts';

const genesis = testGenesis({ policiesPerMinuteMax: 1000, activePoliciesMax: 1000 }, []);
const MANY = 64;
const policies = committedBlock(genesis, 3 * MANY, '198.51');
const updates = policies.map((policy) => updateOf(policy));
const ids = policies.map((policy) => policy.policyId);
const NOW_MS = policies[0]!.state.committedMs + 100;
const core = createCore(crypto);
const verify = updateVerifier(genesis, genesisCommittee(genesis, crypto), crypto);

const began = (host = NO_HOST, settings = {}) => {
  const state = core.init(config.parse(settings));
  const fx = recorder<Self, Commands>();
  const committee = genesisCommittee(genesis, crypto);
  const pair = keys.enforcer;
  const disk = { entries: [], acks: [], admitted: [], positions: [0], sinceMs: 0 };
  const opened = { genesis, committee, pair, host, ...disk };
  core.step(state, { kind: 'opened', ...opened }, fx, NOW_MS);
  fx.take();
  let offset = 0;
  const waiting: Recorded[] = [];
  const notices: string[] = [];
  const polls = (all: readonly Recorded[]): number =>
    all.filter(({ message }) => (message as { kind?: string } | undefined)?.kind === 'fetch')
      .length;
  const step = (message: Self): { readonly polls: number } => {
    core.step(state, message, fx, NOW_MS);
    const all = fx.take();
    for (const { event } of all.filter((one) => one.effect === 'signal')) {
      notices.push((event as { readonly text: string }).text);
    }
    waiting.push(...all.filter((one) => one.effect === 'io'));
    return { polls: polls(all) };
  };
  /** Takes the argument of the oldest pending command with this name, or returns undefined if there is none. */
  const next = <K extends keyof Commands>(command: K): Commands[K] | undefined => {
    const at = waiting.findIndex((one) => one.command === command);
    return at < 0 ? undefined : (waiting.splice(at, 1)[0]!.argument as Commands[K]);
  };
  return {
    state,
    next,
    notices,
    step,
    hear: (values: readonly Uint8Array[]) => {
      const records = values.map((value) => ({
        ...{ partition: 0, offset: offset++, timestampMs: NOW_MS, key: '', headers: {}, value },
      }));
      const bytes = encodeRecords(records);
      const fetched = { outcome: 'ok', records: bytes, positions: [offset] } as const;
      const heard = step({ kind: 'fetched', result: { ok: true, value: fetched } });
      // The fetched bytes are valid only during the step, as with the real bus.
      bytes.fill(0);
      return heard;
    },
    verify: () => {
      const { id, records } = next('verify')!;
      return step({ kind: 'verified', id, verifications: recordValues(records).map(verify) });
    },
    enforce: (spoiled: readonly string[] = []) => {
      const batch = next('enforce')!;
      const outcomes = [...batch.apply, ...batch.remove].map(
        ({ id }): Applied =>
          spoiled.includes(id)
            ? { id, ok: false, code: 'rejected', reason: 'no' }
            : { id, ok: true, reason: '' },
      );
      step({ kind: 'enforced', batch, outcomes });
      return batch;
    },
    save: () => {
      const { positions, acks } = next('save')!;
      step({ kind: 'saved', positions, acks });
      const said = acks.map(({ bytes }) => {
        const ack = decodeAck(bytes);
        if (!ack.ok) throw new Error(ack.error.detail);
        return `${ack.value.policyId} ${ack.value.result} ${ack.value.errorCode}`.trim();
      });
      return { said, offsets: positions.map((place) => place.offset) };
    },
  };
};
let agent: ReturnType<typeof began>;
beforeEach(() => {
  agent = began();
});

const first = updates.slice(0, MANY);
const second = updates.slice(MANY, 2 * MANY);
const third = updates.slice(2 * MANY);
const applied = (from: number, to: number) => ids.slice(from, to).map((id) => `${id} applied`);

/** Flips one bit of the signature, and leaves the rest of the message intact. */
const withBadSignature = (bytes: Uint8Array): Uint8Array => {
  const { signature } = controlClaim('policy-update', bytes)!;
  const forged = bytes.slice();
  forged[Buffer.from(bytes).indexOf(signature)]! ^= 1;
  return forged;
};

test('a few policies are judged in the step in which they are heard', () => {
  agent.hear(updates.slice(0, 3));
  expect(agent.next('verify')).toBeUndefined();
  expect(agent.next('enforce')?.apply.map(({ id }) => id)).toEqual(ids.slice(0, 3));
});

test('many are judged when they have been proven beside, and each is acknowledged in order', () => {
  agent.hear(first);
  expect(agent.next('enforce')).toBeUndefined();
  agent.verify();
  agent.enforce();
  const { said, offsets } = agent.save();
  expect(said).toEqual(applied(0, MANY));
  expect(offsets).toEqual([...first.keys()]);
});

test('many fill sixteen lines of the live view, and one says how many more there are', () => {
  agent.hear(first);
  agent.verify();
  agent.enforce([ids[0]!, ids[MANY - 1]!]);
  expect(agent.notices).toHaveLength(16);
  expect(agent.notices.at(-1)).toBe(`and ${MANY - 17} more policies`);
});

test('a message whose signature does not hold, or that is none, does not hold up the others of its batch', () => {
  const forged = withBadSignature(first[3]!);
  const values = [...first.slice(0, 3), forged, new Uint8Array([1, 2, 3]), ...first.slice(4)];
  agent.hear(values);
  agent.verify();
  expect(agent.enforce().refused.map(({ code }) => code)).toEqual(['bad-signature', 'malformed']);
  const { said, offsets } = agent.save();
  expect(said).toEqual([...applied(0, 3), ...applied(4, MANY), `${ids[3]} failed bad-signature`]);
  expect(offsets).toHaveLength(MANY + 1);
});

test('one batch is judged while the one before it is with the backend, a third waits', () => {
  for (const values of [first, second, third]) agent.hear(values);
  for (let k = 0; k < 3; k++) agent.verify();
  const one = agent.next('enforce')!;
  const two = agent.next('enforce')!;
  expect([one, two].map((batch) => batch.apply[0]?.id)).toEqual([ids[0], ids[MANY]]);
  expect(agent.next('enforce')).toBeUndefined();
});

test('whatever is proven first, batches are judged and acknowledged in the order in which they came', () => {
  agent.hear(first);
  agent.hear(second);
  const before = agent.next('verify')!;
  agent.verify();
  expect(agent.next('enforce')).toBeUndefined();
  const verifications = recordValues(before.records).map(verify);
  agent.step({ kind: 'verified', id: before.id, verifications });
  const said = [0, 1].flatMap(() => {
    agent.enforce();
    return agent.save().said;
  });
  expect(said).toEqual(applied(0, 2 * MANY));
});

test('a batch that speaks of a policy in hand waits for what comes of it, and says nothing of its own', () => {
  agent.hear(first);
  agent.verify();
  const again = [...second, updateOf(policies[0]!, {}, 'v2')];
  agent.hear(again);
  agent.verify();
  agent.enforce();
  expect(agent.next('enforce')).toBeUndefined();
  expect(agent.save().said).toEqual(applied(0, MANY));
  agent.enforce();
  expect(agent.save().said).toEqual(applied(MANY, 2 * MANY));
  expect(agent.state.unsavedPolicies).toEqual([]);
});

test('a removal heard while its policy is on its way to the backend is carried out after it', () => {
  const policy = committedPolicy('203.0.113.5', genesis);
  const { state, proof } = policy.removed;
  agent.hear([updateOf(policy)]);
  agent.hear([updateOf({ ...policy, state }, { action: 'remove', commitProof: proof })]);
  expect(agent.enforce().apply.map(({ id }) => id)).toEqual([policy.policyId]);
  expect(agent.next('enforce')).toBeUndefined();
  agent.save();
  expect(agent.enforce().remove.map(({ id }) => id)).toEqual([policy.policyId]);
});

test('a block whose address becomes protected while it is written stays removed', () => {
  const policy = committedPolicy('203.0.113.5', genesis);
  agent.hear([updateOf(policy)]);
  agent.hear([updateOf(policy, { commitProof: policy.later }, 'v2')]);
  const admins = [hostCidr(parseIp('203.0.113.5')!)];
  agent.step({ kind: 'surveyed', host: { ...NO_HOST, admins } });
  agent.enforce();
  agent.save();
  expect(agent.enforce().remove.map(({ id }) => id)).toEqual([policy.policyId]);
  agent.step({ kind: 'reconcile' });
  expect(agent.next('reconcile')).toEqual([]);
});

test('what the backend refuses of one batch is no matter of the next', () => {
  agent.hear(first);
  agent.verify();
  agent.hear(second);
  agent.verify();
  agent.enforce([ids[1]!]);
  agent.enforce();
  const { said } = agent.save();
  expect(said[1]).toBe(`${ids[1]} failed rejected`);
  expect(said.filter((one) => one.endsWith('applied'))).toHaveLength(MANY - 1);
  expect(agent.save().said).toEqual(applied(MANY, 2 * MANY));
});

test('two batches are heard beyond those in hand, and no more until one is durable', () => {
  const small = (k: number) => updates.slice(k, k + 1);
  // Two batches are in progress and two are queued, so the fourth triggers no further fetch.
  expect([0, 1, 2, 3].map((k) => agent.hear(small(k)).polls)).toEqual([1, 1, 1, 0]);
  agent.enforce();
  agent.save();
  expect(agent.state.fetchedBatches).toHaveLength(1);
});

test('peers that one batch cuts off count for the next ones, also where the backend has to try again', () => {
  const peers = policies.slice(0, 20).map(({ state }) => parseIp(state.targets[0]!)!);
  agent = began({ ...NO_HOST, peers }, { peersShareMax: 0.1 });
  const codeOf = (k: number, spoiled: readonly string[] = []): string => {
    agent.hear([updates[k]!]);
    agent.enforce(spoiled);
    return agent.save().said[0]!.replace(`${ids[k]} `, '');
  };
  expect(codeOf(0)).toBe('applied');
  expect(codeOf(1, [ids[1]!])).toBe('failed rejected');
  expect(codeOf(2)).toBe('failed too-many-peers');
  // The host now has other peers, none of which is blocked yet.
  const others = policies.slice(4, 24).map(({ state }) => parseIp(state.targets[0]!)!);
  agent.step({ kind: 'surveyed', host: { ...NO_HOST, peers: others } });
  expect([5, 6, 7].map((k) => codeOf(k))).toEqual(['applied', 'applied', 'failed too-many-peers']);
});

test('at a drain nothing more is judged: it is read again by whoever comes', () => {
  agent.hear(first);
  const fx = recorder<Self, Commands>();
  core.drain?.(agent.state, fx, NOW_MS);
  agent.verify();
  expect(agent.next('enforce')).toBeUndefined();
});

describe('an agent that dies', () => {
  let folder: ReturnType<typeof temporaryFolder>;
  const open: Agent[] = [];
  let nowMs = NOW_MS;
  const begin = async (name: string, diesBefore?: (one: Recorded) => boolean) => {
    const begun = await agentIn({
      ...{ dataDir: path.join(folder.path, name), genesis, netns: '', now: () => nowMs },
      ...{ keyFile: path.join(folder.path, 'agent.pem'), settings: { backend: 'noop' } },
      ...(diesBefore !== undefined && { diesBefore }),
    });
    open.push(begun);
    return begun;
  };
  beforeEach(() => {
    folder = temporaryFolder();
    writeKeyPair(path.join(folder.path, 'agent.pem'));
  });
  afterEach(async () => {
    for (const one of open.splice(0)) await one.close();
    folder.remove();
  });

  test.each(['save', 'publish', 'acked'])(
    'before the %s of a batch that is in force says the same of each policy, once it lives again',
    async (moment) => {
      const undisturbed = await begin('a');
      await undisturbed.receive(...first);
      let met = 0;
      const dying = await begin('b', ({ effect, command, message }) => {
        const kind = effect === 'ask' ? (message as { kind: string }).kind : command;
        // The agent dies at the first save, or halfway through the effects that occur once per policy.
        return kind === moment && ++met > (moment === 'save' ? 0 : MANY / 2);
      });
      await expect(dying.receive(...first)).rejects.toThrow('dead');
      nowMs += 5000;
      const again = await begin('b');
      await again.receive(...first);
      const all = new Set([...dying.ackIds, ...again.ackIds]);
      expect([...all].toSorted()).toEqual(undisturbed.ackIds.toSorted());
      expect(again.acks().every((one) => one === 'applied')).toBe(true);
    },
  );
});
