/** Ingest reads an unfinished record again after each restart, so one that it cannot handle would stop every validator. */
import { expect, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { TEXT_BYTES_MAX } from '#native/lanes/codecs.ts';
import { utf8 } from '#proto/bytes.ts';
import { canonicalJsonBytes } from '#proto/json.ts';
import { signAnomaly, signPolicyEvent } from '#proto/wire/ai-message.ts';
import { encodeAnomaly } from '#proto/wire/anomaly.ts';
import { encodePolicyEvent } from '#proto/wire/policy-event.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { ingestHost, letters } from '#test/kit/chain/ingest-host.ts';
import { anomalyOf, anomalyTx, policyOf, ruleOf } from '#test/kit/chain/messages.ts';
import { appendTo, recordsIn } from '#test/kit/chain/test-bus.ts';

test('content with a number that overflows becomes a dead letter, and the next message is admitted', () => {
  const host = ingestHost();
  const payload = utf8('{"type":1e999}');
  const event = signAnomaly({ ...anomalyOf({}, { counter: 2 }), payload }, keys.detector, crypto);
  host.append(TOPICS.anomalies, encodeAnomaly(event));
  host.message(anomalyTx());
  expect(letters(host)).toEqual(['envelope-mismatch@0']);
  expect(host.take()).toEqual([anomalyTx()]);
});

test('a dead letter fits into a message to the bus, however long the key of its record or the name of a wrong field is', () => {
  const host = ingestHost();
  const long = 'x'.repeat(TEXT_BYTES_MAX + 1);
  const params = canonicalJsonBytes({ ...ruleOf(), [long]: 1 });
  const value = encodePolicyEvent(
    signPolicyEvent({ ...policyOf(), params }, keys.operator, crypto),
  );
  appendTo(host.bus, TOPICS.policy, { key: long, value, headers: {}, timestampMs: 0 });
  host.redeliver(TOPICS.policy, 0);
  expect(letters(host)).toEqual(['bad-payload@0']);
  const { key, headers } = recordsIn(host.bus, TOPICS.dlq)[0]!;
  expect.soft(key.length).toBeLessThan(TEXT_BYTES_MAX);
  expect(JSON.stringify(headers).length).toBeLessThan(TEXT_BYTES_MAX);
});

test('a message that no block can hold becomes a dead letter, instead of keeping the validators busy', () => {
  const tx = anomalyTx();
  const outcomeWith = (blockBytesMax: number) => {
    const host = ingestHost({}, testGenesis({ blockBytesMax }));
    host.message(tx);
    const reported = host.seen.filter((one) => one.effect === 'report');
    return [letters(host), host.take(), reported.map((one) => one.rejectionReason)];
  };
  expect(outcomeWith(tx.bytes.length)).toEqual([[], [tx], ['']]);
  expect(outcomeWith(tx.bytes.length - 1)).toEqual([['too-large@0'], [], ['too-large']]);
});
