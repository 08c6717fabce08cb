/** Notifications despite false messages, floods, restarts and clock changes. */
import { expect, test } from 'vitest';
import { committed, detected, validated } from '#actors/notify/committee.ts';
import { raise } from '#actors/notify/matters.ts';
import { newKept, type State } from '#actors/notify/state.ts';
import { decodeAnomaly, encodeAnomaly } from '#proto/wire/anomaly.ts';
import { admittedBy, answerOf, commitBy, detection, notifier, policy, WEBHOOK } from './world.ts';

const MINUTE_MS = 60_000;

test('a copy of a detection with another severity and type outside its signature changes no message', () => {
  const { hear, commit, pass, sent } = notifier();
  const scan = detection(9);
  const read = decodeAnomaly(scan.value);
  if (!read.ok) throw new Error(read.error.detail);
  hear('anomalies', encodeAnomaly({ ...read.value, severity: 1, type: 'dos' }));
  commit(scan);
  pass(MINUTE_MS);
  expect(sent).toMatchObject([{ severity: 9, facts: { type: 'port scan' } }]);
});

test('a matter that changes all the time is told again after the pause all the same', () => {
  const { hear, pass, sent } = notifier({ repeatMs: MINUTE_MS });
  for (let k = 0; k < 40; k++) {
    hear('policyAcks', answerOf('edge-1', `p${k}`, 'missing-program', 'no nft'));
    pass(4000);
  }
  expect(sent.map(({ change }) => change)).toEqual(['new', 'changed', 'changed']);
});

test('a detection that was never committed, though later ones were, raises no alarm after a restart', () => {
  const before = notifier();
  const lost = detection(6);
  before.hear('anomalies', lost.value);
  before.hear('evidenceRequests', admittedBy(0, lost.id));
  before.pass(1000);
  before.commit(detection(6, { source: '203.0.113.10' }));
  before.pass(5 * MINUTE_MS);
  const after = notifier({}, before.disk);
  after.pass(5 * MINUTE_MS);
  expect([...before.sent, ...after.sent].map(({ kind }) => kind)).toEqual(['incident']);
});

test('a clock that is set back delays no message and no alarm, and messages have its time', () => {
  const { hear, commit, pass, setClock, sent } = notifier();
  commit(detection(5, { source: '203.0.113.10' }));
  pass(MINUTE_MS);
  hear('policyAcks', answerOf('edge-1', 'p1'));
  commit(detection(6));
  setClock(-60 * MINUTE_MS);
  pass(1000);
  hear('policyUpdates', policy('p2'));
  hear('anomalies', detection(6, { source: '203.0.113.11' }).value);
  pass(5 * MINUTE_MS);
  const kinds = sent.map(({ kind }) => kind).toSorted();
  expect(kinds).toEqual(['agent-silent', 'incident', 'incident', 'no-quorum']);
  expect(sent.at(-1)!.atMs).toBeLessThan(sent[0]!.atMs);
});

test('nor does a clock that was set back while the node was down', () => {
  const before = notifier();
  before.setClock(60 * MINUTE_MS);
  before.commit(detection(6));
  before.pass(1000);
  const after = notifier({}, before.disk);
  after.pass(MINUTE_MS);
  expect(after.sent).toHaveLength(1);
});

test('the same attack within repeatMs is one incident, also if that is more than a day', () => {
  const settings = { repeatMs: 7 * 24 * 60 * MINUTE_MS };
  const before = notifier(settings);
  before.commit(detection(6, { packets: 100 }));
  before.pass(10_000);
  const after = notifier(settings, before.disk, 2 * 24 * 60 * MINUTE_MS);
  after.pass(10_000);
  after.commit(detection(6, { packets: 101 }));
  after.pass(10_000);
  expect([before.sent.length, after.sent.length]).toEqual([1, 0]);
});

test('a validator that claims a detection for many heights has one word, and the others are believed', () => {
  const { hear, commit, pass, sent, state } = notifier();
  const scan = detection(6);
  hear('commits', ...[1, 2, 3].map((height) => commitBy(3, [scan.id], height)));
  expect(state.kept.detections.get(scan.id)?.committedBy).toHaveLength(1);
  commit(scan);
  pass(MINUTE_MS);
  expect(sent).toMatchObject([{ facts: { height: 7 } }]);
});

/** Raises more incidents than the actor remembers. It does so directly, to save the cost of signing them. */
const flood = (state: State): void => {
  const news = { kind: 'incident', severity: 3, text: 'a scan', facts: {}, sign: 'scan' } as const;
  for (let k = 0; k < 5010; k++) raise(state, `incident/${k}`, news, state.latestMs);
};

test('a flood of incidents does not make it forget a silent agent', () => {
  const { hear, pass, sent, state } = notifier();
  hear('policyAcks', answerOf('edge-1', 'p1'));
  pass(1000);
  hear('policyUpdates', policy('p2'));
  pass(3 * MINUTE_MS);
  flood(state);
  pass(2 * MINUTE_MS);
  hear('policyAcks', answerOf('edge-1', 'p2'));
  pass(10_000);
  expect(sent.at(-1)).toMatchObject({ kind: 'agent-silent', change: 'over' });
});

test('thousands of retired agents leave room for incidents, and one that was named can still be back', () => {
  const { commit, hear, pass, sent, state } = notifier();
  hear('policyAcks', answerOf('edge-1', 'p1'));
  pass(1000);
  hear('policyUpdates', policy('p2'));
  pass(3 * MINUTE_MS);
  const news = { kind: 'agent-silent', severity: 9, text: '', facts: {}, sign: 'silent' } as const;
  for (let k = 1; k < 5000; k++) raise(state, `silent/${k}`, news, state.latestMs);
  pass(70_000);
  sent.length = 0;
  commit(detection(6));
  commit(detection(5, { source: '203.0.113.10' }));
  hear('policyAcks', answerOf('edge-1', 'p2'));
  pass(10_000);
  expect(sent.map(({ kind, change }) => `${kind} ${change}`)).toEqual([
    'agent-silent over',
    'incident new',
    'incident new',
  ]);
});

test('of a flood in quiet hours the most severe is told afterwards, and all others are counted', () => {
  const { commit, pass, sent, state } = notifier({ quiet: { from: '12:00', to: '12:02' } });
  commit(detection(8));
  flood(state);
  pass(110_000);
  expect(sent).toEqual([]);
  pass(2 * MINUTE_MS);
  expect(sent.filter(({ severity }) => severity === 8)).toHaveLength(1);
  expect(sent.reduce((sum, { facts }) => sum + Number(facts.total ?? 1), 0)).toBe(5011);
});

test('a message that some of its receivers have is not sent again', () => {
  const { commit, pass, sent, answers, state } = notifier();
  answers.push('partial');
  commit(detection(6));
  pass(MINUTE_MS);
  expect([answers, sent, state.kept.queue.size]).toEqual([[], [], 0]);
});

test('the count of dropped messages is not lost when its own message is given up', () => {
  const { commit, pass, sent, answers } = notifier();
  const refusals = (messages: number) => Array(5 * messages).fill('refused');
  answers.push(...refusals(2), 'delivered', ...refusals(1));
  for (const k of [1, 2, 3]) commit(detection(6, { source: `203.0.113.${k}` }));
  pass(20 * MINUTE_MS);
  commit(detection(6));
  pass(MINUTE_MS);
  expect(sent.at(-1)).toMatchObject({ kind: 'left-out', facts: { total: 2 } });
});

test('in a backlog no topic is read far ahead of another, so a detection is still known when its commits are read', () => {
  const { state, hearOld, isFetching, fail, pass } = notifier();
  const scan = detection(9);
  const whole = (value: Uint8Array) => Array(state.reading.subs.commits.maxRecords).fill(value);
  const [detections, commits] = [whole(scan.value), whole(commitBy(0, [scan.id]))];
  const fetching = () => (['anomalies', 'commits'] as const).filter(isFetching);
  hearOld('commits', 100, commits);
  hearOld('anomalies', 200, detections);
  expect(fetching()).toEqual(['commits']);
  pass(1000);
  expect(fetching()).toEqual(['anomalies', 'commits']);

  // A topic that cannot be read holds up no other.
  hearOld('anomalies', 300, detections);
  hearOld('commits', 400, commits);
  expect(fetching()).toEqual(['anomalies']);
  fail('anomalies');
  expect(fetching()).toEqual(['commits']);
});

test('a topic whose old records never end holds up another for five seconds at a time', () => {
  const { state, hearOld, isFetching, wait } = notifier();
  const whole = Array(state.reading.subs.commits.maxRecords).fill(new Uint8Array(1));
  const isReadAfterASecond = (): boolean => {
    hearOld('anomalies', 100, whole);
    wait(1000);
    return isFetching('commits');
  };
  hearOld('anomalies', 100, whole);
  for (const timestampMs of [200, 300]) {
    hearOld('commits', timestampMs, whole);
    expect(Array.from({ length: 5 }, isReadAfterASecond).indexOf(true)).toBe(4);
  }
});

test('a quorum that is back after the node was down for days is told', () => {
  const before = notifier();
  before.hear('anomalies', detection(6).value);
  before.pass(3 * MINUTE_MS);
  const after = notifier({}, before.disk, 3 * 24 * 60 * MINUTE_MS);
  after.pass(10_000);
  after.commit(detection(5));
  after.pass(10_000);
  const ofQuorum = [...before.sent, ...after.sent].filter(({ kind }) => kind === 'no-quorum');
  expect(ofQuorum.map(({ change }) => change)).toEqual(['new', 'over']);
});

test('after an outage in which more detections have waited than are remembered, the newest are told', () => {
  const { hear, pass, sent, state } = notifier();
  const read = decodeAnomaly(detection(3, { source: '203.0.113.10' }).value);
  if (!read.ok) throw new Error(read.error.detail);
  const ids = Array.from({ length: 10_010 }, (_, k) => `d${k}`);
  for (const id of ids) detected(state, { ...read.value, id }, state.latestMs);
  const last = detection(9);
  hear('anomalies', last.value);
  for (const validator of ['v1', 'v2']) committed(state, ids, 7, validator, state.latestMs);
  hear('commits', commitBy(0, [last.id]), commitBy(1, [last.id]));
  pass(10_000);
  expect(sent.map(({ severity }) => severity)).toEqual([9, 3]);
  expect(state.kept.detections.size - state.unheard.size).toBe(10_000);
});

test('of many agents that are back at once, each that was named as silent is named again', () => {
  const { hear, pass, sent } = notifier({ perMinuteMax: 2 });
  const agents = ['a', 'b', 'c', 'd', 'e'];
  hear('policyAcks', ...agents.map((agent) => answerOf(agent, 'p1')));
  pass(1000);
  hear('policyUpdates', policy('p2'));
  pass(5 * MINUTE_MS);
  expect(sent.splice(0).map(({ facts }) => facts.agent ?? facts.total)).toEqual(['a', 'b', 3]);
  hear('policyAcks', answerOf('c', 'p2'), answerOf('d', 'p2'));
  pass(10_000);
  hear('policyAcks', answerOf('a', 'p2'), answerOf('b', 'p2'), answerOf('e', 'p2'));
  pass(3 * MINUTE_MS);
  const back = sent.filter(({ change }) => change === 'over').map(({ facts }) => facts.agent);
  expect(back).toEqual(['c', 'd', 'a', 'b']);
  const summaries = sent.filter(({ kind }) => kind === 'left-out');
  expect(summaries.map(({ facts }) => facts)).toEqual([{ over: 1, total: 1 }]);
});

test('what is too slight for every channel does not use up the limit a minute', () => {
  const webhook = { ...WEBHOOK, severityMin: 7 };
  const { commit, pass, sent } = notifier({ webhook, perMinuteMax: 2 });
  for (const k of [1, 2, 3]) commit(detection(6, { source: `203.0.113.${k}` }));
  pass(10_000);
  commit(detection(9));
  pass(2 * MINUTE_MS);
  expect(sent.map(({ kind, severity }) => [kind, severity])).toEqual([['incident', 9]]);
});

test('an agent that leaves a policy unanswered is told though notify restarts meanwhile', () => {
  const before = notifier();
  before.hear('policyAcks', answerOf('edge-1', 'p1'), answerOf('edge-2', 'p1'));
  before.pass(1000);
  before.hear('policyUpdates', policy('p2'));
  before.hear('policyAcks', answerOf('edge-2', 'p2'));
  before.pass(MINUTE_MS);
  // An agent of the same node was down too, so it gets its full time after the start.
  const after = notifier({}, before.disk, 60 * MINUTE_MS);
  after.pass(MINUTE_MS);
  expect(after.sent).toEqual([]);
  after.pass(2 * MINUTE_MS);
  expect(after.sent).toMatchObject([{ kind: 'agent-silent', facts: { agent: 'edge-1' } }]);
});

test('a policy that is published again after a restart makes no agent silent that has answered it', () => {
  const before = notifier();
  before.hear('policyUpdates', policy('p1'));
  before.hear('policyAcks', answerOf('edge-1', 'p1'));
  before.pass(1000);
  const after = notifier({}, before.disk);
  after.pass(1000);
  after.hear('policyUpdates', policy('p1'));
  after.pass(3 * MINUTE_MS);
  expect(after.sent).toEqual([]);
});

test('an agent that fell silent while the node was down is told, though its last answer is read late', () => {
  const { hearOld, pass, sent } = notifier();
  hearOld('policyUpdates', 100, [policy('p1')]);
  hearOld('policyUpdates', 300, [policy('p2')]);
  hearOld('policyAcks', 200, [answerOf('edge-1', 'p1')]);
  // This one is slow, but it still answers.
  hearOld('policyAcks', 400, [answerOf('edge-2', 'p1')]);
  pass(3 * MINUTE_MS);
  expect(sent).toMatchObject([{ kind: 'agent-silent', facts: { agent: 'edge-1' } }]);
});

test('agents whose silence an earlier release has counted do not hold up incidents when they are back', () => {
  const before = notifier({ perMinuteMax: 2 });
  const agents = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
  before.hear('policyAcks', ...agents.map((agent) => answerOf(agent, 'p1')));
  before.pass(1000);
  before.hear('policyUpdates', policy('p2'));
  before.pass(5 * MINUTE_MS);
  for (const matter of before.disk.matters.values()) delete matter.wasLeftOut;
  const { hear, commit, pass, sent } = notifier({ perMinuteMax: 2 }, before.disk, 10 * MINUTE_MS);
  hear('policyAcks', ...agents.map((agent) => answerOf(agent, 'p2')));
  pass(70_000);
  commit(detection(8));
  pass(10_000);
  expect(sent.at(-1)).toMatchObject({ kind: 'incident' });
});

test.for([false, true])(
  'of too many agents, the one unheard for longest is forgotten (after a restart: %s)',
  (isRestarted) => {
    const disk = newKept();
    const first = notifier({}, disk);
    first.hear('policyAcks', answerOf('edge-1', 'p1'));
    first.pass(1000);
    const retired = { name: 'retired', heardMs: first.state.latestMs, isSilent: true };
    for (let k = 1; k < 10_000; k++) disk.agents.set(`retired ${k}`, retired);
    const second = notifier({}, disk, MINUTE_MS);
    second.hear('policyAcks', answerOf('edge-1', 'p2'));
    second.pass(1000);
    const { hear, state } = isRestarted ? notifier({}, disk, 2 * MINUTE_MS) : second;
    hear('policyAcks', answerOf('edge-2', 'p2'));
    const names = new Set(state.kept.agents.values().map(({ name }) => name));
    expect([state.kept.agents.size, ...names]).toEqual([10_000, 'retired', 'edge-1', 'edge-2']);
  },
);

test('a detection that is committed after a copy of it was rejected is reported once', () => {
  const { state, hear, commit, pass, sent } = notifier();
  const scan = detection(9);
  hear('anomalies', scan.value);
  for (const validator of ['v1', 'v2']) validated(state, scan.id, false, validator, state.latestMs);
  pass(5 * MINUTE_MS);
  expect(sent).toEqual([]);
  commit(scan);
  pass(MINUTE_MS);
  const { committedMs } = state;
  hear('commits', commitBy(2, [scan.id]));
  pass(MINUTE_MS);
  expect(sent).toMatchObject([{ kind: 'incident', change: 'new' }]);
  expect(state.committedMs).toBe(committedMs);
});

test('a rise in severity does not wait for a long gatherMs', () => {
  const { commit, pass, sent } = notifier({ gatherMs: 5 * MINUTE_MS });
  const first = detection(6);
  commit(first);
  pass(4 * MINUTE_MS);
  expect(sent).toEqual([]);
  pass(2 * MINUTE_MS);
  commit(detection(9, { previous: first.id }));
  pass(10_000);
  expect(sent.map(({ severity }) => severity)).toEqual([6, 9]);
});

test('a lower repeatMs also applies to an update that already waits', () => {
  const before = notifier({ repeatMs: 24 * 60 * MINUTE_MS });
  for (const id of ['p1', 'p2']) {
    before.hear('policyAcks', answerOf('edge-1', id, 'missing-program', 'no nft'));
    before.pass(10_000);
  }
  const after = notifier({ repeatMs: 3 * MINUTE_MS }, before.disk, MINUTE_MS);
  after.pass(MINUTE_MS);
  expect(after.sent).toEqual([]);
  after.pass(2 * MINUTE_MS);
  expect(after.sent).toMatchObject([{ change: 'changed' }]);
});

test('a lower gatherMs also applies to a first message that already waits', () => {
  const before = notifier({ gatherMs: 10 * MINUTE_MS });
  before.commit(detection(6));
  before.pass(10_000);
  const after = notifier({}, before.disk, MINUTE_MS);
  after.pass(10_000);
  expect(after.sent).toMatchObject([{ change: 'new' }]);
});
