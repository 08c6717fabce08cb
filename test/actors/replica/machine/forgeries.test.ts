/** Messages of a faulty member that are right in all but one part. Each is refused for that part, and moves nothing. */
import { expect, test } from 'vitest';
import { type Effect, LIMITS } from '#actors/replica/machine/events.ts';
import { type Qc, type Tc, timeoutBytes, voteBytes } from '#proto/consensus/certificate.ts';
import { type Heartbeat, heartbeatBytes, type Message } from '#proto/consensus/messages.ts';
import type { SimulatedKey } from '#test/kit/simulator/signatures.ts';
import {
  blockOn,
  CHAIN,
  claimBy,
  genesis,
  genesisQc,
  idOfKey,
  qcBy,
  signHeader,
  tcBy,
  voteBy,
} from '#test/kit/simulator/signed.ts';
import {
  hashOf,
  leaderKey,
  NOW_MS,
  ofKind,
  others,
  proposalOf,
  selfKey,
  solo,
  votesIn,
} from '#test/kit/simulator/solo.ts';

const timely = { timeMs: NOW_MS - 10 };
const b1 = blockOn(genesis, [], timely);
const b2 = blockOn(b1.header, [], { timeMs: NOW_MS - 5 });
const afterTc = blockOn(genesis, [], { ...timely, view: 2 });
const qc1 = qcBy(others, b1.header);
const tc1 = tcBy(others, 1, [0, 0, 0], genesisQc);
const [leader1, leader2, peer] = others;

const lackingOne = {
  qc: qcBy(others.slice(1), b1.header),
  tc: tcBy(others.slice(1), 1, [0, 0], genesisQc),
};

const beat = (change: Partial<Heartbeat>, key = peer): Message => {
  const unsigned = {
    ...({ kind: 'heartbeat', epoch: 0, view: 2, highQc: genesisQc, tc: null } as const),
    ...{ committedHeight: 0, signer: idOfKey(peer), ...change },
  };
  return { ...unsigned, signature: key.sign(heartbeatBytes(CHAIN, unsigned)) };
};

const timeout = (highQc: Qc, lastTc: Tc | null): Message => ({
  kind: 'timeout',
  timeout: { claim: claimBy(peer, 2, highQc.view), highQc, lastTc },
});

const signedBy = (key: SimulatedKey): Message => {
  const { signature } = signHeader(key, b2.header);
  return { kind: 'proposal', block: b2, qc: qc1, tc: null, signature };
};

const refusals = (effects: readonly Effect[]): string[] =>
  ofKind(effects, 'note').flatMap(({ note }) => (note.name === 'rejected' ? [note.reason] : []));

const second = proposalOf(b2, qc1, null);
const like = (change: object): Message =>
  proposalOf({ ...b2, header: { ...b2.header, ...change } }, qc1, null);

test.for<[string, SimulatedKey, Message, Message]>([
  ['foreign', leader2, second, like({ chainId: 'another' })],
  ['foreign', leader2, second, like({ epoch: 1 })],
  ['bad signature of a proposal', leader2, second, signedBy(peer)],
  ['foreign QC', leader2, second, like({ parentHash: hashOf(genesis) })],
  ['foreign QC', leader2, second, like({ parentView: 0 })],
  ['invalid QC', leader2, second, proposalOf(b2, lackingOne.qc, null)],
  [
    'invalid TC',
    leader2,
    proposalOf(afterTc, genesisQc, tc1),
    proposalOf(afterTc, genesisQc, lackingOne.tc),
  ],
  [
    'invalid TC',
    peer,
    { kind: 'new-view', tc: tc1 },
    { kind: 'new-view', tc: { ...tc1, epoch: 1 } },
  ],
  ['a timeout with invalid certificates', peer, timeout(qc1, null), timeout(lackingOne.qc, null)],
  [
    'a timeout with invalid certificates',
    peer,
    timeout(genesisQc, tc1),
    timeout(genesisQc, lackingOne.tc),
  ],
  ['invalid heartbeat', peer, beat({ highQc: qc1 }), beat({ highQc: qc1 }, leader1)],
  ['invalid heartbeat', peer, beat({ highQc: qc1 }), beat({ highQc: qc1, epoch: 1 })],
  ['invalid QC in a heartbeat', peer, beat({ highQc: qc1 }), beat({ highQc: lackingOne.qc })],
  ['invalid TC in a heartbeat', peer, beat({ tc: tc1 }), beat({ tc: lackingOne.tc })],
])(
  '%s (%#): the forgery leaves the view as it is, and the genuine message ends it',
  ([reason, from, genuine, forged]) => {
    const machine = solo();
    const effects = machine.serve(machine.hear(from, forged));
    expect(refusals(effects)).toEqual([reason]);
    expect([machine.state.view, machine.state.highQc, votesIn(effects)]).toEqual([
      1,
      genesisQc,
      [],
    ]);
    expect(refusals(machine.serve(machine.hear(from, genuine)))).toEqual([]);
    expect(machine.state.view).toBe(2);
  },
);

test('a timeout of another epoch does not count, although its sender has signed it', () => {
  const machine = solo();
  const unsigned = { epoch: 1, view: 1, highQcView: 0 };
  const claim = {
    ...unsigned,
    signer: idOfKey(peer),
    signature: peer.sign(timeoutBytes(CHAIN, unsigned)),
  };
  const timeout = { claim, highQc: genesisQc, lastTc: null };
  expect(refusals(machine.hear(peer, { kind: 'timeout', timeout }))).toEqual(['invalid timeout']);
});

test('a vote of another epoch does not count, although its sender has signed it', () => {
  const machine = solo();
  const unsigned = { epoch: 1, view: 1, blockHash: hashOf(b1.header) };
  const vote = {
    ...unsigned,
    signer: idOfKey(peer),
    signature: peer.sign(voteBytes(CHAIN, unsigned)),
  };
  expect(refusals(machine.hear(peer, { kind: 'vote', vote }))).toEqual(['bad signature of a vote']);
});

test('votes and timeouts in the name of others make no certificate', () => {
  const machine = solo();
  const { signature } = voteBy(selfKey, b1.header);
  const effects = others.flatMap((key) => {
    const [vote, claim] = [voteBy(key, b1.header), claimBy(key, 1, 0)];
    const timeout = { claim, highQc: genesisQc, lastTc: null };
    const another = key === peer ? leader1 : peer;
    return [
      ...machine.hear(key, { kind: 'vote', vote: { ...vote, signature } }),
      ...machine.hear(key, {
        kind: 'timeout',
        timeout: { ...timeout, claim: { ...claim, signature } },
      }),
      ...machine.hear(another, { kind: 'timeout', timeout }),
    ];
  });
  const each = ['bad signature of a vote', 'invalid timeout', 'a timeout of another'];
  expect([refusals(effects), machine.state.view]).toEqual([[...each, ...each, ...each], 1]);
});

test('a proposal with other transactions than its header names gets no vote, and does not displace the genuine one', () => {
  const machine = solo();
  const txs = [{ kind: 'anomaly', bytes: Uint8Array.of(1) }] as const;
  const effects = machine.serve(machine.hear(leader1, proposalOf({ ...b1, txs }, genesisQc, null)));
  expect([refusals(effects), votesIn(effects)]).toEqual([
    ['a block that does not fit its place'],
    [],
  ]);
  expect(votesIn(machine.serve(machine.hear(leader1, proposalOf(b1, genesisQc, null))))).toEqual([
    1,
  ]);
});

test('a leader that proposes without end is convicted once, and two of its blocks are kept', () => {
  const machine = solo();
  const effects = Array.from({ length: 20 }, (_, k) =>
    blockOn(genesis, [], { timeMs: NOW_MS - k }),
  ).flatMap((block) => machine.hear(leader1, proposalOf(block, genesisQc, null)));
  expect([ofKind(effects, 'evidence').length, machine.state.nodes.size]).toEqual([1, 2]);
});

test('a replica that is no member signs no timeout, however many others do', () => {
  const machine = solo(null, [], false);
  const effects = [leader1, peer].flatMap((key) => {
    const timeout = { claim: claimBy(key, 1, 0), highQc: genesisQc, lastTc: null };
    return machine.serve(machine.hear(key, { kind: 'timeout', timeout }));
  });
  expect(ofKind(effects, 'broadcast')).toEqual([]);
});

test('a replica halts if a quorum has certified a block beside its chain', () => {
  const machine = solo();
  const beside = blockOn({ ...genesis, timeMs: 1 }, [], timely);
  machine.hear(peer, beat({ highQc: qcBy(others, beside.header) }));
  const effects = machine.hear(peer, { kind: 'block-reply', block: beside, qc: genesisQc });
  expect(ofKind(effects, 'halt')).toMatchObject([
    { reason: expect.stringContaining('forks the chain') },
  ]);
});

test('a replica halts if a quorum has certified a block that its own executor refuses', () => {
  const machine = solo();
  machine.hear(leaderKey(b1.header), proposalOf(b1, genesisQc, null));
  const { stateRoot } = b1.header;
  machine.feed({
    kind: 'executed',
    hash: hashOf(b1.header),
    outcome: 'invalid',
    stateRoot,
    reason: 'no',
  });
  expect(machine.state.halted).toBeNull();
  expect(ofKind(machine.hear(peer, beat({ highQc: qc1 })), 'halt')).toEqual([
    { kind: 'halt', reason: `a certified block is invalid here: ${hashOf(b1.header)}` },
  ]);
});

test('a peer that floods the replica with requests for blocks is served again only after a heartbeat', () => {
  const machine = solo();
  const request = { kind: 'block-request', hash: hashOf(b1.header) } as const;
  const served = (from: SimulatedKey, requests: number): number =>
    Array.from({ length: requests }).flatMap(() =>
      ofKind(machine.hear(from, request), 'serve-stored'),
    ).length;
  expect([served(peer, 1000), served(leader1, 1)]).toEqual([64, 1]);
  machine.feed({ kind: 'timer', id: 'heartbeat', view: 1 });
  expect(served(peer, 1)).toBe(1);
});

test('a request for committed blocks that the replica does not have is not served', () => {
  const machine = solo();
  const asked = [0, 1].flatMap((fromHeight) =>
    machine.hear(peer, { kind: 'sync-request', fromHeight, blocksMax: 1 }),
  );
  expect(ofKind(asked, 'serve-sync')).toEqual([]);
});

test('a peer is suspected once, and only after it has missed its heartbeats', () => {
  const machine = solo();
  machine.hear(peer, beat({}));
  const silentMs = LIMITS.heartbeatMs * LIMITS.heartbeatsMissedMax;
  const suspected = (afterMs: number): number =>
    ofKind(
      machine.feed({ kind: 'timer', id: 'heartbeat', view: 1 }, NOW_MS + afterMs),
      'note',
    ).filter(({ note }) => note.name === 'suspected' && note.peer === idOfKey(peer)).length;
  expect([silentMs, silentMs + 1, 2 * silentMs].map(suspected)).toEqual([0, 1, 0]);
});
