import { expect, test } from 'vitest';
import { config } from '#actors/ensemble/config.ts';
import type { Self } from '#actors/ensemble/core.ts';
import { ENGINES } from '#actors/ensemble/protocol.ts';
import { replay } from '#actors/ensemble/replay/replay.ts';
import { utf8 } from '#proto/bytes.ts';
import { bytesOf, recordsOf, WINDOW } from '#proto/flow-batch.ts';
import { err } from '#proto/result.ts';
import { newScores, setScore } from '#proto/threats.ts';
import type { Recorded } from '#runtime/recorder.ts';
import { A, alarm, type Host, host, NONE, payloadOf, told, windowOf } from './core-host.ts';

const LATE_MS = 60_000;

/** Returns the messages of the timers that fire within `ms`. */
const dueIn = (effects: readonly Recorded[], ms: number): Self[] =>
  effects.flatMap(({ effect, delayMs, message }) =>
    effect === 'after' && Number(delayMs) <= ms ? [message as Self] : [],
  );

/** Returns the engines that contribute to a scan's detection when `ml` takes a minute to answer. */
const heardOf = (h: Host): string[] => {
  const timers = dueIn(h.batch(1, windowOf(A)), LATE_MS);
  const before = [...h.says('rules', 1, 0.95), ...h.says('math', 1, 0.95)];
  const atDeadline = timers.flatMap((message) => h.step(message));
  const detections = told([...before, ...atDeadline, ...h.says('ml', 1, 0.9)], 'signer');
  return payloadOf(detections[0]!).engines.map(({ engine }) => engine);
};

test('a recording waits for an engine that is late, a live source does not', () => {
  expect(heardOf(host({}, { isRecorded: true }))).toEqual(['ml', 'rules', 'math']);
  expect(heardOf(host())).toEqual(['rules', 'math']);
});

test('however many batches of a recording wait, none is decided without its engines', () => {
  const h = host({ pendingMax: 2 }, { isRecorded: true });
  for (const seq of [1, 2, 3, 4]) h.batch(seq, windowOf(A));
  expect(h.state.pending.map(({ seq }) => seq)).toEqual([1, 2, 3, 4]);
});

test('a low pendingMax loses no verdicts that overtake their batches', () => {
  const h = host({ pendingMax: 2 }, { isRecorded: true });
  const seqs = [1, 2, 3, 4];
  for (const seq of seqs) for (const engine of ENGINES) h.abstains(engine, seq);
  for (const seq of seqs) h.batch(seq, NONE);
  expect(h.state.decidedSeq).toBe(4);
});

test('what an engine had in its hands when it crashed holds a recording up no longer than other traffic', () => {
  const h = host({}, { isRecorded: true });
  for (const seq of [1, 2]) {
    expect(dueIn(h.batch(seq, windowOf(A)), LATE_MS)).toEqual([]);
    h.abstains('math', seq);
    h.says('rules', seq, 0.95);
  }
  const [due, ...others] = dueIn(h.step({ kind: 'engineDown', engine: 'ml' }), LATE_MS).filter(
    ({ kind }) => kind === 'deadline',
  );
  expect(others).toEqual([]);
  h.step(due!);
  expect(h.state.pending).toEqual([]);
});

/** Sends a scan of `ports` ports as batch `seq`, and returns the messages to the signer. */
const scanned = (h: Host, seq: number, ports: number, score: number, isLast = false) => {
  const effects = h.batch(seq, windowOf(A, ports), isLast);
  for (const engine of ['math', 'ml'] as const) effects.push(...h.abstains(engine, seq));
  return told([...effects, ...h.says('rules', seq, score)], 'signer');
};

const answer = (seq: unknown, id: string): Self =>
  ({ kind: 'published', id, outcome: 'published', epoch: 1, seq }) as Self;

test('the updates of a recorded flood are not merged where they ask for different limits', () => {
  const h = host({}, { isRecorded: true });
  const reports = ['tcpPackets', 'udpPackets', 'icmpPackets'].flatMap((counter, k) => {
    const window = windowOf(A);
    for (const name of ['tcpPackets', 'synOnly'] as const)
      WINDOW.set[name](recordsOf(window), 0, 0);
    WINDOW.set[counter as 'tcpPackets'](recordsOf(window), 0, 100);
    h.batch(k + 1, window, k === 2);
    for (const engine of ['math', 'ml'] as const) h.abstains(engine, k + 1);
    const all = told(h.says('rules', k + 1, 0.95, 'dos'), 'signer');
    for (const { seq } of all) h.step(answer(seq, `id-${seq}`));
    return all;
  });
  expect(reports.map((one) => payloadOf(one).protocol)).toEqual(['tcp', 'udp', 'icmp']);
});

test('an attack in a recording is told at once, and its growth together at the end of the file', () => {
  const h = host({}, { isRecorded: true });
  const [first] = told(alarm(h, 1), 'signer');
  h.step(answer(first!.seq, 'id-1'));
  expect(scanned(h, 2, 450, 0.99)).toEqual([]);
  const [grown, ...others] = scanned(h, 3, 1_900, 0.93, true);
  expect(others).toEqual([]);
  const payload = payloadOf(grown!);
  // The update has the highest confidence so far, and counts all packets so far.
  expect(payload).toMatchObject({ previous: 'id-1', confidence: 0.99 });
  const last = recordsOf(windowOf(A, 1_900));
  expect(payload.packets).toBeGreaterThanOrEqual(WINDOW.get.packets(last, 0));
  // The last batch is confirmed only when that update has been published too.
  expect(told(h.step(answer(grown!.seq, 'id-2')), 'telemetry')).toEqual([
    { kind: 'processed', epoch: 1, seq: 3 },
  ]);
});

test('a postponed update records the thresholds of its vote, though they have changed since', () => {
  const h = host({}, { isRecorded: true });
  const [first] = told(alarm(h, 1), 'signer');
  h.step(answer(first!.seq, 'id-1'));
  h.batch(2, windowOf(A, 450));
  for (const engine of ENGINES) h.says(engine, 2, 0.71);
  const inForce = utf8(JSON.stringify({ ...config.parse({}).thresholds, port_scan: 0.72 }));
  h.step({ kind: 'learned', result: { ok: true, value: { inForce } } });
  h.batch(3, NONE, true);
  const [update] = told(
    ENGINES.flatMap((engine) => h.abstains(engine, 3)),
    'signer',
  );
  const evidence = JSON.parse(Buffer.from(update!.evidence as Uint8Array).toString());
  expect(replay(payloadOf(update!), evidence, () => err('not asked'))).toMatchObject({
    value: { same: true, differences: [] },
  });
});

test('growth is told after 64 batches, where a recording is long', () => {
  const h = host({}, { isRecorded: true });
  const [first] = told(alarm(h, 1), 'signer');
  h.step(answer(first!.seq, 'id-1'));
  expect(scanned(h, 2, 450, 0.99)).toEqual([]);
  const tellings: number[] = [];
  for (let seq = 3; seq < 100; seq += 1) {
    h.batch(seq, NONE);
    for (const engine of ['math', 'ml'] as const) h.abstains(engine, seq);
    const effects = [...h.abstains('rules', seq), ...h.step({ kind: 'sendDue' })];
    if (told(effects, 'signer').length > 0) tellings.push(seq);
  }
  expect(tellings).toEqual([66]);
});

/** Sends one batch with a scan for each of `hosts` hosts, and returns the result of each. */
const scans = (h: Host, hosts: number) =>
  Array.from({ length: hosts }, (_, k) => alarm(h, k + 1, `192.0.2.${k + 1}`));

test('a recording is read on while less than 32 detections wait for the signer', () => {
  const h = host({}, { isRecorded: true });
  const marks = scans(h, 33).map((effects) => told(effects, 'telemetry').at(-1)?.seq);
  expect(marks).toEqual([...Array.from({ length: 31 }, (_, k) => k + 1), undefined, undefined]);
  const [first, second] = [...h.state.outbox.sent];
  h.step(answer(first, 'id-1'));
  expect(told(h.step(answer(second, 'id-2')), 'telemetry')).toEqual([
    { kind: 'processed', epoch: 1, seq: 33 },
  ]);
});

test('after the first one the detections of a recording are told together', () => {
  const counted = (effects: readonly Recorded[]) => told(effects, 'signer').length;
  const h = host({}, { isRecorded: true });
  expect(scans(h, 5).map(counted)).toEqual([1, 0, 0, 0, 0]);
  expect(counted(h.step({ kind: 'sendDue' }))).toBe(4);
  expect(scans(host(), 3).map(counted)).toEqual([1, 1, 1]);
});

test('the ends that a report names do not depend on which engine answers first', () => {
  const reportOf = (engines: readonly ('rules' | 'math')[]) => {
    const h = host({}, { isRecorded: true });
    h.batch(1, windowOf(A));
    const matrix = newScores(1);
    setScore(matrix, 0, 'brute_force', 0.95);
    const said = { abstained: false, scores: bytesOf(matrix), confidences: bytesOf(matrix) };
    for (const engine of engines) {
      const about = engine === 'rules' ? 'source' : 'target';
      const reasons = utf8(
        JSON.stringify([{ subject: 0, threat: 'brute_force', reasons: [], about }]),
      );
      h.step({ kind: 'verdict', engine, epoch: 1, seq: 1, ...said, reasons });
    }
    return payloadOf(told(h.abstains('ml', 1), 'signer')[0]!);
  };
  expect(reportOf(['math', 'rules'])).toEqual(reportOf(['rules', 'math']));
});

test('a recording still waits for a slow engine after another one has crashed', () => {
  const h = host({}, { isRecorded: true });
  for (const seq of [1, 2]) {
    h.batch(seq, windowOf(A));
    h.says('rules', seq, 0.95);
  }
  for (const due of dueIn(h.step({ kind: 'engineDown', engine: 'math' }), LATE_MS)) h.step(due);
  expect(h.state.pending).toHaveLength(2);
  for (const seq of [1, 2]) h.says('ml', seq, 0.9);
  expect(h.state.pending).toEqual([]);
});
