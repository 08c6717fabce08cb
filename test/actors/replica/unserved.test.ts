/** What a validator says while it lacks a certified block. */
import { expect, test } from 'vitest';
import { config } from '#actors/replica/config.ts';
import { createCore } from '#actors/replica/core.ts';
import type { Commands, Self } from '#actors/replica/messages.ts';
import { recorder } from '#runtime/recorder.ts';
import { opened } from '#test/kit/actors/replica-opened.ts';
import { simulatedCrypto as crypto } from '#test/kit/simulator/signatures.ts';
import {
  blockOn,
  genesis,
  genesisCertificateBy,
  idOfKey,
  ordered,
  qcBy,
} from '#test/kit/simulator/signed.ts';

const voters = ordered.slice(1);
const from = idOfKey(voters[0]!);

/** A validator that has started without a chain. */
const validator = () => {
  const core = createCore(crypto);
  const settings = config.parse({ name: 'v1', key: 'k', listen: '/ip4/127.0.0.1', peers: {} });
  const state = core.init(settings);
  const fx = recorder<Self, Commands>(true);
  const tell = (message: Self): void => core.step(state, message, fx, genesis.timeMs);
  const ring = (id: 'heartbeat' | 'fetch') =>
    tell({ kind: 'timer', id, view: state.machine!.view });
  const saidIn = (ms: number) => {
    fx.take();
    for (let n = 0; n < ms / settings.heartbeatMs; n++) ring('heartbeat');
    const isOurs = (one: unknown): boolean => /serve[sd]/.test(JSON.stringify(one));
    return fx.take().filter((one) => ['log', 'signal'].includes(one.effect) && isOurs(one));
  };
  tell(opened(genesisCertificateBy(ordered.slice(0, 3))));
  const none = new Uint8Array();
  const value = { height: 0, hash: none, stateRoot: none, proof: none };
  tell({ kind: 'headKnown', result: { ok: true, value } });
  return { tell, ring, saidIn, atStart: fx.take(), genesisQc: state.machine!.genesisQc };
};

test('a block that no peer serves is reported once after 30 seconds, and so is its arrival', () => {
  const { tell, ring, saidIn, genesisQc: qc } = validator();
  expect(saidIn(60_000)).toEqual([]);

  const block = blockOn(genesis, []);
  const highQc = qcBy(voters, block.header);
  tell({ kind: 'heard', from, message: { kind: 'incarnations', known: [], highQc } });
  ring('fetch');
  expect(saidIn(29_000)).toEqual([]);
  expect(saidIn(60_000)).toMatchObject([
    { event: { name: 'unserved', value: expect.stringContaining('new chain') } },
    { level: 'error', fields: { height: 0 } },
  ]);

  tell({ kind: 'heard', from, message: { kind: 'block-reply', block, qc } });
  expect(saidIn(60_000)).toMatchObject([{ event: { value: '' } }, { level: 'info' }]);
});

test('a validator whose peers serve each block late reports nothing', () => {
  const { tell, ring, saidIn } = validator();
  const chain = [blockOn(genesis, [])];
  while (chain.length < 6) chain.unshift(blockOn(chain[0]!.header, []));
  const [highQc, ...parentQcs] = chain.map(({ header }) => qcBy(voters, header));
  tell({ kind: 'heard', from, message: { kind: 'incarnations', known: [], highQc: highQc! } });
  for (const [k, qc] of parentQcs.entries()) {
    ring('fetch');
    expect(saidIn(10_000)).toEqual([]);
    tell({ kind: 'heard', from, message: { kind: 'block-reply', block: chain[k]!, qc } });
  }
});

test.for(['unserved', 'clock', 'stalled'])(
  'a restart withdraws the fact %s, which outlives it',
  (name) => {
    const withdrawal = expect.objectContaining({ event: { kind: 'fact', name, value: '' } });
    expect(validator().atStart).toContainEqual(withdrawal);
  },
);
