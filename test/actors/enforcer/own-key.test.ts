/** An agent says so if nobody will accept its acknowledgements. */
import { expect, test } from 'vitest';
import { config } from '#actors/enforcer/config.ts';
import { type Commands, createCore, type Self } from '#actors/enforcer/core.ts';
import { NO_HOST } from '#actors/enforcer/guardrails/protected-addresses.ts';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import type { KeyPair } from '#proto/crypto.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import { recorder } from '#runtime/recorder.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { genesis } from './policies.ts';

const loggedWith = (pair: KeyPair) => {
  const core = createCore(crypto);
  const fx = recorder<Self, Commands>(true);
  const disk = { entries: [], acks: [], admitted: [], positions: [0], sinceMs: 0 };
  const chain = { genesis, committee: genesisCommittee(genesis, crypto) };
  const opened = { kind: 'opened', pair, host: NO_HOST, ...chain, ...disk } as const;
  core.step(core.init(config.parse({})), opened, fx, genesis.timeMs);
  return fx.take().filter(({ effect }) => effect === 'log');
};

test('a key that the genesis does not list for an enforcer is logged at the start', () => {
  expect(loggedWith(keys.enforcer)).toEqual([]);
  for (const pair of [{ ...keys.enforcer, publicKey: new Uint8Array(32) }, keys.detector]) {
    expect(loggedWith(pair)).toMatchObject([
      { level: 'error', fields: { publicKey: hex(pair.publicKey) } },
    ]);
  }
});
