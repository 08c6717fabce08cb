/** The ensemble and the signer together, while the bus is away. */
import { expect, test } from 'vitest';
import type { Self as ToEnsemble } from '#actors/ensemble/core.ts';
import type { Self as ToSigner } from '#actors/signer/messages.ts';
import type { Recorded } from '#runtime/recorder.ts';
import { alarm, host, told } from '../ensemble/core-host.ts';
import { storeFile, world } from './world.ts';

/** More than the detections after which a recording waits for the signer. */
const SCANS = 34;
const EVERY_MS = 1000;

/** Reports one scan a second without a bus, and then brings the bus back. */
const outage = (source: Parameters<typeof host>[1]) => {
  let isAway = true;
  const ensemble = host({}, source);
  const signer = world({ file: storeFile(), mood: () => (isAway ? 'timeout' : 'ok') });
  let processed = 0;
  const carry = (effects: readonly Recorded[]): void => {
    for (const message of told(effects, 'signer')) signer.tell(message as ToSigner);
    for (const { seq } of told(effects, 'telemetry')) processed = Number(seq);
  };
  const pass = (ms: number): void => {
    signer.run(signer.atMs + ms);
    for (const one of told(signer.told.splice(0), 'ensemble'))
      carry(ensemble.step(one as ToEnsemble));
  };
  for (let seq = 1; seq <= SCANS; seq += 1) {
    carry(alarm(ensemble, seq, `198.51.100.${seq}`));
    pass(EVERY_MS);
  }
  const during = { processed, stored: signer.store.waiting().length };
  isAway = false;
  for (let turn = 0; turn < 3; turn += 1) pass(SCANS * EVERY_MS);
  return { during, processed, published: signer.state.published };
};

test('a sensor goes on reading its interface, and its detections wait on disk', () => {
  const during = { processed: SCANS, stored: SCANS };
  expect(outage({ capture: 'live:eth0' })).toEqual({ during, processed: SCANS, published: SCANS });
});

test.for([{ isRecorded: true }, { capture: 'kafka:flows' }])(
  'a source that keeps what is unread waits for the bus, so that the outbox cannot overflow: %o',
  (source) => {
    const { during, processed } = outage(source);
    expect(during.processed).toBeLessThan(SCANS);
    expect(processed).toBe(SCANS);
  },
);
