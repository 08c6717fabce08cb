import { expect, test, vi } from 'vitest';
import { OutEnvelope } from '#runtime/mailbox/envelope.ts';
import type { Mailbox } from '#runtime/mailbox/mailbox.ts';
import { readSpans, ringBytes } from '#runtime/trace/ring.ts';
import { controlBytes, RECORDING, Sight, SWITCHES, THRESHOLD } from '#runtime/trace/sight.ts';

test('steps one after the other take one reading of the clock each, and one more after every pause', () => {
  const control = new SharedArrayBuffer(controlBytes());
  const ring = new SharedArrayBuffer(ringBytes());
  const words = new Int32Array(control);
  words[SWITCHES] = RECORDING;
  words[THRESHOLD] = -1; // Every trace is sampled.
  const sight = new Sight({ control, ring, carried: true }, () => {});
  const mailbox = {
    ...{ index: 0, kind: 'tick', state: {}, fx: {}, atMs: 0 },
    ...{ actor: { core: { step: () => {} } }, out: new OutEnvelope(1, () => 1) },
  } as unknown as Mailbox;
  const clock = vi.spyOn(performance, 'now');
  try {
    const readings = (steps: number): number => {
      clock.mockClear();
      for (let k = 0; k < steps; k++) sight.step(mailbox, { kind: 'tick' });
      return clock.mock.calls.length;
    };
    expect(readings(10)).toBe(11);
    expect(readings(10)).toBe(10);
    sight.pause();
    expect(readings(10)).toBe(11);
  } finally {
    clock.mockRestore();
  }
  const { spans } = readSpans(ring);
  expect(spans).toHaveLength(30);
  spans.slice(1).forEach(({ startMs }, k) => {
    if (k + 1 !== 20) expect(startMs).toBe(spans[k]!.endMs);
    else expect(startMs).toBeGreaterThanOrEqual(spans[k]!.endMs);
  });
});

test('a step in which a stand-in passes on a message of another node has a name', () => {
  const control = new SharedArrayBuffer(controlBytes());
  const ring = new SharedArrayBuffer(ringBytes());
  new Int32Array(control).set([RECORDING, -1]);
  const mailbox = {
    ...{ index: 0, actor: { core: { step: () => {} } }, out: new OutEnvelope(1, () => 1) },
  } as unknown as Mailbox;
  new Sight({ control, ring, carried: true }, () => {}).step(mailbox, { kind: '\0records' });
  expect(readSpans(ring).spans).toMatchObject([{ kind: '(records)' }]);
});
