/** What a validator says while its height stands still. */
import { expect, test } from 'vitest';
import { config } from '#actors/replica/config.ts';
import { createCore } from '#actors/replica/core.ts';
import type { Commands, Self } from '#actors/replica/messages.ts';
import { encodeBlock } from '#proto/consensus/block.ts';
import type { Qc } from '#proto/consensus/certificate.ts';
import { blockHash } from '#proto/consensus/header.ts';
import { type Heartbeat, heartbeatBytes } from '#proto/consensus/messages.ts';
import type { HashHex } from '#proto/consensus/shape.ts';
import { recorder } from '#runtime/recorder.ts';
import { opened } from '#test/kit/actors/replica-opened.ts';
import { simulatedCrypto as crypto } from '#test/kit/simulator/signatures.ts';
import {
  blockOn,
  committee,
  genesis,
  genesisCertificateBy,
  keyOf,
  ordered,
} from '#test/kit/simulator/signed.ts';

const peers = committee.validators.slice(1);
const OVER = [{ event: { name: 'stalled', value: '' } }, { level: 'info' }];
const stalled = (reason: string) => [
  { event: { name: 'stalled', value: expect.stringContaining(reason) } },
  { level: 'error' },
];

const heartbeatOf = (signer: HashHex, highQc: Qc, committedHeight: number): Heartbeat => {
  const claim = { epoch: 0, view: 1, highQc, tc: null, committedHeight, signer };
  const beat = { kind: 'heartbeat', ...claim } as const;
  return { ...beat, signature: keyOf(signer).sign(heartbeatBytes(committee.chainId, beat)) };
};

const validator = () => {
  const core = createCore(crypto);
  const settings = config.parse({ name: 'v1', key: 'k', listen: '/ip4/127.0.0.1', peers: {} });
  const state = core.init(settings);
  const fx = recorder<Self, Commands>(true);
  const tell = (message: Self): void => core.step(state, message, fx, genesis.timeMs);
  /** Lets time pass while the first `heard` peers respond as members, and the next `observers` without a vote. */
  const pass = (ms: number, heard: number, observers = 0, theirHeight = 0) => {
    fx.take();
    for (let n = 0; n < ms / settings.heartbeatMs; n++) {
      const { highQc, view } = state.machine!;
      for (const { id: from } of peers.slice(0, heard)) {
        tell({ kind: 'heard', from, message: heartbeatOf(from, highQc, theirHeight) });
      }
      for (const { id: from } of peers.slice(0, heard + observers)) {
        tell({ kind: 'heard', from, message: { kind: 'incarnations', known: [], highQc } });
      }
      tell({ kind: 'timer', id: 'heartbeat', view });
    }
    const all = fx.take();
    const trials = all.filter((one) => one.effect === 'ask' && 'build' in Object(one.resume));
    const ours = all.filter((one) => one.effect !== 'io' && /stalled/.test(JSON.stringify(one)));
    const said = ours.filter(({ effect }) => effect !== 'gauge');
    return { said, trials, gauge: ours.findLast(({ effect }) => effect === 'gauge') };
  };
  tell(opened(genesisCertificateBy(ordered.slice(0, 3))));
  const none = new Uint8Array();
  const value = { height: 0, hash: none, stateRoot: none, proof: none };
  tell({ kind: 'headKnown', result: { ok: true, value } });
  state.machine!.standing = 'member';
  pass(settings.heartbeatMs, peers.length);
  return { tell, pass, fx, machine: state.machine! };
};

test('an idle chain is not stalled, even if a validator is missing', () => {
  expect(validator().pass(90_000, 2)).toMatchObject({ said: [], gauge: { value: 0 } });
});

test('a lost quorum is reported once after a minute, before anything waits, and so is its return', () => {
  const { pass } = validator();
  const silent = peers.slice(1).map(({ name }) => name);
  expect(pass(59_000, 1).said).toEqual([]);
  expect(pass(30_000, 1).said).toMatchObject(stalled(`does not hear ${silent.sort().join(', ')}`));
  expect(pass(500, 2)).toMatchObject({ said: OVER, gauge: { value: 0 } });
});

test('observers respond, but do not count towards a quorum', () => {
  const [, observer, silent] = peers.map(({ name }) => name);
  expect(validator().pass(90_000, 1, 1).said).toMatchObject(
    stalled(`it does not hear ${silent} and gets no votes from ${observer}`),
  );
  const { pass, machine } = validator();
  machine.standing = 'observer';
  expect(pass(90_000, 3).said).toEqual([]);
  expect(pass(90_000, 2).said).toMatchObject(stalled(`from ${committee.validators[0]!.name}`));
});

test('messages that wait beside a quorum are a stall until the height rises', () => {
  const { tell, pass, machine } = validator();
  tell({ kind: 'pending', count: 1, latestMs: 0 });
  expect(pass(90_000, 3)).toMatchObject({ said: stalled('messages wait'), gauge: { value: 90 } });
  machine.committedHeight += 1;
  expect(pass(59_000, 3).said).toMatchObject(OVER);
});

test('messages that wait beside a quorum are tried in a block that is never proposed, so that the chain can refuse them', () => {
  const { tell, pass, fx, machine } = validator();
  machine.standing = 'observer';
  tell({ kind: 'pending', count: 1, latestMs: 0 });
  expect(pass(4500, 3).trials).toEqual([]);
  const build = { parentHash: machine.head.hash, height: 1, request: 0 };
  expect(pass(5000, 3).trials).toMatchObject([{ resume: { build } }]);
  const value = { ok: true, block: encodeBlock(blockOn(genesis, [])), reason: '' };
  tell({ kind: 'built', request: 0, result: { ok: true, value } });
  expect(fx.take()).toEqual([]);
});

test('a validator that may be behind tries nothing, because its chain could refuse what is valid', () => {
  const { tell, pass } = validator();
  pass(5000, 1);
  tell({ kind: 'pending', count: 1, latestMs: 0 });
  expect(pass(20_000, 1).trials).toEqual([]);
  expect(pass(20_000, 3, 0, 1).trials).toEqual([]);
});

test('nothing is tried beside a block that is under way, on whose messages the waiting ones may depend', () => {
  const { tell, pass, machine } = validator();
  machine.standing = 'observer';
  const block = blockOn(genesis, [{ kind: 'policy', bytes: Uint8Array.of(1) }]);
  const hash = blockHash(block.header, crypto);
  machine.nodes.set(hash, { hash, block, qc: machine.highQc, execution: 'ok' });
  tell({ kind: 'pending', count: 1, latestMs: 0 });
  expect(pass(20_000, 3).trials).toEqual([]);
});

test('waiting messages are tried as soon as a view has failed, before further failures lengthen the view timeout', () => {
  const { tell, pass, machine } = validator();
  machine.standing = 'observer';
  tell({ kind: 'pending', count: 1, latestMs: 0 });
  expect(pass(1000, 3).trials).toEqual([]);
  machine.viewChanges += 1;
  expect(pass(500, 3).trials).toHaveLength(1);
  expect(pass(2000, 3).trials).toEqual([]);
});

test('nothing is tried while a certified block is missing, because it may have messages', () => {
  const { tell, pass, machine } = validator();
  machine.standing = 'observer';
  machine.highQc = { ...machine.highQc, view: 1, blockHash: 'ab'.repeat(32) };
  tell({ kind: 'pending', count: 1, latestMs: 0 });
  expect(pass(20_000, 3).trials).toEqual([]);
});
