import { expect, test } from 'vitest';
import { config } from '#actors/ensemble/config.ts';
import { ensembleCore, type Self } from '#actors/ensemble/core.ts';
import type { Telling } from '#actors/ensemble/evidence.ts';
import { answered, type Detection, due, enqueue, newOutbox } from '#actors/ensemble/outbox.ts';
import { ENGINES, type Engine } from '#actors/ensemble/protocol.ts';
import type { Self as SignerSelf } from '#actors/signer/messages.ts';
import { crypto } from '#native/crypto.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { sourceIn } from '#proto/evidence-blob.ts';
import { bytesOf, recordsOf, WINDOW } from '#proto/flow-batch.ts';
import { sizeOf } from '#proto/lru.ts';
import { newScores, setScore } from '#proto/threats.ts';
import { type Recorded, recorder } from '#runtime/recorder.ts';
import { storeFile, world } from '#test/actors/signer/world.ts';
import { A, alarm, B, type Host, host, NONE, payloadOf, told, windowOf } from './core-host.ts';

const published = (seq: number, id: string): Self => ({
  kind: 'published',
  id,
  outcome: 'published',
  epoch: 1,
  seq,
});

test('at its start it asks telemetry to go back to the durable position, and watches', () => {
  const core = ensembleCore(crypto);
  const fx = recorder<Self>();
  core.start?.(core.init(config.parse({})), fx, 0);
  const effects = fx.take();
  expect(told(effects, 'telemetry')).toEqual([{ kind: 'resume' }]);
  const watched = effects.filter(({ effect }) => effect === 'watch').map(({ to }) => to);
  expect(watched).toEqual(['rules', 'math', 'ml', 'signer']);
});

test('a batch is decided when all three engines have answered, whatever their order', () => {
  const h = host();
  h.batch(1, windowOf(A));
  expect(told(h.says('rules', 1, 0.95), 'signer')).toEqual([]);
  expect(told(h.abstains('ml', 1), 'signer')).toEqual([]);
  const [detection] = told(h.abstains('math', 1), 'signer');
  expect(detection).toMatchObject({
    kind: 'detection',
    epoch: 1,
    seq: 1,
    entity: A,
    type: 'port_scan',
    severity: 4,
  });
  expect(payloadOf(detection!)).toMatchObject({
    src_ip: A,
    dst_ip: B,
    spoofable: true,
    previous: '',
    confidence: 0.95,
    capture: { source: 'pcap', path: 'x.pcap' },
  });
});

test('a verdict that overtakes its batch is not lost', () => {
  const h = host();
  h.says('rules', 1, 0.95);
  h.abstains('ml', 1);
  h.abstains('math', 1);
  expect(told(h.batch(1, windowOf(A)), 'signer')).toHaveLength(1);
});

test('a late engine abstains at the deadline, and its late word changes nothing', () => {
  const h = host();
  h.batch(1, windowOf(A));
  h.says('rules', 1, 0.95);
  h.abstains('math', 1);
  const detections = told(h.step({ kind: 'deadline', epoch: 1, seq: 1 }), 'signer');
  expect(detections).toHaveLength(1);
  expect(payloadOf(detections[0]!).engines.map(({ engine }) => engine)).toEqual(['rules']);
  expect(told(h.says('ml', 1, 0.1), 'signer')).toEqual([]);
});

test('batches are decided in their order', () => {
  const h = host();
  h.batch(1, windowOf(A));
  h.batch(2, windowOf('192.0.2.77'));
  for (const engine of ['ml', 'math'] as const) h.abstains(engine, 2);
  expect(told(h.says('rules', 2, 0.95), 'signer')).toEqual([]);
  for (const engine of ['ml', 'math'] as const) h.abstains(engine, 1);
  const detections = told(h.says('rules', 1, 0.95), 'signer');
  expect(detections.map(({ seq }) => seq)).toEqual([1, 2]);
});

test('telemetry goes on only when every detection of a batch has its fate', () => {
  const h = host();
  const effects = alarm(h, 1);
  expect(told(effects, 'telemetry')).toEqual([]);
  h.batch(2, NONE);
  for (const engine of ['rules', 'math', 'ml'] as const) {
    expect(told(h.abstains(engine, 2), 'telemetry')).toEqual([]);
  }
  const after = told(h.step(published(1, 'id-1')), 'telemetry');
  expect(after).toEqual([{ kind: 'processed', epoch: 1, seq: 2 }]);
});

test('a growing incident cites the id of its first telling, once that is known', () => {
  const h = host();
  alarm(h, 1);
  h.batch(2, windowOf(A, 1_000));
  h.abstains('math', 2);
  h.abstains('ml', 2);
  expect(told(h.says('rules', 2, 0.99), 'signer')).toEqual([]);
  const [second] = told(h.step(published(1, 'id-1')), 'signer');
  expect(second).toMatchObject({ seq: 2 });
  expect(payloadOf(second!)).toMatchObject({ previous: 'id-1' });
});

test('an incident that lasts cites its first telling, however many others are reported meanwhile', () => {
  const outbox = newOutbox(2);
  const tell = (incident: number, telling: number): unknown => {
    const report = { incident, telling, payload: {} } as Telling;
    enqueue(outbox, 1, [report]);
    const [{ seq, payload }] = due(outbox) as [Detection];
    answered(outbox, seq, `id-${seq}`, true);
    return JSON.parse(new TextDecoder().decode(payload)).previous;
  };
  tell(1, 1);
  for (const other of [2, 3, 4]) {
    tell(other, 1);
    expect(tell(1, other)).toBe('id-1');
  }
});

test('an incident that is remembered cites its first telling, however many come and go between two of its own', () => {
  const h = host({ incidentsMax: 16 });
  const [lasting, passing] = [windowOf(A), windowOf(A)];
  let seq = 0;
  const detections = (window: Uint8Array) => {
    seq += 1;
    h.batch(seq, window);
    h.abstains('math', seq);
    h.abstains('ml', seq);
    const all = told(h.says('rules', seq, 0.99), 'signer');
    for (const one of all) h.step(published(Number(one.seq), `id-${one.seq}`));
    return all;
  };
  for (let other = 0; other < 70; other += 1) {
    expect(detections(lasting)).toHaveLength(other === 0 ? 1 : 0);
    WINDOW.address.address(recordsOf(passing), 0).set([9, other], 14);
    expect(detections(passing)).toHaveLength(1);
  }
  expect(detections(windowOf(A, 1_000)).map(payloadOf)).toMatchObject([{ previous: 'id-1' }]);
  expect(sizeOf(h.state.outbox.ids)).toBeLessThanOrEqual(32);
});

/** Sends one batch with scans by `hosts` hosts, and returns the effects. */
const scansAtOnce = (h: Host, hosts: number): Recorded[] => {
  const one = windowOf(A);
  const windows = new Uint8Array(hosts * WINDOW.size);
  const scores = newScores(hosts);
  for (let row = 0; row < hosts; row += 1) {
    windows.set(one, row * WINDOW.size);
    WINDOW.address.address(recordsOf(windows), row).set([row >> 8, row & 0xff], 14);
    setScore(scores, row, 'port_scan', 0.95);
  }
  const said = { scores: bytesOf(scores), confidences: bytesOf(scores), reasons: utf8('[]') };
  h.batch(1, windows);
  h.abstains('math', 1);
  h.abstains('ml', 1);
  return h.step({ kind: 'verdict', engine: 'rules', epoch: 1, seq: 1, abstained: false, ...said });
};

test('the attackers of one second are published together, and do not hold up the sensor', () => {
  const [h, signer] = [host(), world({ file: storeFile() })];
  const beganMs = signer.atMs;
  let effects = scansAtOnce(h, 100);
  while (told(effects, 'telemetry').length === 0 && signer.atMs - beganMs < 60_000) {
    for (const detection of told(effects, 'signer')) signer.tell(detection as SignerSelf);
    signer.run(signer.atMs + 5);
    effects = told(signer.told.splice(0), 'ensemble').flatMap((answer) => h.step(answer as Self));
  }
  signer.store.close();
  expect(signer.state.published).toBe(100);
  expect(signer.atMs - beganMs).toBeLessThan(1_000);
});

test('thousands of detections are not sent at once, because they would fill the mailbox of the signer', () => {
  const h = host();
  expect(told(scansAtOnce(h, 2_000), 'signer')).toHaveLength(64);
  expect(told(h.step(published(1, 'id-a')), 'signer')).toHaveLength(1);
});

test('an answer that comes twice counts once', () => {
  const h = host();
  expect(told(scansAtOnce(h, 2), 'signer')).toHaveLength(2);
  expect(h.step(published(1, 'id-a'))).toMatchObject([{ effect: 'signal' }]);
  expect(h.step(published(1, 'id-a'))).toEqual([]);
  expect(told(h.step(published(2, 'id-b')), 'telemetry')).toEqual([
    { kind: 'processed', epoch: 1, seq: 1 },
  ]);
});

const signerDown = (reason: 'crash' | 'normal' | 'shutdown') =>
  ({ kind: 'signerDown', terminated: { incarnation: 0, reason } }) as const;

test.each(['normal', 'shutdown'] as const)(
  'a signer that has ended with %s is told again only if the node runs on',
  (reason) => {
    const h = host();
    const before = told(alarm(h, 1), 'signer');
    expect(told(h.step(signerDown(reason)), 'signer')).toEqual([]);
    expect(told(h.step({ kind: 'watchAgain', who: 'signer' }), 'signer')).toEqual(before);
  },
);

test('what a dead signer had not answered is told again, byte for byte', () => {
  const h = host();
  const [before] = told(alarm(h, 1), 'signer');
  const [again] = told(h.step(signerDown('crash')), 'signer');
  expect(again).toEqual(before);
});

test('an engine that dies abstains for the batch in its hands, and is watched again', () => {
  const h = host();
  h.batch(1, windowOf(A));
  h.batch(2, windowOf(A));
  for (const seq of [1, 2]) h.abstains('math', seq);
  for (const seq of [1, 2]) h.says('rules', seq, 0.95);
  const effects = h.step({ kind: 'engineDown', engine: 'ml' });
  expect(told(effects, 'signer')).toHaveLength(1);
  expect(h.state.pending).toHaveLength(1);
  expect(effects).toContainEqual(expect.objectContaining({ effect: 'after', key: 'watch-ml' }));
  const watch = h.step({ kind: 'watchAgain', who: 'ml' });
  expect(watch).toContainEqual(expect.objectContaining({ effect: 'watch', to: 'ml' }));
});

test('nobody waits for an engine that is gone, until it is heard again', () => {
  const h = host();
  for (let i = 0; i < 3; i += 1) h.step({ kind: 'engineDown', engine: 'ml' });
  h.batch(1, windowOf(A));
  h.abstains('math', 1);
  expect(told(h.says('rules', 1, 0.95), 'signer')).toHaveLength(1);
  h.abstains('ml', 1);
  h.batch(2, windowOf('192.0.2.77'));
  h.abstains('math', 2);
  expect(told(h.says('rules', 2, 0.95), 'signer')).toEqual([]);
});

test('a new epoch forgets the old one, whose messages are dropped', () => {
  const h = host();
  alarm(h, 1);
  h.batch(1, NONE, false, 2);
  expect(h.step(published(1, 'id-1'))).toEqual([]);
  expect(h.batch(9, windowOf(A), false, 1)).toEqual([]);
  expect(sizeOf(h.state.deciding.incidents.open)).toBe(0);
});

test('the end reaches the signer after the last detection has its fate', () => {
  const h = host();
  alarm(h, 1);
  h.batch(2, NONE, true);
  for (const engine of ['rules', 'math', 'ml'] as const) h.abstains(engine, 2);
  expect(told(h.step(published(1, 'id-1')), 'signer')).toEqual([{ kind: 'ended', epoch: 1 }]);
  expect(told(h.step(signerDown('crash')), 'signer')).toEqual([{ kind: 'ended', epoch: 1 }]);
});

test('more batches than may wait hurry the oldest', () => {
  const h = host({ pendingMax: 2 });
  for (const seq of [1, 2]) h.batch(seq, NONE);
  h.batch(3, NONE);
  expect(h.state.pending.map(({ seq }) => seq)).toEqual([2, 3]);
});

test('a protected address is never named for a block, and the evidence says so', () => {
  const h = host({ protected: ['192.0.2.0/30'] });
  const [detection] = told(alarm(h, 1), 'signer');
  expect(payloadOf(detection!)).toMatchObject({ src_ip: '', dst_ip: '' });
  const evidence = JSON.parse(new TextDecoder().decode(detection!.evidence as Uint8Array));
  expect(evidence.withheld).toEqual([A, B]);
});

test('the evidence holds the window, the reasons, the settings and what judged, and is what the payload cites', () => {
  const [detection] = told(alarm(host(), 1), 'signer');
  const bytes = detection!.evidence as Uint8Array;
  expect(payloadOf(detection!).evidence_hash).toBe(hex(crypto.sha256(bytes)));
  expect(sourceIn(bytes)).toBe(payloadOf(detection!).src_ip);
  expect(JSON.parse(new TextDecoder().decode(bytes))).toMatchObject({
    evidence_type: 'detection',
    refs: [],
    coc: [],
    models: { rules: 'f'.repeat(64) },
    engines: [{ engine: 'rules', score: 0.95, reasons: [{ feature: 'x.y', value: 9, limit: 3 }] }],
    unreached: [{ engine: 'rules', feature: 'x.z', value: 2, limit: 3 }],
    settings: { weights: { ml: 0.5, rules: 0.3, math: 0.2 }, loneThreshold: 0.9 },
    subject: { kind: 'window', side: 'source', address: A, spanMs: 10_000 },
    capture: { source: 'pcap', path: 'x.pcap' },
  });
});

test('the same batches give the same bytes in another epoch', () => {
  const bytes = (epoch: number) => {
    const h = host();
    h.batch(1, windowOf(A), false, epoch);
    const said = ['rules', 'math', 'ml'].flatMap((engine) =>
      h.says(engine as Engine, 1, 0.93, 'port_scan', epoch),
    );
    return told(said, 'signer').map(({ payload, evidence }) => [payload, evidence]);
  };
  expect(bytes(1)).toHaveLength(1);
  expect(bytes(7)).toEqual(bytes(1));
});

test('an engine that calls a flood dos does not contradict one that calls it ddos', () => {
  const h = host();
  h.batch(1, windowOf(A));
  h.says('rules', 1, 0.85, 'dos');
  h.says('math', 1, 0.8, 'ddos');
  const [detection] = told(h.abstains('ml', 1), 'signer');
  expect(detection).toMatchObject({ type: 'dos' });
  expect(payloadOf(detection!).engines.map(({ engine }) => engine)).toEqual(['rules', 'math']);
});

test('a verdict of another shape is an abstention', () => {
  const h = host();
  h.batch(1, windowOf(A));
  h.abstains('math', 1);
  h.abstains('ml', 1);
  const scores = new Uint8Array(12);
  const verdict = { kind: 'verdict', engine: 'rules', epoch: 1, seq: 1, abstained: false } as const;
  const effects = h.step({ ...verdict, scores, confidences: scores, reasons: utf8('{') });
  expect(told(effects, 'signer')).toEqual([]);
  expect(told(effects, 'telemetry')).toHaveLength(1);
});

test('what people have made of a threshold decides the next batch, and the next capture', () => {
  const h = host();
  const learned = (port_scan: number): Self => {
    const inForce = utf8(JSON.stringify({ ...config.parse({}).thresholds, port_scan }));
    return { kind: 'learned', result: { ok: true, value: { inForce } } };
  };
  const isTold = (seq: number, epoch: number): boolean => {
    h.batch(seq, windowOf(A), false, epoch);
    h.says('math', seq, 0.75, 'port_scan', epoch);
    h.says('ml', seq, 0.75, 'port_scan', epoch);
    return told(h.says('rules', seq, 0.75, 'port_scan', epoch), 'signer').length > 0;
  };
  h.step(learned(0.76));
  expect(isTold(1, 1)).toBe(false);
  expect(isTold(1, 2)).toBe(false);
  h.step({ kind: 'learned', result: { ok: false, error: 'timeout' } });
  expect(isTold(2, 2)).toBe(false);
  h.step(learned(0.74));
  expect(isTold(3, 2)).toBe(true);
});

test('an incident that has ended is not counted as open', () => {
  const h = host({}, {}, true);
  const openAfter = (effects: readonly Recorded[]): unknown =>
    effects.findLast(({ name }) => name === 'incidents_open')?.value;
  expect(openAfter(alarm(h, 1))).toBe(1);
  const quietAfter = (seq: number, laterMs: number): Recorded[] => {
    const window = windowOf(B);
    const view = recordsOf(window);
    WINDOW.set.lastMs(view, 0, WINDOW.get.lastMs(view, 0) + laterMs);
    h.batch(seq, window);
    return ENGINES.flatMap((engine) => h.abstains(engine, seq));
  };
  expect(openAfter(quietAfter(2, 299_000))).toBe(1);
  expect(openAfter(quietAfter(3, 301_000))).toBe(0);
});

test.each([
  [2 ** 63, Number.MAX_SAFE_INTEGER],
  [4_000.5, 4_000],
])('a count of %d bytes is reported as one that validators accept', (counted, bytes) => {
  const [h, window] = [host(), windowOf(A)];
  WINDOW.set.bytes(recordsOf(window), 0, counted);
  h.batch(1, window);
  h.abstains('math', 1);
  h.abstains('ml', 1);
  expect(told(h.says('rules', 1, 0.95), 'signer').map(payloadOf)).toMatchObject([{ bytes }]);
});
