/** Ingest reads an unfinished record again after each restart, so one that it cannot handle would stop every validator. */
import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { utf8 } from '#proto/bytes.ts';
import { signAnomaly } from '#proto/wire/ai-message.ts';
import { encodeAnomaly } from '#proto/wire/anomaly.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { keys } from '#test/kit/chain/chain-genesis.ts';
import { ingestHost, letters } from '#test/kit/chain/ingest-host.ts';
import { anomalyOf, anomalyTx } from '#test/kit/chain/messages.ts';

test('content on which a check throws becomes a dead letter, and the next message is admitted', () => {
  const host = ingestHost();
  const payload = utf8('{"type":1e999}');
  const event = signAnomaly({ ...anomalyOf({}, { counter: 2 }), payload }, keys.detector, crypto);
  host.append(TOPICS.anomalies, encodeAnomaly(event));
  host.message(anomalyTx());
  expect(letters(host)).toEqual([expect.stringMatching(/^(bad-payload|envelope-mismatch)@0$/)]);
  expect(host.take()).toEqual([anomalyTx()]);
});
