/** What a validator logs about a producer whose clock is wrong. */
import { expect, test } from 'vitest';
import { hex } from '#proto/bytes.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { ingestHost } from '#test/kit/chain/ingest-host.ts';
import { anomalyTx } from '#test/kit/chain/messages.ts';

test.each([3_600, -3_600])(
  'a clock that is %d s ahead is logged, but not for each record',
  (aheadS) => {
    const host = ingestHost();
    const tsMs = host.driver.nowMs + aheadS * 1000;
    for (const counter of [1, 2]) host.message(anomalyTx({}, { counter, tsMs }));
    const fields = { key: hex(keys.detector.publicKey), aheadS };
    const text = expect.stringContaining('clock');
    expect(host.logged).toMatchObject([{ level: 'warn', text, fields }]);
  },
);

test('a record that Kafka appends only after an outage is not blamed on a clock alone', () => {
  const host = ingestHost();
  host.message(anomalyTx({}, { counter: 1, tsMs: host.driver.nowMs - 320_000 }));
  expect(host.logged).toMatchObject([{ text: expect.stringContaining('outage') }]);
});
