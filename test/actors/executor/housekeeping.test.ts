import { expect, onTestFinished, test } from 'vitest';
import { duesOf, type Statements } from '#actors/executor/chain-store.ts';
import { SWEEP_MAX } from '#actors/executor/housekeeping.ts';
import { build, commit, execute, genesisParent, parentIn } from '#test/kit/chain/chain-driver.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { executorHost, freshFolder } from '#test/kit/chain/executor-host.ts';
import { policyTx } from '#test/kit/chain/messages.ts';

const HOUR_MS = 3_600_000;

test('when more policies expire than a block may remove, the earliest go, however much a validator has committed', async () => {
  const numbers = Array.from({ length: SWEEP_MAX.policies + 10 }, (_, n) => n);
  // The expiries of the two blocks alternate.
  const [even, odd] = [0, 1].map((rest) =>
    numbers
      .filter((n) => n % 2 === rest)
      .map((n) =>
        policyTx(
          {
            policy_id: `p-${n}`,
            target: { ips: [`203.0.113.${n + 1}`] },
            guardrails: { ttl_seconds: 600 + 10 * n },
          },
          { counter: n + 1 },
        ),
      ),
  );
  const ahead = await executorHost(freshFolder(), testGenesis());
  const behind = await executorHost(freshFolder(), testGenesis());
  onTestFinished(() => [ahead, behind].forEach((host) => void host.close()));
  const first = build(ahead, genesisParent(ahead), even!);
  const second = build(ahead, parentIn(first), odd!);
  const third = build(ahead, parentIn(second), []);
  commit(ahead, second, third);
  const late = build(ahead, parentIn(third), [], 0, HOUR_MS);
  for (const block of [first, second, third]) execute(behind, block);
  expect(commit(behind, first, second)).toMatchObject({ ok: true });
  expect(execute(behind, late)).toMatchObject({ ok: true });
  commit(ahead, late, build(ahead, parentIn(late), []));
  const left = numbers.filter(
    (n) => ahead.ask({ kind: 'state', key: `policies/p-${n}`, height: 0 })?.found,
  );
  expect(left).toEqual(numbers.slice(SWEEP_MAX.policies));
});

test('expiries that take several reads are each read once, although a limit falls within a block', () => {
  const rows = Array.from({ length: 120_000 }, (_, n) => ({
    key: `anomalies/${n}`,
    atMs: 1 + Math.floor(n / 300),
  }));
  const all = (fromMs: number, toMs: number, limit: number) =>
    rows.filter(({ atMs }) => atMs > fromMs && atMs <= toMs).slice(0, limit);
  const sql = { committed: { all } } as unknown as Statements;
  const first = duesOf(sql, HOUR_MS, 2 * HOUR_MS, HOUR_MS);
  const second = duesOf(sql, first.untilMs, 2 * HOUR_MS, HOUR_MS);
  expect([first.untilMs < 2 * HOUR_MS, second.untilMs]).toEqual([true, 2 * HOUR_MS]);
  const keys = [...first.dues, ...second.dues].map(({ key }) => key);
  expect([keys.length, new Set(keys).size]).toEqual([rows.length, rows.length]);
});
