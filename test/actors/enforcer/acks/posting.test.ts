/** Acknowledgements on their way to the bus, and what a stop waits for. */
import { expect, test } from 'vitest';
import { ackFailed, signAcks } from '#actors/enforcer/acks/acks.ts';
import { ackPublisher, postAcks, published } from '#actors/enforcer/acks/posting.ts';
import { config } from '#actors/enforcer/config.ts';
import type { Commands, Self, State } from '#actors/enforcer/state.ts';
import { crypto, keyPairFromSeed } from '#native/crypto.ts';
import { decodeAck } from '#proto/wire/ack.ts';
import { publishAgain } from '#runtime/bus/publisher.ts';
import { recorder } from '#runtime/recorder.ts';

const failure = { ok: false, error: 'timeout' } as const;
const answer = (outcome: 'ok' | 'unknown-topic') =>
  ({ ok: true, value: { outcome, partition: 0, offset: 0 } }) as const;

/** One acknowledgement has been posted. */
const posted = (draining = false) => {
  const outbox = ackPublisher(config.parse({}));
  const state = { outbox, draining } as State;
  const fx = recorder<Self, Commands>();
  postAcks(state, [{ id: 'ack-1', policyId: 'policy-1', bytes: new Uint8Array(1) }], fx);
  const about = { topic: outbox.topic, id: [...outbox.inFlight.keys()][0]! };
  const effects = (name: string) => fx.take().filter(({ effect }) => effect === name);
  const hear = (result: Extract<Self, { kind: 'published' }>['result']) =>
    published(state, { kind: 'published', ...about, result }, fx);
  return { outbox, fx, about, effects, hear };
};

test('an acknowledgement that the bus did not take is sent again, and leaves the disk when the bus has it', () => {
  const { outbox, fx, about, effects, hear } = posted();
  hear(failure);
  fx.take();
  publishAgain(outbox, { kind: 'publishAgain', ...about }, fx);
  expect(effects('ask')).toHaveLength(1);
  hear(answer('ok'));
  expect(effects('io')).toEqual([{ effect: 'io', command: 'acked', argument: { id: 'ack-1' } }]);
});

test('one that the bus refuses for good stays on the disk for the next start', () => {
  const { effects, hear } = posted();
  hear(answer('unknown-topic'));
  expect(effects('io')).toEqual([]);
});

test('a stop waits for acknowledgements that are on their way, and not for a bus that does not answer', () => {
  const { effects, hear } = posted(true);
  expect(effects('stop')).toEqual([]);
  hear(failure);
  expect(effects('stop')).toHaveLength(1);
});

test('readers accept an acknowledgement whose long reason and agent name are not ASCII', () => {
  const { instance } = config.parse({ instance: '東'.repeat(128) });
  const signer = { pair: keyPairFromSeed(new Uint8Array(32)), instance, crypto };
  const refusal = { policyId: 'p', code: 'bad-rule', reason: `a${'😀'.repeat(200)}`, ruleHash: '' };
  const [ack] = signAcks([ackFailed(refusal, signer, 0)], signer);
  expect(decodeAck(ack!.bytes)).toMatchObject({
    value: { reason: `a${'😀'.repeat(63)}`, controllerInstance: '東'.repeat(85) },
  });
});
