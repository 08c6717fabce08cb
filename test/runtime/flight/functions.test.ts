import { expect, test } from 'vitest';
import type { Actor } from '#runtime/actor.ts';
import { decodeValue, encodeValue } from '#runtime/flight/encode.ts';
import { functionAt, functionNames } from '#runtime/flight/functions.ts';
import { replayDump } from '#runtime/flight/replay.ts';
import type { Dump } from '#runtime/flight/report.ts';

const leader = () => 'v1';
const sha256 = () => new Uint8Array(32);
const core = {
  init: () => ({ crypto: { sha256 }, own: () => 1 }),
  constants: { rules: { leader } },
};
const actor = { core } as unknown as Actor;

/** Encodes a state and decodes it as another process would, which has only the modules in common with this one. */
const carried = (state: unknown): Record<string, never> => {
  const text = JSON.stringify(encodeValue(state, functionNames(actor, undefined)));
  const fresh: unknown = core.init();
  const supply = (place: string) => functionAt(actor, fresh, place) ?? `none at ${place}`;
  return decodeValue(JSON.parse(text), supply) as Record<string, never>;
};

test('functions that init gives are found wherever a state has put them since', () => {
  expect(carried({ later: { verify: sha256 } })).toEqual({ later: { verify: sha256 } });
});

test('those that a state gets later are found among the constants of the core', () => {
  const machine = { rules: { leader }, again: leader };
  expect(carried({ machine })).toEqual({ machine });
});

test('a closure that was made at run time is named by its place, and not found', () => {
  expect(carried({ machine: { sign: () => 'secret' } })).toEqual({
    machine: { sign: 'none at .machine.sign' },
  });
});

test('a closure that each fresh state has of its own is that of the fresh state', () => {
  const fresh = core.init();
  const own = functionAt(actor, fresh, '.own');
  expect(own).toBe(fresh.own);
  expect(functionAt(actor, fresh, '.crypto')).toBeUndefined();
  expect(functionAt(actor, fresh, '@rules.follower')).toBeUndefined();
});

/** An actor that signs, and then throws for an unrelated reason. */
const signer = (standIns: object) =>
  ({
    self: { name: 'signer', declaration: {} },
    core: {
      init: () => ({}),
      standIns,
      step: (state: { readonly pair: { readonly sign: (text: string) => string } }) => {
        throw new Error(`no room for ${state.pair.sign('this').length} characters`);
      },
    },
  }) as unknown as Actor;

const crash: Dump = {
  ...{ actor: 'signer', module: 'file:///signer.ts', config: null, incarnation: 1, phase: 'step' },
  ...{ message: encodeValue({ kind: 'go' }), atMs: 0, stateIs: 'before', why: '', messages: [] },
  error: { name: 'Error', message: 'no room for 64 characters', stack: '' },
  state: encodeValue({ pair: { sign: () => 'by a private key' } }),
};

test('for a private key, which is in no report, the core has a stand-in; a replay says that it was called', () => {
  const replayed = replayDump(crash, signer({ 'pair.sign': () => 'x'.repeat(64) }));
  expect(replayed).toMatchObject({ reproduced: true, stoodIn: ['pair.sign'] });
});

test('without a stand-in a replay ends at the function that no report holds, and names it', () => {
  const replayed = replayDump(crash, signer({ 'pair.verify': () => true }));
  const message = 'the function pair.sign is not part of a crash report';
  expect(replayed).toMatchObject({ reproduced: false, stoodIn: [], thrown: { message } });
});
