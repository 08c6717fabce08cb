import { expect, test } from 'vitest';
import { config } from '#actors/feedback/config.ts';
import { createCore } from '#actors/feedback/core.ts';
import type { Commands, Self } from '#actors/feedback/state.ts';
import { crypto } from '#native/crypto.ts';
import { err, ok } from '#proto/result.ts';
import { recorder } from '#runtime/recorder.ts';
import { genesis } from './signed-messages.ts';
import { NOTHING_STORED } from './stores.ts';

test('the projector has the rest of the wait to answer, so that no question expires while it starts', () => {
  const core = createCore(crypto);
  const state = core.init(config.parse({ projectionWaitMs: 60_000 }));
  const fx = recorder<Self, Commands>(true);
  core.step(state, { kind: 'opened', genesis, ...NOTHING_STORED }, fx, 0);
  core.step(state, { kind: 'drained', published: 0, node: NOTHING_STORED.node }, fx, 0);
  const deadlinesAt = (atMs: number) => {
    fx.take();
    core.step(state, { kind: 'ends', result: ok({ ends: [0], committed: [0] }) }, fx, atMs);
    const asks = fx.take().flatMap((one) => (one.effect === 'ask' ? one.deadlineMs : []));
    core.step(state, { kind: 'projector', result: err('target-restarted') }, fx, atMs);
    return asks;
  };
  expect([1000, 21_000, 60_900].map(deadlinesAt)).toEqual([[60_000], [40_000], [1000]]);
});
