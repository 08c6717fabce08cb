import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { config } from '#actors/notify/config.ts';
import { createCore } from '#actors/notify/core.ts';
import { type Commands, newKept, type Self } from '#actors/notify/state.ts';
import { crypto } from '#native/crypto.ts';
import { holderOf } from '#proto/ack-codes.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { type Recorded, recorder } from '#runtime/recorder.ts';
import { lostFunctions } from '#test/kit/actors/replayable.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { admittedBy, answerOf, commitBy, detection, notifier, policy, WEBHOOK } from './world.ts';

const MINUTE_MS = 60_000;

test('an incident is told when f+1 validators have committed it, and not on the word of one', () => {
  const { hear, pass, sent } = notifier();
  const scan = detection(6);
  hear('anomalies', scan.value);
  hear('commits', commitBy(0, [scan.id]), commitBy(0, [scan.id]));
  pass(MINUTE_MS);
  expect(sent).toEqual([]);
  hear('commits', commitBy(1, [scan.id]));
  pass(MINUTE_MS);
  expect(sent).toHaveLength(1);
  expect(sent[0]).toMatchObject({
    ...{ kind: 'incident', change: 'new', severity: 6 },
    text: 'port scan from 203.0.113.9 to 10.0.0.1, severity 6',
    facts: { source: '203.0.113.9', target: '10.0.0.1', height: 7 },
  });
});

test('an incident without one source is not said to come from many', () => {
  const { commit, pass, sent } = notifier();
  commit(detection(6, { source: '' }, 'dos'));
  pass(MINUTE_MS);
  expect(sent[0]?.text).toContain('from several sources (or a protected one) to 10.0.0.1');
});

test('the word of validators may come before the detection', () => {
  const { hear, pass, sent } = notifier();
  const scan = detection(6);
  hear('commits', commitBy(0, [scan.id]), commitBy(1, [scan.id]));
  hear('anomalies', scan.value);
  pass(MINUTE_MS);
  expect(sent).toHaveLength(1);
});

test('a detection whose text was altered is not told, whoever commits it', () => {
  const { commit, pass, sent } = notifier();
  const { id, value } = detection(6);
  const at = Buffer.from(value).indexOf('203.0.113.9');
  const altered = Uint8Array.from(value);
  altered[at] = '9'.charCodeAt(0);
  commit({ id, value: altered });
  pass(MINUTE_MS);
  expect(sent).toEqual([]);
});

test('an incident that grows is one message, and another one only when people would notice a difference', () => {
  const { commit, pass, sent } = notifier({ repeatMs: 10 * MINUTE_MS });
  const first = detection(6, { packets: 100 });
  const previous = first.id;
  commit(first);
  commit(detection(6, { packets: 150, previous }));
  pass(20 * MINUTE_MS);
  expect(sent).toHaveLength(1);
  commit(detection(6, { packets: 200, previous }));
  pass(20 * MINUTE_MS);
  expect(sent).toHaveLength(1);
  commit(detection(6, { packets: 5000, previous }));
  pass(20 * MINUTE_MS);
  expect(sent.map(({ change }) => change)).toEqual(['new', 'changed']);
  expect(new Set(sent.map(({ matter }) => matter)).size).toBe(1);
});

test('an attack that a restarted detector reports anew is the same incident; after a pause it is a new one', () => {
  const { commit, pass, sent } = notifier();
  commit(detection(6, { packets: 100 }));
  pass(MINUTE_MS);
  commit(detection(6, { packets: 101 }));
  pass(20 * MINUTE_MS);
  expect(sent).toHaveLength(1);
  commit(detection(6, { packets: 102 }));
  pass(MINUTE_MS);
  expect(sent.map(({ change }) => change)).toEqual(['new', 'new']);
});

test('what got worse is told at once, other changes after the pause', () => {
  const { commit, pass, sent } = notifier({ repeatMs: 10 * MINUTE_MS });
  const first = detection(6);
  const previous = first.id;
  commit(first);
  pass(MINUTE_MS);
  commit(detection(6, { packets: 5000, previous }));
  pass(MINUTE_MS);
  expect(sent).toHaveLength(1);
  commit(detection(9, { packets: 6000, previous }));
  pass(MINUTE_MS);
  expect(sent.map(({ severity }) => severity)).toEqual([6, 9]);
});

test('policies that an agent holds, took back or refuses are told by agent and cause', () => {
  const { hear, pass, sent } = notifier();
  hear('policyAcks', answerOf('edge-1', 'p0'));
  hear('policyAcks', answerOf('edge-1', 'p1', 'too-many-peers', 'too many'));
  hear('policyAcks', answerOf('edge-1', 'p2', 'too-many-peers', 'too many'));
  hear('policyAcks', answerOf('edge-1', 'p2', 'too-many-peers', 'too many'));
  hear('policyAcks', answerOf('edge-1', 'p3', 'harms-known-clients', 'it stopped 900 packets'));
  hear('policyAcks', answerOf('edge-2', 'p4', 'missing-program', 'no nft'));
  hear('policyAcks', answerOf('edge-2', 'p5', 'not-canary', 'for canaries'));
  pass(MINUTE_MS);
  expect(sent.map(({ kind, facts }) => [kind, facts.agent, facts.policies])).toEqual([
    ['policy-taken-back', 'edge-1', 1],
    ['agent-refuses', 'edge-2', 1],
    ['policy-held', 'edge-1', 2],
  ]);
});

test('a message about a held policy does not count those of earlier messages as held', () => {
  const { hear, pass, sent } = notifier();
  for (const ids of [['p1', 'p2'], ['p3'], ['p4', 'p5']]) {
    hear('policyAcks', ...ids.map((id) => answerOf('edge-1', id, 'too-many-peers', 'too many')));
    pass(11 * MINUTE_MS);
  }
  expect(sent.map(({ text, facts }) => [/and \d+ more/.exec(text)?.[0], facts.policies])).toEqual([
    ['and 1 more', 2],
    [undefined, 3],
    ['and 1 more', 5],
  ]);
});

test('a removal that has failed is not told as a policy that is not enforced', () => {
  const { hear, pass, sent } = notifier();
  hear('policyAcks', answerOf('edge-1', 'p1', 'rejected', 'busy'));
  hear('policyAcks', answerOf('edge-1', 'p2', 'rejected', 'not removed: busy'));
  pass(MINUTE_MS);
  expect(sent.map(({ text }) => text)).toEqual([
    'agent edge-1 does not enforce policy p1 (rejected: busy)',
    'agent edge-1 may still enforce the removed policy p2 (rejected: not removed: busy)',
  ]);
});

test('a bad copy is not told as a policy that is not enforced', () => {
  const { hear, pass, sent } = notifier();
  hear('policyAcks', answerOf('edge-1', 'p1'), answerOf('edge-1', 'p1', 'bad-signature', 'forged'));
  pass(MINUTE_MS);
  expect(sent.map(({ kind, text }) => [kind, text])).toEqual([
    ['agent-refuses', 'agent edge-1 has refused a message about policy p1 (bad-signature: forged)'],
  ]);
});

test('every code with which a policy is held, as the page on error codes lists them, is told as such', () => {
  const page = readFileSync(path.join(ROOT, 'docs', 'error-codes.md'), 'utf8');
  const section = page.split('### Held until somebody approves')[1]!.split('\n### ')[0]!;
  const named = [...section.matchAll(/`([a-z]+(?:-[a-z]+)+)`/g)].map(([, code]) => code!);
  expect(named.length).toBeGreaterThan(5);
  expect(named.filter((code) => holderOf(code) === undefined)).toEqual([]);
});

test('an agent that no longer answers is told once, and once that it answers again', () => {
  const { hear, pass, sent } = notifier();
  hear('policyAcks', answerOf('edge-1', 'p1'), answerOf('edge-2', 'p1'));
  pass(10 * MINUTE_MS);
  expect(sent).toEqual([]);
  hear('policyUpdates', policy('p2'));
  hear('policyAcks', answerOf('edge-2', 'p2'));
  pass(10 * MINUTE_MS);
  hear('policyUpdates', policy('p3'));
  hear('policyAcks', answerOf('edge-2', 'p3'));
  pass(10 * MINUTE_MS);
  expect(sent.map(({ kind, facts }) => [kind, facts.agent])).toEqual([['agent-silent', 'edge-1']]);
  hear('policyAcks', answerOf('edge-1', 'p3'));
  pass(MINUTE_MS);
  expect(sent.at(-1)).toMatchObject({ change: 'over', text: 'agent edge-1 answers again' });
});

test('an agent that was away for days is told when it is back', () => {
  const { hear, pass, sent, state } = notifier();
  hear('policyAcks', answerOf('edge-1', 'p1'));
  pass(1000);
  hear('policyUpdates', policy('p2'));
  pass(5 * MINUTE_MS);
  expect(sent).toHaveLength(1);
  for (const matter of state.kept.matters.values()) matter.changedMs -= 3 * 24 * 60 * MINUTE_MS;
  pass(MINUTE_MS);
  hear('policyAcks', answerOf('edge-1', 'p2'));
  pass(MINUTE_MS);
  expect(sent.at(-1)).toMatchObject({ kind: 'agent-silent', change: 'over' });
});

test('a long topic is not read at the first start, and is no lag of its group', () => {
  const core = createCore(crypto);
  const state = core.init(config.parse({}));
  const fx = recorder<Self, Commands>();
  const at = { positions: [4], lastRead: [] };
  const bookmarks = { commits: at, anomalies: at, evidenceRequests: at, policyUpdates: at };
  const opened = { genesis: testGenesis(), kept: newKept(), uptimeMs: 0 };
  core.step(state, { kind: 'opened', ...opened, bookmarks }, fx, 1);
  const asked = fx.take().filter(({ effect }) => effect === 'ask');
  const topicOf = ({ message }: Recorded) => (message as { topic: string }).topic;
  const [question, ...others] = asked.filter((one) => topicOf(one) === TOPICS.policyAcks);
  expect([question?.message, others]).toMatchObject([{ kind: 'ends' }, []]);
  core.step(state, { kind: 'saved', records: [], seq: 0 }, fx, 1);
  const result = { ok: true, value: { ends: [7e5, 0], committed: [0, 0] } } as const;
  core.step(state, { kind: 'ends', topic: 'policyAcks', result }, fx, 2);
  const said = fx.take().map(({ message }) => message);
  expect(said).toContainEqual(expect.objectContaining({ kind: 'commit', positions: [7e5, 0] }));
  expect(said).toContainEqual(expect.objectContaining({ kind: 'fetch', positions: [7e5, 0] }));
  core.step(state, { kind: 'save' }, fx, 3);
  const records = [7e5 - 1, -1].map((offset, partition) => ({ partition, offset }));
  expect(fx.take()).toMatchObject([{ command: 'save', argument: { records } }]);
});

test('an answer that is read before its policy counts', () => {
  const { hear, pass, sent } = notifier();
  hear('policyAcks', answerOf('edge-1', 'p1'));
  pass(1000);
  hear('policyUpdates', policy('p1'));
  pass(10 * MINUTE_MS);
  expect(sent).toEqual([]);
});

test('a committee that admits detections and commits nothing has lost its quorum, until it commits again', () => {
  const { hear, commit, pass, sent } = notifier();
  const scan = detection(6);
  hear('anomalies', scan.value);
  hear('evidenceRequests', admittedBy(0, scan.id));
  pass(MINUTE_MS);
  expect(sent).toEqual([]);
  pass(5 * MINUTE_MS);
  expect(sent.map(({ kind, severity }) => [kind, severity])).toEqual([['no-quorum', 10]]);
  commit(detection(5));
  pass(MINUTE_MS);
  const over = sent.find(({ change }) => change === 'over');
  expect(over).toMatchObject({ kind: 'no-quorum', text: 'the validators commit again' });
});

test('beyond the limit a minute the most severe are told, and the others counted', () => {
  const { commit, pass, sent } = notifier({ perMinuteMax: 3 });
  for (let k = 0; k < 10; k++) commit(detection(1 + k, { source: `203.0.113.${k}` }));
  pass(30_000);
  expect(sent.map(({ severity }) => severity)).toEqual([10, 9, 8]);
  pass(MINUTE_MS);
  expect(sent).toHaveLength(4);
  expect(sent[3]).toMatchObject({
    kind: 'left-out',
    severity: 7,
    facts: { total: 7, incident: 7 },
  });
  expect(sent[3]!.text).toContain('from 203.0.113.6 ');
  pass(10 * MINUTE_MS);
  expect(sent).toHaveLength(4);
});

test('in quiet hours only the most severe is told; the rest waits for their end', () => {
  // It is 12:00 UTC: 13:00 in Berlin in January.
  const quiet = { from: '12:30', to: '13:30', zone: 'Europe/Berlin' };
  const { commit, pass, sent } = notifier({ quiet });
  commit(detection(6));
  commit(detection(9, { source: '203.0.113.10' }));
  pass(20 * MINUTE_MS);
  expect(sent.map(({ severity }) => severity)).toEqual([9]);
  pass(11 * MINUTE_MS);
  expect(sent.map(({ severity }) => severity)).toEqual([9, 6]);
  expect(sent[0]!.text).toMatch(/severity 9$/);
  expect(sent[1]!.text).toMatch(/severity 6 \(as of 2026-01-15 12:00 UTC\)$/);
});

test('what a channel did not take is tried again, later each time, and delivered once', () => {
  const { commit, pass, sent, answers } = notifier();
  answers.push('failed', 'failed', 'failed');
  commit(detection(6));
  pass(10_000);
  expect(sent).toEqual([]);
  pass(MINUTE_MS);
  expect(sent).toHaveLength(1);
  expect(answers).toEqual([]);
});

test.for([
  [MINUTE_MS, MINUTE_MS],
  [600 * MINUTE_MS, 5 * MINUTE_MS],
] as const)('a receiver that asks for a pause of %i ms gets one of %i ms', ([asked, granted]) => {
  const { commit, pass, sent, answers, world } = notifier();
  answers.push('failed');
  world.retryAfterMs = asked;
  commit(detection(6));
  pass(granted);
  expect([answers, sent]).toEqual([[], []]);
  pass(10_000);
  expect(sent).toHaveLength(1);
});

test('a message that its receiver refuses again and again holds up no other', () => {
  const { commit, pass, sent, answers } = notifier();
  answers.push('refused', 'refused', 'refused', 'refused', 'refused');
  commit(detection(7));
  commit(detection(6, { source: '203.0.113.10' }));
  pass(5 * MINUTE_MS);
  expect(sent.map(({ severity, kind }) => [severity, kind])).toEqual([
    [6, 'incident'],
    [10, 'left-out'],
  ]);
  expect(sent[1]!.text).toContain('rejected');
});

test('a full queue drops the least severe first, and says how many', () => {
  const { commit, pass, sent, sending, world, state } = notifier({
    ...{ queueMax: 10, perMinuteMax: 1000 },
  });
  world.isUp = false;
  for (let k = 0; k < 30; k++) commit(detection(1 + (k % 10), { source: `203.0.113.${k}` }));
  pass(MINUTE_MS);
  expect(state.kept.queue.size).toBe(10);
  const kept = [...state.kept.queue.values()].map(({ notice }) => notice.severity);
  expect(Math.min(...kept)).toBe(7);
  world.isUp = true;
  expect(sending).toHaveLength(1);
  const again = notifier({ queueMax: 10 }, state.kept);
  again.pass(MINUTE_MS);
  expect(again.sent).toHaveLength(11);
  expect(again.sent.find(({ kind }) => kind === 'left-out')?.text).toMatch(
    /^20 messages were dropped/,
  );
  expect(sent).toEqual([]);
});

test('a restart sends what was waiting, and repeats nothing that was told', () => {
  const before = notifier();
  before.commit(detection(6));
  before.pass(MINUTE_MS);
  expect(before.sent).toHaveLength(1);
  before.world.isUp = false;
  before.commit(detection(7, { source: '203.0.113.10' }));
  before.pass(MINUTE_MS);
  const after = notifier({}, before.disk);
  after.commit(detection(6));
  after.pass(20 * MINUTE_MS);
  expect(after.sent.map(({ id }) => id)).toEqual(before.sending.map(({ notice }) => notice.id));
});

test('nothing is sent before it is on the disk', () => {
  const { commit, pass, write, arrive, sending, world } = notifier();
  world.isUp = false;
  commit(detection(6));
  pass(MINUTE_MS);
  world.isWriting = false;
  commit(detection(7, { source: '203.0.113.10' }));
  pass(MINUTE_MS);
  arrive();
  expect(sending).toEqual([]);
  write();
  pass(1000);
  expect(sending.map(({ notice }) => notice.severity)).toEqual([7]);
});

test('what waits for a channel that is no longer configured is given up, also on the disk', () => {
  const before = notifier();
  before.world.isUp = false;
  before.commit(detection(6));
  before.pass(MINUTE_MS);
  expect(before.disk.queue.size).toBe(1);
  const after = notifier({ webhook: undefined }, before.disk);
  after.pass(MINUTE_MS);
  expect(after.disk.queue.size).toBe(0);
});

test('each channel gets what is severe enough for it, and one that is away holds up no other', () => {
  const slack = { urlFile: 'hook', severityMin: 8 };
  const { commit, pass, sent, away } = notifier({ slack });
  away.add('webhook');
  commit(detection(6));
  commit(detection(9, { source: '203.0.113.10' }));
  pass(MINUTE_MS);
  expect(sent.map(({ severity }) => severity)).toEqual([9]);
  away.delete('webhook');
  pass(5 * MINUTE_MS);
  expect(sent.map(({ severity }) => severity)).toEqual([9, 9, 6]);
});

test('without a channel nothing is queued', () => {
  const { commit, pass, state } = notifier({ webhook: undefined });
  commit(detection(10));
  pass(MINUTE_MS);
  expect(state.kept.queue.size).toBe(0);
});

test('what it holds can be brought back from a crash report', () => {
  const { commit, state } = notifier();
  commit(detection(6));
  const settings = config.parse({ webhook: WEBHOOK });
  expect(lostFunctions(createCore(crypto), settings, state)).toEqual([]);
});
