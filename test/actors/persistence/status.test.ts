/** What the projector shows of its database in `status` and in its gauge. */
import { expect, test } from 'vitest';
import { config } from '#actors/persistence/config.ts';
import { core } from '#actors/persistence/core.ts';
import type { Commands, Self } from '#actors/persistence/state.ts';
import { recorder } from '#runtime/recorder.ts';

const WAITS = 'waits for its database; the log says why';
const waiting = { projector: WAITS, limitations: WAITS, connected: 0 };
const working = (projector: string) => ({ projector, limitations: '', connected: 1 });

test('an outage is shown until it ends, whether a block or only the lease meets it', () => {
  const state = core.init(config.parse({}));
  const fx = recorder<Self, Commands>(true);
  const shown: Record<string, unknown> = {};
  const shownAfter = (message: Self) => {
    core.step(state, message, fx, 0);
    for (const one of fx.take()) {
      const { name, value } = (one.event ?? one) as { name?: string; value?: unknown };
      if (name !== undefined) shown[name] = value;
    }
    return shown;
  };
  const standing = { height: 0, hasAcks: true, holds: true };
  const leaseFails: Self = { kind: 'leaseKept', hasFailed: true };
  expect(shownAfter({ kind: 'unavailable', reason: 'refused' })).not.toHaveProperty('projector');
  for (const [message, expected] of [
    [{ kind: 'opened', validators: [], ...standing }, working('writes')],
    [leaseFails, waiting],
    [{ kind: 'leaseKept' }, working('writes')],
    [{ kind: 'unavailable', reason: 'gone' }, waiting],
    [{ kind: 'projected', height: 5, seconds: 0.01 }, working('writes')],
    [{ kind: 'fenced' }, working('compares')],
    [leaseFails, waiting],
    [{ kind: 'lease', ...standing, holds: false }, working('compares')],
  ] as const) {
    expect(shownAfter(message), message.kind).toMatchObject(expected);
  }
});
