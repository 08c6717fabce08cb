/** A notify core with the bus and the clock in a test's hands. Its disk and its channels answer when they are told to. */
import { config } from '#actors/notify/config.ts';
import { createCore } from '#actors/notify/core.ts';
import type { Channel, Notice } from '#actors/notify/notice.ts';
import {
  type Commands,
  HEARD,
  type HeardTopic,
  type Kept,
  newKept,
  type Outcome,
  type Self,
} from '#actors/notify/state.ts';
import { crypto } from '#native/crypto.ts';
import { utf8 } from '#proto/bytes.ts';
import { ackWire } from '#proto/wire/ack.ts';
import { messageId, signingBytes } from '#proto/wire/ai-signature.ts';
import { encodeAnomaly } from '#proto/wire/anomaly.ts';
import { signControl } from '#proto/wire/control.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { type Asked, coreDriver } from '#test/kit/actors/core-driver.ts';
import { keys, testGenesis } from '#test/kit/chain/chain-genesis.ts';

export const WEBHOOK = { url: 'http://127.0.0.1:9/', secretFile: 'secret' };
const START_MS = Date.UTC(2026, 0, 15, 12);
const VALIDATORS = [keys.v1, keys.v2, keys.v3, keys.v4];

type Seen = { readonly source?: string; readonly packets?: number; readonly previous?: string };

export const detection = (severity: number, seen: Seen = {}, type = 'port_scan') => {
  const { source = '203.0.113.9', packets = 100, previous = '' } = seen;
  const heading = { type, source: 'detector', severity, confidence: 0.9, model_version: 'm1' };
  const payload = utf8(
    JSON.stringify({ ...heading, src_ip: source, dst_ip: '10.0.0.1', packets, previous }),
  );
  const { publicKey, sign } = keys.detector;
  const contentHash = crypto.sha256(payload);
  const signed = { ts: 1, producerId: publicKey, nonce: new Uint8Array(16), contentHash };
  const id = messageId(publicKey, contentHash, crypto);
  const value = encodeAnomaly({
    ...{ ...signed, id, type, source: 'detector', severity, confidence: 0.9, payload },
    ...{ modelVersion: 'm1', signature: sign(signingBytes('anomaly', signed)) },
    ...{ pubkey: publicKey, alg: 'Ed25519' },
  });
  return { id, value };
};

export const commitBy = (validator: number, anomalyIds: readonly string[], height = 7) => {
  const { publicKey, sign } = VALIDATORS[validator]!;
  const hash = new Uint8Array(32).fill(7);
  return signControl(
    'commit',
    {
      ...{ height, blockHash: hash, stateRoot: hash, txCount: 1, anomalyCount: 1 },
      ...{ evidenceCount: 0, policyCount: 0, derivedPolicyCount: 0, timestamp: 1 },
      ...{ anomalyIds, producerId: publicKey },
    },
    sign,
  );
};

export const admittedBy = (validator: number, anomalyId: string) => {
  const { publicKey, sign } = VALIDATORS[validator]!;
  return signControl(
    'evidence-request',
    {
      ...{
        requestId: `r${validator}`,
        anomalyId,
        evidenceId: '',
        requestType: 'validation_result',
      },
      ...{ requestedTypes: [], requestReason: '', deadlineTs: 0, evidenceAccepted: true },
      ...{ rejectionReason: '', evidenceQualityScore: 0, challengeReason: '' },
      ...{ challengeData: new Uint8Array(0), timestamp: 1, blockHeight: 0, producerId: publicKey },
    },
    sign,
  );
};

export const policy = (policyId: string) =>
  signControl(
    'policy-update',
    {
      ...{ policyId, action: 'add', ruleType: 'block', ruleData: utf8('{}') },
      ...{ ruleHash: crypto.sha256(utf8('{}')), requiresAck: true, rollbackPolicyId: '' },
      ...{ timestamp: 1, effectiveHeight: 1, expirationHeight: 0 },
      ...{ producerId: keys.v1.publicKey, commitProof: new Uint8Array([1]) },
    },
    keys.v1.sign,
  );

export const answerOf = (agent: string, policyId: string, errorCode = '', reason = '') => {
  const { publicKey, sign } = keys.enforcer;
  const result = errorCode === '' ? 'applied' : 'failed';
  const said = { policyId, result, errorCode, reason, controllerInstance: agent } as const;
  const ruleHash = new Uint8Array(32);
  const ackEventId = `${agent}-${policyId}`.replaceAll(/[^\w-]/g, '').slice(0, 100);
  return signControl(
    'policy-ack',
    { ...ackWire.empty, ...said, ruleHash, ackEventId, producerId: publicKey },
    sign,
  );
};

type Sending = Commands['send'];

/** `laterMs` moves the start, as for a node that was down. */
export const notifier = (settings: object = {}, disk: Kept = newKept(), laterMs = 0) => {
  const core = createCore(crypto);
  const parsed = config.parse({ webhook: WEBHOOK, ...settings });
  const state = core.init(parsed);
  const polls = new Map<string, Asked>();
  const offsets = new Map<string, number>();
  const sending: Sending[] = [];
  const sent: Notice[] = [];
  const answers: Outcome[] = [];
  const away = new Set<Channel>();
  const world = {
    ...{ isUp: true, clockOffMs: 0, retryAfterMs: 0, hasStopped: false },
    /** What is to be saved gets to the disk; else it waits for `write`. */
    isWriting: true,
    /** How many records of each topic the bus has beyond those that were heard. If undefined, it does not say. */
    unread: {} as { readonly [topic: string]: number } | undefined,
  };
  const unwritten: Commands['save'][] = [];

  const write = ({ changes, records, seq }: Commands['save']): void => {
    for (const { shelf, key, value } of changes) {
      const entries = disk[shelf] as Map<string, unknown>;
      if (value === undefined) entries.delete(key);
      else entries.set(key, structuredClone(value));
    }
    driver.deliver({ kind: 'saved', records, seq });
  };
  const io = (command: string, argument: unknown): void => {
    if (command === 'open') {
      const bookmarks = Object.fromEntries(
        HEARD.map((topic) => [topic, { positions: [0], lastRead: [] }]),
      );
      const opened = {
        genesis: testGenesis(),
        bookmarks,
        kept: structuredClone(disk),
        uptimeMs: 0,
      };
      driver.deliver({ kind: 'opened', ...opened } as unknown as Self);
    }
    if (command === 'save') {
      if (world.isWriting) write(argument as Commands['save']);
      else unwritten.push(argument as Commands['save']);
    }
    if (command === 'send') {
      const one = argument as Sending;
      if (!world.isUp) return void sending.push(one);
      const outcome = away.has(one.channel) ? 'failed' : (answers.shift() ?? 'delivered');
      if (outcome === 'delivered') sent.push(one.notice);
      const { channel, key } = one;
      const { retryAfterMs } = world;
      driver.deliver({ kind: 'sent', channel, key, outcome, detail: 'HTTP', retryAfterMs });
    }
  };
  const ask = (message: Asked, resume: Asked): void => {
    if (message.kind === 'fetch') polls.set(String(resume.topic), resume);
    if (message.kind === 'ends' && world.unread !== undefined) {
      const topic = String(resume.topic);
      driver.answer(resume, { ends: [(offsets.get(topic) ?? 0) + (world.unread[topic] ?? 0)] });
    }
  };
  const step: typeof core.step = (now, message, fx, atMs) =>
    core.step(now, message, fx, atMs + world.clockOffMs);
  const stop = (): void => {
    world.hasStopped = true;
  };
  const driver = coreDriver({ ...core, step }, state, { ask, io, stop }, START_MS + laterMs);
  driver.settle();

  /** The records have been on the bus since `timestampMs`. */
  const hearOld = (topic: HeardTopic, timestampMs: number, values: readonly Uint8Array[]): void => {
    const from = offsets.get(topic) ?? 0;
    const records = values.map((value, k) => ({
      ...{ partition: 0, offset: from + k, timestampMs, key: '', headers: {}, value },
    }));
    offsets.set(topic, from + values.length);
    const resume = polls.get(topic);
    if (resume === undefined) throw new Error(`nobody reads ${topic}`);
    polls.delete(topic);
    const positions = [from + values.length];
    driver.answer(resume, { outcome: 'ok', records: encodeRecords(records), positions });
    driver.settle();
  };
  const hear = (topic: HeardTopic, ...values: readonly Uint8Array[]): void =>
    hearOld(topic, driver.nowMs, values);
  return {
    ...{ state, disk, sent, answers, away, sending, world, hear, hearOld },
    drain: driver.drain,
    isFetching: (topic: HeardTopic): boolean => polls.has(topic),
    /** The bus fails the open fetch of a topic. */
    fail: (topic: HeardTopic): void => {
      const resume = polls.get(topic)!;
      polls.delete(topic);
      driver.answer(resume, { outcome: 'unavailable', records: new Uint8Array(0), positions: [] });
      driver.settle();
    },
    /** The clock of the machine is set; timers run on as they were. */
    setClock: (byMs: number): void => {
      world.clockOffMs += byMs;
    },
    /** The disk takes again what it had not taken. */
    write: (): void => {
      world.isWriting = true;
      for (const one of unwritten.splice(0)) write(one);
      driver.settle();
    },
    /** The message under way arrives, unless `result` says otherwise. */
    arrive: (result: Partial<Extract<Self, { kind: 'sent' }>> = {}): void => {
      const { channel, key } = sending.shift()!;
      driver.send({ kind: 'sent', channel, key, outcome: 'delivered', detail: '', ...result });
    },
    /** Time passes, in which the bus answers nothing. */
    wait: (ms: number): void => driver.advance(ms),
    /** Time passes, in which the bus answers each poll that nothing is there. */
    pass: (ms: number): void => {
      const endMs = driver.nowMs + ms;
      while (driver.nowMs < endMs) {
        driver.advance(Math.min(5000, endMs - driver.nowMs));
        for (const topic of [...polls.keys()]) hear(topic as HeardTopic);
      }
    },
    /** A detection that the committee agrees on. */
    commit: (one: ReturnType<typeof detection>, height = 7): void => {
      hear('anomalies', one.value);
      hear('commits', commitBy(0, [one.id], height), commitBy(1, [one.id], height));
    },
  };
};
