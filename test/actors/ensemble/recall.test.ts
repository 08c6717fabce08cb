/** A flow is voted on with the recent scores of its target's windows, but only those of its own source count towards a drop. */
import { expect, test } from 'vitest';
import { keysOf, newRecall, recalled, remember } from '#actors/ensemble/recall.ts';
import { recordsOf, WINDOW } from '#proto/flow-batch.ts';
import { BEGAN_S, batchOf } from '#test/actors/math/contacts.ts';
import { A, B, host, NONE, payloadOf, told, windowOf } from './core-host.ts';

const OTHER = '198.51.100.9';
type Ruled = readonly [source: string, atS: number, score: number];

/** Whether A may be dropped when `ml` flags five of its flows after these windows, which are too weak to be reported alone. */
const isDroppedAfter = (windows: readonly Ruled[]): boolean => {
  const h = host({ loneThreshold: 1 });
  let seq = 0;
  for (const [source, atS, score] of windows) {
    const window = windowOf(source);
    for (const name of ['firstMs', 'lastMs'] as const)
      WINDOW.set[name](recordsOf(window), 0, (BEGAN_S + atS) * 1000);
    seq += 1;
    h.batch(seq, window);
    for (const engine of ['math', 'ml'] as const) h.abstains(engine, seq);
    h.says('rules', seq, score, 'dos');
  }
  const [report] = [1, 2, 3, 4, 5].flatMap((k) => {
    const flows = batchOf([{ atS: windows.at(-1)![1] + k, from: A, to: B, down: 0 }]);
    const rest = { windows: 0, aggregates: NONE, capture: '', end: false };
    h.step({ kind: 'batch', epoch: 1, seq: seq + k, ...flows, ...rest });
    for (const engine of ['math', 'rules'] as const) h.abstains(engine, seq + k);
    return told(h.says('ml', seq + k, 0.99, 'ddos'), 'signer');
  });
  return !payloadOf(report!).spoofable;
};

test('the score that the rules give a flooder does not get a busy client of its target dropped', () => {
  const flood: Ruled = [OTHER, 0, 0.99];
  expect(isDroppedAfter([flood, [A, 1, 0.95]])).toBe(true);
  expect(isDroppedAfter([flood, [A, 1, 0.55]])).toBe(false);
});

test('a flood by others does not keep an old score of a client alive', () => {
  const flood = [100, 200, 300].map((atS): Ruled => [OTHER, atS, 0.99]);
  expect(isDroppedAfter([[A, 0, 0.95], flood[0]!])).toBe(true);
  expect(isDroppedAfter([[A, 0, 0.95], ...flood])).toBe(false);
  expect(isDroppedAfter([[A, 0, 0.95], ...flood, [A, 301, 0.55]])).toBe(false);
});

test('a score counts for two minutes of traffic, before and after it', () => {
  const recall = newRecall(10);
  const keys = keysOf(recall, 'flood', B);
  const opinion = { engine: 'rules', score: 0.9, confidence: 1, reasons: [] } as const;
  remember(recall, keys, opinion, {} as never, A, 1_000_000);
  const scores = [-121, -120, 120, 121].map(
    (afterS) => recalled(recall, 'rules', keys, 1_000_000 + afterS * 1000, 1)?.score,
  );
  expect(scores).toEqual([undefined, 0.9, 0.9, undefined]);
});
