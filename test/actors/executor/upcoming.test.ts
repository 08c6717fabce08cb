import { expect, test } from 'vitest';
import { agenda, noteDues } from '#actors/executor/agenda.ts';
import type { Chain, Commands } from '#actors/executor/chain.ts';
import { SWEEP_MAX } from '#actors/executor/housekeeping.ts';
import type { Self } from '#actors/executor/messages.ts';
import { duesRead, hasToWait, readAhead } from '#actors/executor/upcoming.ts';
import { defaultParameters } from '#proto/genesis.ts';
import { recorder } from '#runtime/recorder.ts';

const HOUR_MS = 3_600_000;
const NOW_MS = 500_000 * HOUR_MS;
const YEAR_MS = 8760 * HOUR_MS;

/** Returns a chain without forks, in which `overdue` anomalies are due for deletion. */
const chainWith = (overdue: number): Chain => {
  const book = agenda(defaultParameters, NOW_MS);
  const dueMs = NOW_MS - HOUR_MS;
  noteDues(
    book,
    Array.from({ length: overdue }, (_, n) => ({ key: `anomalies/${n}`, dueMs })),
  );
  return { ledger: { book }, executed: new Map([['head', {}]]), early: [] } as unknown as Chain;
};

const ask = { kind: 'build' } as Parameters<typeof hasToWait>[1];

test('a block that is later than what is known waits for the disk, and those behind it keep their place', () => {
  const chain = chainWith(0);
  const fx = recorder<Self, Commands>(true);
  expect(hasToWait(chain, ask, NOW_MS, fx)).toBe(false);
  expect(hasToWait(chain, ask, NOW_MS + HOUR_MS, fx)).toBe(true);
  expect(hasToWait(chain, ask, NOW_MS, fx)).toBe(true);
  // Only one disk read runs at a time.
  expect(fx.take().filter(({ effect }) => effect === 'io')).toMatchObject([
    { command: 'dues', argument: { fromMs: NOW_MS } },
  ]);
  expect(duesRead(chain, { kind: 'dues', dues: [], toMs: NOW_MS + HOUR_MS })).toEqual([ask, ask]);
  expect(hasToWait(chain, ask, NOW_MS + HOUR_MS, fx)).toBe(false);
});

test('a leader that names a time in the far future makes nobody read more than blocks can sweep', () => {
  const fx = recorder<Self, Commands>(true);
  const enough = 2 * SWEEP_MAX.retention + defaultParameters.blockTxMax;
  expect(hasToWait(chainWith(enough), ask, NOW_MS + YEAR_MS, fx)).toBe(false);
  expect(hasToWait(chainWith(enough - 1), ask, NOW_MS + YEAR_MS, fx)).toBe(true);
});

test('after a long outage, overdue records stay on disk while plenty of them are in memory', () => {
  const readsWith = (overdue: number): number => {
    const chain = chainWith(overdue);
    Object.assign(chain.ledger, { head: { header: { timeMs: NOW_MS + YEAR_MS } } });
    const fx = recorder<Self, Commands>(true);
    readAhead(chain, fx);
    return fx.take().length;
  };
  expect([readsWith(5 * SWEEP_MAX.retention), readsWith(100 * SWEEP_MAX.retention)]).toEqual([
    1, 0,
  ]);
});

test('a block waits if its uncommitted ancestors may have swept or renewed what it would sweep', () => {
  const ancestors = 3;
  const lapsed = ancestors * (SWEEP_MAX.retention + defaultParameters.blockTxMax);
  const chain = chainWith(lapsed + SWEEP_MAX.retention - 1);
  for (let k = 0; k < ancestors; k++) chain.executed.set(`${k}`, {} as never);
  expect(hasToWait(chain, ask, NOW_MS + YEAR_MS, recorder<Self, Commands>(true))).toBe(true);
});
