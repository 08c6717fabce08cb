import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import { config } from '#actors/replica/config.ts';
import { createCore } from '#actors/replica/core.ts';
import { carryOut } from '#actors/replica/effects.ts';
import { encodeRecord } from '#actors/replica/machine/record.ts';
import { RULES } from '#actors/replica/machine/rules.ts';
import { verifySyncReply } from '#actors/replica/machine/sync-reply.ts';
import type { Commands, Self } from '#actors/replica/messages.ts';
import { noteEffect } from '#actors/replica/notes.ts';
import { openReplicaStore } from '#actors/replica/store.ts';
import { type AnchorProof, decodeAnchor, encodeAnchor } from '#proto/consensus/anchor.ts';
import { encodeBlock } from '#proto/consensus/block.ts';
import { encodeCommitted, encodeCommittedList } from '#proto/consensus/committed.ts';
import { encodeHeader } from '#proto/consensus/header.ts';
import { decodeMessage, type Message } from '#proto/consensus/messages.ts';
import type { Actor } from '#runtime/actor.ts';
import { decodeValue, encodeValue } from '#runtime/flight/encode.ts';
import { functionAt, functionNames } from '#runtime/flight/functions.ts';
import { recorder } from '#runtime/recorder.ts';
import { opened } from '#test/kit/actors/replica-opened.ts';
import { safetyRecordOf } from '#test/kit/machine/disk-writers.ts';
import { simulatedCrypto as crypto } from '#test/kit/simulator/signatures.ts';
import {
  blockOn,
  committee,
  genesis,
  genesisCertificateBy,
  genesisHash,
  idOfKey,
  incarnationBy,
  ordered,
  qcBy,
  readyBy,
  trust,
  voteBy,
} from '#test/kit/simulator/signed.ts';
import { confirmationBy, NONCE } from '#test/kit/simulator/solo.ts';

const [a, b, c] = ordered as [
  (typeof ordered)[number],
  (typeof ordered)[number],
  (typeof ordered)[number],
];

const head = { hash: genesisHash, header: genesis };
const decodedAnchor = (bytes: Uint8Array): AnchorProof => {
  const anchor = decodeAnchor(bytes);
  if (!anchor.ok) throw new Error(anchor.error);
  return anchor.value;
};

/** Creates the actor's core. Its new effects are summarised as the names of asks and io commands, and the fact `genesis`. */
const replica = () => {
  const core = createCore(crypto);
  const settings = { name: 'v1', key: 'v1.pem', listen: '/ip4/127.0.0.1/tcp/1', peers: {} };
  const state = core.init(config.parse(settings));
  const fx = recorder<Self, Commands>();
  const tell = (message: Self): string[] => {
    core.step(state, message, fx, 1000);
    return fx.take().flatMap((one) => {
      const { kind, value } = (one.event ?? one.message ?? {}) as { kind?: string; value?: string };
      if (one.effect === 'ask') return [`ask ${one.to} ${kind}`];
      if (one.effect === 'signal' && kind === 'fact' && value !== '') return [`${value}`];
      if (one.effect !== 'io') return [];
      if (one.command !== 'send') return [`io ${one.command}`];
      const frame = decodeMessage((one.argument as Commands['send']).frame);
      if (frame.ok && frame.value.kind === 'sync-reply') {
        const verified = verifySyncReply(frame.value, head, trust, RULES);
        return [
          `send sync-reply of ${verified.ok ? verified.value.blocks.length : verified.error} block`,
        ];
      }
      return [`send ${frame.ok ? frame.value.kind : frame.error}`];
    });
  };
  return { core, state, tell };
};

const attestation = (key: typeof b, claim: Parameters<typeof readyBy>[1] = {}): Self => ({
  kind: 'heard',
  from: idOfKey(key),
  message: { kind: 'genesis-ready', ready: readyBy(key, claim) },
});

test('nothing is asked of the executor, and no machine exists, before the committee has agreed on its genesis', () => {
  const { state, tell } = replica();
  expect(tell(opened(null))).toEqual(['waiting: 1 of 3 have attested']);
  expect(tell({ kind: 'peer', id: idOfKey(b), connected: true })).toEqual(['send genesis-ready']);
  expect(tell({ kind: 'pending', count: 3, latestMs: 0 })).toEqual([]);
  expect(tell(attestation(b))).toEqual(['waiting: 2 of 3 have attested']);
  const enough = tell(attestation(c));
  expect(enough).toEqual(['io keepCertificate', 'waiting: 3 of 3 have attested']);
  expect(state.machine).toBeUndefined();
  expect(tell({ kind: 'certificateKept' })).toEqual([
    'send genesis-certificate',
    'agreed',
    'ask executor head',
  ]);
  expect(state.machine).toBeUndefined();
});

test('after a restart the kept certificate leads straight to the executor', () => {
  const { tell } = replica();
  expect(tell(opened(genesisCertificateBy([a, b, c])))).toEqual(['agreed', 'ask executor head']);
});

test('a replica has joined once it agreed on the genesis and was connected to a quorum, and stays so when that is lost', () => {
  const { state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  const turn = (key: typeof b, connected: boolean): boolean => {
    tell({ kind: 'peer', id: idOfKey(key), connected });
    if (connected) tell(attestation(key));
    return state.joined;
  };
  expect(turn(b, true)).toBe(false);
  expect(turn(b, false)).toBe(false);
  expect(turn(c, true)).toBe(false);
  expect(turn(b, true)).toBe(true);
  expect(turn(b, false)).toBe(true);
  expect(turn(c, false)).toBe(true);
  const first = replica();
  first.tell(opened(null));
  for (const key of [b, c]) first.tell({ kind: 'peer', id: idOfKey(key), connected: true });
  expect(first.state.joined).toBe(false);
});

test('a replica has not joined peers that have moved on to another genesis', () => {
  const { state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  for (const key of [b, c]) tell({ kind: 'peer', id: idOfKey(key), connected: true });
  for (const key of [b, c]) tell(attestation(key, { configHash: 'ee'.repeat(32) }));
  expect(state.joined).toBe(false);
  for (const key of [b, c]) tell(attestation(key));
  expect(state.joined).toBe(true);
});

test('the certificate outlives its process, and the first one stays', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-certificate-'));
  const file = path.join(folder, 'safety.sqlite');
  try {
    const first = openReplicaStore(file, crypto);
    expect(first.certificate()).toBeNull();
    first.keepCertificate(genesisCertificateBy([a, b, c]));
    first.keepCertificate(genesisCertificateBy([b, c]));
    first.close();
    const again = openReplicaStore(file, crypto);
    expect(again.certificate()).toEqual(genesisCertificateBy([a, b, c]));
    again.close();
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('a data folder keeps its nonce and the first incarnation of each validator; one of an earlier release gets them', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-incarnations-'));
  const at = (name: string): string => path.join(folder, name);
  try {
    const released = new DatabaseSync(at('released.sqlite'));
    released.exec(`CREATE TABLE safety (id INTEGER PRIMARY KEY CHECK (id = 1), record BLOB NOT NULL);
      CREATE TABLE blocks (hash TEXT PRIMARY KEY, height INTEGER NOT NULL, body BLOB NOT NULL);
      CREATE INDEX blocks_by_height ON blocks (height);
      CREATE TABLE genesis (id INTEGER PRIMARY KEY CHECK (id = 1), certificate BLOB NOT NULL);
      PRAGMA user_version = 2`);
    released
      .prepare('INSERT INTO safety VALUES (1, ?)')
      .run(encodeRecord(safetyRecordOf(7), crypto));
    released.close();
    const nonces = ['released.sqlite', 'new.sqlite'].map((name) => {
      const first = openReplicaStore(at(name), crypto);
      const { nonce, durable } = first.load();
      first.write(durable ?? safetyRecordOf(1), [], [incarnationBy(b, nonce)]);
      first.write(
        safetyRecordOf(8),
        [],
        [incarnationBy(b, 'ee'.repeat(32)), incarnationBy(c, nonce)],
      );
      first.close();
      const again = openReplicaStore(at(name), crypto);
      expect(again.load()).toMatchObject({
        nonce,
        incarnations: expect.arrayContaining([incarnationBy(b, nonce), incarnationBy(c, nonce)]),
      });
      again.close();
      return nonce;
    });
    expect(new Set(nonces).size).toBe(2);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('a block is sent with the headers up to its anchor, although the blocks there do not fit beside it', () => {
  const { tell } = replica();
  const large = blockOn(genesis, [{ kind: 'anomaly', bytes: new Uint8Array(1 << 20) }]);
  // View 2 has failed between them, so that both were committed by the second.
  const second = blockOn(large.header, large.txs, { view: 3 });
  const third = blockOn(second.header, []);
  const by = [a, b, c];
  const proof = encodeAnchor({
    ...{ anchor: second.header, anchorQc: qcBy(by, second.header) },
    ...{ next: third.header, nextQc: qcBy(by, third.header) },
  });
  const { stateRoot } = large.header;
  const committed = { proof, receipts: [], policies: [], stateRoot };
  const blocks = encodeCommittedList([
    encodeCommitted({ block: encodeBlock(large), ...committed }),
  ]);
  const asked = { to: idOfKey(b), fromHeight: 1, blocksMax: 48 };
  const read = { ok: true, value: { blocks, head: 2 } } as const;
  expect(tell({ kind: 'served', ...asked, result: read })).toEqual(['ask executor headers']);
  const selection = { blocks: [large], proof: decodedAnchor(proof), linkCount: 1 };
  const linked = (headers: Uint8Array[]): Self => ({
    ...{ kind: 'linked', to: idOfKey(b), fromHeight: 1, selection },
    result: { ok: true, value: { headers } },
  });
  expect(tell(linked([]))).toEqual([]);
  // The disk has altered the stored header.
  expect(tell(linked([encodeHeader(second.header).subarray(1)]))).toEqual([]);
  expect(tell(linked([encodeHeader(second.header)]))).toEqual(['send sync-reply of 1 block']);
});

test('the state of a crash report goes on as the one that crashed: the rules are found again, the key is not', () => {
  const { core, state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  const first = { hash: new Uint8Array(32), height: 0, stateRoot: new Uint8Array(32) };
  tell({ kind: 'headKnown', result: { ok: true, value: first } } as Self);
  for (const key of ordered.slice(1)) {
    const { from, message } = confirmationBy(key, NONCE);
    tell({ kind: 'heard', from, message });
  }
  expect(state.machine?.standing).toBe('member');
  const actor = { core } as unknown as Actor;
  const settings = config.parse({
    name: 'v1',
    key: 'k',
    listen: '/ip4/127.0.0.1/tcp/1',
    peers: {},
  });
  const text = JSON.stringify(encodeValue(state, functionNames(actor, settings)));
  const fresh = core.init(settings);
  const supply = (place: string) =>
    functionAt(actor, fresh, place) ??
    (() => {
      throw new Error(`no ${place}`);
    });
  const again = decodeValue(JSON.parse(text), supply) as typeof state;
  const said = (one: typeof state, message: Self) => {
    const fx = recorder<Self, Commands>();
    core.step(one, message, fx, 2000);
    return fx.take();
  };
  // Handling this message needs the consensus rules, which decide whether the replica leads.
  const pending = { kind: 'pending', count: 5, latestMs: 0 } as const;
  const before = said(state, pending);
  expect(before).not.toEqual([]);
  expect(said(again, pending)).toEqual(before);
  const timeout = { kind: 'timer', id: 'view', view: 1 } as const;
  expect(() => said(again, timeout)).toThrow(/^no .*sign$/);
});

test('a peer has one request for blocks served at a time, whatever becomes of it', () => {
  const { state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  const empty = {
    hash: new Uint8Array(32),
    stateRoot: new Uint8Array(32),
    proof: new Uint8Array(),
  };
  tell({ kind: 'headKnown', result: { ok: true, value: { ...empty, height: 0 } } });
  state.machine!.committedHeight = 1;
  const asked = { fromHeight: 1, blocksMax: 256 };
  const request = (key: typeof b): string[] =>
    tell({ kind: 'heard', from: idOfKey(key), message: { kind: 'sync-request', ...asked } });
  expect([b, b, c].map(request)).toEqual([['ask executor read'], [], ['ask executor read']]);
  tell({ kind: 'served', to: idOfKey(b), ...asked, result: { ok: false, error: 'timeout' } });
  expect(request(b)).toEqual(['ask executor read']);
});

test('a validator whose clock is behind the chain says so once, and again when it has caught up', () => {
  const { core, state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  const none = new Uint8Array();
  const value = { height: 0, hash: none, stateRoot: none, proof: none };
  tell({ kind: 'headKnown', result: { ok: true, value } });
  const factsAt = (atMs: number) => {
    const fx = recorder<Self, Commands>();
    core.step(state, { kind: 'timer', id: 'heartbeat', view: 1 }, fx, atMs);
    const events = fx.take().map(({ event }) => event as { name?: string; value?: string });
    return events.filter((event) => event?.name === 'clock').map((event) => event.value);
  };
  expect(factsAt(genesis.timeMs - 5000)).toEqual([]);
  expect(factsAt(genesis.timeMs - 120_000)).toEqual([expect.stringContaining('120 s behind')]);
  expect(factsAt(genesis.timeMs - 119_500)).toEqual([]);
  expect(factsAt(genesis.timeMs)).toEqual(['']);
});

test('what a validator with another genesis says counts for nothing, until it has the right one', () => {
  const { state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  const none = new Uint8Array();
  const value = { height: 0, hash: none, stateRoot: none, proof: none };
  tell({ kind: 'headKnown', result: { ok: true, value } });
  const hear = (message: Message) => tell({ kind: 'heard', from: idOfKey(b), message });
  // It still runs an earlier chain of the same name, so the signatures of that chain verify.
  const earlier = blockOn({ ...genesis, parentHash: 'ee'.repeat(32) }, []).header;
  hear({ kind: 'genesis-ready', ready: readyBy(b, { configHash: 'ee'.repeat(32) }) });
  hear({ kind: 'incarnations', known: [], highQc: qcBy([a, b, c], earlier) });
  expect([state.machine?.standing, state.machine?.highQc.view]).toEqual(['newcomer', 0]);
  hear({ kind: 'genesis-ready', ready: readyBy(b) });
  hear(confirmationBy(b, NONCE).message);
  expect(state.machine?.witnesses).toEqual(new Set([idOfKey(b)]));
});

test('the height is a metric before any block is committed, so that an alert sees a committee that starts without a quorum', () => {
  const heightsAfter = (...messages: Self[]): unknown[] => {
    const { core, state } = replica();
    const fx = recorder<Self, Commands>(true);
    for (const message of messages) core.step(state, message, fx, 1000);
    const gauges = fx.take().filter(({ name }) => name === 'consensus_height');
    return gauges.map(({ value }) => value);
  };
  expect(heightsAfter(opened(null))).toEqual([0]);
  const block = blockOn(genesis, []);
  const { header } = block;
  const child = blockOn(header, []).header;
  const proof = encodeAnchor({
    ...{ anchor: header, anchorQc: qcBy([a, b, c], header) },
    ...{ next: child, nextQc: qcBy([a, b, c], child) },
  });
  const stored = { block: encodeBlock(block), proof, stateRoot: header.stateRoot };
  const blocks = encodeCommittedList([encodeCommitted({ ...stored, receipts: [], policies: [] })]);
  const read = { kind: 'headRead', result: { ok: true, value: { blocks, head: 1 } } } as const;
  expect(heightsAfter(opened(genesisCertificateBy([a, b, c])), read)).toEqual([1]);
});

test('ingest is told when the others have gone on without this validator, but not when it lacks only the newest block', () => {
  const { core, state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  const none = new Uint8Array();
  const value = { height: 0, hash: none, stateRoot: none, proof: none };
  tell({ kind: 'headKnown', result: { ok: true, value } });
  const isToldAt = (view: number): boolean => {
    const highQc = qcBy([a, b, c], blockOn(genesis, [], { view }).header);
    const message = { kind: 'incarnations', known: [], highQc } as const;
    tell({ kind: 'heard', from: idOfKey(b), message });
    const fx = recorder<Self, Commands>();
    core.step(state, { kind: 'timer', id: 'heartbeat', view: 1 }, fx, genesis.timeMs);
    return fx
      .take()
      .some((one) => (one.message as Self | undefined)?.kind === ('catchingUp' as string));
  };
  expect([2, 1000].map(isToldAt)).toEqual([false, true]);
});

test('what is logged of a peer has its name beside its id', () => {
  const { state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  const { id: peer, name } = committee.validators[1]!;
  const fx = recorder<Self, Commands>(true);
  noteEffect(state, { name: 'rejected', from: peer, reason: 'bad-signature' }, fx, 0);
  const voteAt = (timeMs: number) => voteBy(b, blockOn(genesis, [], { timeMs }).header);
  const evidence = { kind: 'double-vote', first: voteAt(1), second: voteAt(2) } as const;
  carryOut(state, { kind: 'evidence', offender: peer, evidence }, fx, 0);
  const logged = fx.take().filter(({ effect }) => effect === 'log');
  expect(logged).toMatchObject([
    { fields: { peer, validator: name } },
    { fields: { offender: peer, validator: name } },
  ]);
});

test('a request for a block that is not stored gets the committed blocks that its sender is known to lack', () => {
  const { state, tell } = replica();
  tell(opened(genesisCertificateBy([a, b, c])));
  const none = new Uint8Array();
  const value = { height: 0, hash: none, stateRoot: none, proof: none };
  tell({ kind: 'headKnown', result: { ok: true, value } });
  state.machine!.committedHeight = 5;
  const answerTo = (committedHeight: number, suspected: boolean): string[] => {
    Object.assign(state.machine!.peers.get(idOfKey(b))!, { committedHeight, suspected });
    return tell({ kind: 'notStored', to: idOfKey(b) });
  };
  expect(answerTo(5, false)).toEqual([]);
  expect(answerTo(2, true)).toEqual([]);
  expect(answerTo(2, false)).toEqual(['ask executor read']);
  expect(answerTo(2, false), 'one at a time').toEqual([]);
});
