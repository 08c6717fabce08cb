/** The ensemble and the signer together, while the bus is away. */
import { expect, test } from 'vitest';
import type { Self as ToEnsemble } from '#actors/ensemble/core.ts';
import type { Self as ToSigner } from '#actors/signer/messages.ts';
import type { Recorded } from '#runtime/recorder.ts';
import { alarm, host, told } from '../ensemble/core-host.ts';
import { world } from './world.ts';

/** This exceeds the number of pending detections at which the reading of a recording pauses for the signer. */
const SCANS = 34;
const EVERY_MS = 1000;

/** A sensor whose bus is away. Like telemetry, it reads only while few of its batches are unconfirmed. */
const sensor = (source: Parameters<typeof host>[1], settings: object = {}) => {
  const ensemble = host({}, source);
  const signer = world({ file: ':memory:', settings, mood: () => (is.away ? 'timeout' : 'ok') });
  const is = { away: true, read: 0, processed: 0 };
  const carry = (effects: readonly Recorded[]): void => {
    for (const message of told(effects, 'signer')) signer.tell(message as ToSigner);
    for (const { seq } of told(effects, 'telemetry')) is.processed = Number(seq);
  };
  const pass = (ms: number): void => {
    signer.run(signer.atMs + ms);
    for (const one of told(signer.told.splice(0), 'ensemble'))
      carry(ensemble.step(one as ToEnsemble));
  };
  /** Offers one scan a second. */
  const scans = (count: number): void => {
    for (let left = count; left > 0; left -= 1) {
      if (is.read - is.processed < SCANS) {
        is.read += 1;
        carry(alarm(ensemble, is.read, `198.51.${100 + (is.read >> 8)}.${is.read & 255}`));
      }
      pass(EVERY_MS);
    }
  };
  const recover = (): void => {
    is.away = false;
    for (let turn = 0; turn < 3; turn += 1) pass(SCANS * EVERY_MS);
  };
  return { signer, is, scans, recover };
};

const outage = (source: Parameters<typeof host>[1]) => {
  const { signer, is, scans, recover } = sensor(source);
  scans(SCANS);
  const during = { processed: is.processed, stored: signer.store.waiting().length };
  recover();
  return { during, processed: is.processed, published: signer.state.published };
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

test('a followed log pauses before the outbox is full, so that no detection is dropped', () => {
  const outboxMax = 70;
  const { signer, is, scans, recover } = sensor({ capture: 'zeek:conn.log' }, { outboxMax });
  scans(outboxMax + 5);
  recover();
  expect(signer.state.published).toBe(is.read);
  expect(is.processed).toBe(is.read);
});

test('a sensor also goes on reading while the detections of the outage are being sent', () => {
  const { signer, is, scans } = sensor(
    { capture: 'live:eth0' },
    { perSecondMax: 1, inFlightMax: 1 },
  );
  scans(SCANS);
  is.away = false;
  scans(SCANS);
  expect(signer.state.entries.size).toBeGreaterThan(1);
  expect(is.processed).toBe(2 * SCANS);
});
