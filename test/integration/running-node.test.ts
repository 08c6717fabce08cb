/** What a running node shows: to its API, to the commands that look inside, and on its disks after the stop. */

import { readFileSync, rmSync } from 'node:fs';
import path, { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { z } from 'zod';
import { OPERATIONS, type Operation } from '#actors/api/requests/operations.ts';
import type {
  AnomalyList,
  BlockPage,
  BlockView,
  EvidenceList,
  OverviewView,
  PolicyDetail,
  PolicyList,
  RootView,
  StateView,
  ValidatorList,
} from '#actors/api/views.ts';
import type { Explanation } from '#actors/ensemble/explain/explanation.ts';
import { openDatabase } from '#actors/persistence/database.ts';
import { CHAIN_FILE, openChainFile } from '#native/chain-file.ts';
import { crypto } from '#native/crypto.ts';
import { fromHex, hex, utf8 } from '#proto/bytes.ts';
import { verifyCommitProof } from '#proto/commit-proof.ts';
import { blockOf } from '#proto/consensus/committed.ts';
import { genesisCommittee, parseGenesis } from '#proto/genesis.ts';
import { verifyProof } from '#proto/merkle.ts';
import { TOTALS_KEY } from '#proto/state.ts';
import { stagesOf } from '#runtime/metrics/snapshot.ts';
import type { Span } from '#runtime/trace/sightings.ts';
import { type Hop, traceTrees } from '#runtime/trace/tree.ts';
import { until } from '#test/kit/actors/system.ts';
import { answerOf } from '#test/kit/api/answer.ts';
import { crowd } from '#test/kit/api/crowd.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { fatesOf } from '#test/kit/node/fates.ts';
import { ONE_DETECTION_THREAD } from '#test/kit/node/few-threads.ts';
import { LITTLE_TRAFFIC, type LocalNode, startLocal } from '#test/kit/node/local-node.ts';
import { cybermesh, ROOT } from '#test/kit/node/processes.ts';

const dataDir = freshFolder();
let node: LocalNode;
const base = (): string => `http://127.0.0.1:${node.apiPort}/api/v1`;
const get = <T>(path: string): Promise<T> => answerOf<T>(base() + path);
const stages = () => stagesOf(node.system.snapshot());

/** The tests run in sequence on one node, which has acknowledged policies for synthetic traffic. */
beforeAll(async () => {
  const attacks = 'detection.telemetry.config.source.attackPauseS=1';
  const set = [...ONE_DETECTION_THREAD, LITTLE_TRAFFIC, 'node.trace.ratio=1', attacks];
  node = await startLocal(dataDir, set);
  await until(() => stages().acked > 0);
  // The validator behind the API may lag behind the one whose policies were acknowledged first.
  await until(async () => (await get<RootView>('/state/root')).height >= 3);
});
afterAll(async () => {
  await node.system.stop();
  rmSync(dataDir, { recursive: true, force: true });
});

test('synthetic traffic goes from packets to acknowledged policies, through every stage', async () => {
  // Windows raise alerts before the attack's flows have ended, so the flow count rises later.
  await until(() => stages().flows > 0);
  expect(Object.entries(stages()).filter(([, count]) => count === 0)).toEqual([['rejected', 0]]);
});

test('while a thousand clients ask at once, slow ones among them, detections are agreed on and enforced', async () => {
  const { restarts } = await get<OverviewView>('/dashboard/overview');
  const clients = crowd(node.apiPort, 1000);
  // An API that keeps up refuses nobody, so only the served are counted.
  await until(() => clients.served() > 100);
  const before = stages();
  await until(() => {
    const now = stages();
    return now.detections > before.detections && now.acked > before.acked;
  });
  await clients.end();
  expect((await get<OverviewView>('/dashboard/overview')).restarts).toBe(restarts);
});

test('the node is healthy and ready', async () => {
  expect(await get('/health')).toMatchObject({ status: 'ok' });
  const ready = await get<{ readonly height: number }>('/ready');
  expect(ready.height).toBeGreaterThan(0);
});

test('the pages of blocks are the heights from 1 to the head, each the parent of the next', async () => {
  const blocks: BlockPage['blocks'][number][] = [];
  let next: string | null = '/blocks?limit=3';
  while (next !== null && blocks.length < 30) {
    const page: BlockPage = await get(next);
    blocks.push(...page.blocks);
    next = page.next?.replace('/api/v1', '') ?? null;
  }
  expect(blocks.map((one) => one.height)).toEqual(blocks.map((_, k) => k + 1));
  const second = await get<BlockView>('/blocks/2');
  expect(second.header.parentHash).toBe(blocks[0]?.hash);
  const latest = await get<BlockView>('/blocks/latest');
  expect(latest.header.height).toBeGreaterThanOrEqual(blocks.length);
});

test('the state root is that of the header at its height', async () => {
  const root = await get<RootView>('/state/root');
  const block = await get<BlockView>(`/blocks/${root.height}`);
  expect([root.root, root.blockHash]).toEqual([block.header.stateRoot, block.hash]);
});

test('a value of the state verifies under the root', async () => {
  const view = await get<StateView>(`/state/${TOTALS_KEY}`);
  const { siblings } = view.proof;
  const merkle = { siblings: siblings.map(fromHex), other: null };
  const value = fromHex(view.valueHex);
  expect(verifyProof(fromHex(view.root), TOTALS_KEY, value, merkle, crypto)).toBe(true);
  const block = await get<BlockView>(`/blocks/${view.height}`);
  expect(view.root).toBe(block.header.stateRoot);
});

test('every answer to a reading request has the form that openapi.json promises', async () => {
  const [{ id: anomaly } = { id: '' }] = (await get<AnomalyList>('/anomalies?state=committed'))
    .anomalies;
  const [{ id: policy } = { id: '' }] = (await get<PolicyList>('/policies')).policies;
  const [{ id: evidence } = { id: '' }] = (await get<EvidenceList>('/evidence')).evidence;
  const [{ trace } = { trace: '' }] = await node.system.inside.traces(1);
  const filled = (path: string): string =>
    path
      .replace('/runtime/traces/:id', `/runtime/traces/${trace}`)
      .replace('/policies/acks', `/policies/acks?policy=${policy}`)
      .replace('/anomalies/:id', `/anomalies/${anomaly}`)
      .replace('/policies/:id', `/policies/${policy}`)
      .replace('/evidence/:id', `/evidence/${evidence}`)
      .replace('/validators/:id', '/validators/v2')
      .replace(':height', '1')
      .replace('*', TOTALS_KEY);
  const wrong: object[] = [];
  for (const [name, { answer, type }] of Object.entries<Operation>(OPERATIONS)) {
    if (!name.startsWith('GET ') || type !== undefined) continue;
    if (name === 'GET /audit') continue; // This route needs authorization.
    const schema = answer as unknown as z.ZodType;
    const checked = schema.safeParse(await get(filled(name.slice('GET '.length))));
    if (!checked.success) wrong.push({ name, issues: checked.error.issues });
  }
  expect(wrong).toEqual([]);
});

test('four validators, connected, one of them leading', async () => {
  const { validators } = await get<ValidatorList>('/validators');
  expect(validators.map((one) => one.name).sort()).toEqual(['v1', 'v2', 'v3', 'v4']);
  expect(validators.every((one) => one.connected)).toBe(true);
  expect(validators.filter((one) => one.leader)).toHaveLength(1);
  expect((await fetch(`${base()}/validators/v9`)).status).toBe(404);
});

test('every policy shown as active proves itself against the genesis file', async () => {
  const { policies } = await get<PolicyList>('/policies?active=true');
  expect(policies.length).toBeGreaterThan(0);
  const parsed = parseGenesis(readFileSync(join(dataDir, 'genesis.json')));
  if (!parsed.ok) throw new Error(parsed.error);
  const trust = { committee: genesisCommittee(parsed.value, crypto), crypto };
  for (const { id } of policies) {
    const { rule, proof } = await get<PolicyDetail>(`/policies/${id}`);
    const claim = { policyId: id, action: 'add', ruleData: utf8(rule) };
    const bytes = Buffer.from(proof.commitProof.base64, 'base64');
    expect(verifyCommitProof(bytes, trust, claim).ok).toBe(true);
  }
});

test('anomalies are filtered by state, and each is found by its id', async () => {
  const { anomalies } = await get<AnomalyList>('/anomalies?state=committed');
  expect(anomalies.length).toBeGreaterThan(0);
  for (const one of anomalies as readonly { readonly id: string; readonly state: string }[]) {
    expect(one.state).toBe('COMMITTED');
    expect(await get(`/anomalies/${one.id}`)).toMatchObject({ id: one.id });
  }
});

test('the overview has every part in one answer, once SQL has opened', async () => {
  const view = await until(async () => {
    const seen = await get<OverviewView>('/dashboard/overview');
    return seen.missing.length === 0 && seen;
  });
  expect(view.stages.committed).toBeGreaterThan(0);
  expect(view.blocks?.length).toBeGreaterThan(0);
  expect(view.consensus?.silent).toEqual([]);
});

test('metrics have a type line for every family and no line twice', async () => {
  const text = await (await fetch(`${base()}/metrics`)).text();
  const lines = text.trimEnd().split('\n');
  const samples = lines.filter((line) => !line.startsWith('#'));
  const keys = samples.map((line) => line.slice(0, line.lastIndexOf(' ')));
  expect(new Set(keys).size).toBe(keys.length);
  const types = lines
    .filter((line) => line.startsWith('# TYPE '))
    .map((line) => line.split(' ')[2]);
  for (const key of keys) {
    const family = key.split('{')[0]!.replace(/_(?:bucket|sum|count)$/, '');
    expect(types.some((type) => type === family || type === key.split('{')[0])).toBe(true);
  }
});

/** Whether a span shows this actor handling a message of this kind. */
const has = (spans: readonly Span[], actor: string, kind: string): boolean =>
  spans.some((span) => span.actor.endsWith(actor) && span.kind === kind);

const depthOf = (hop: Hop): number => 1 + Math.max(0, ...hop.next.map(depthOf));

/** The actor and message kind of each stage in a trace, from the packets to the acknowledgement. */
const WAY = [
  ['detection.telemetry', 'read'],
  ['detection.features', 'packets'],
  ['detection.ensemble', 'batch'],
  ['detection.signer', 'detection'],
  ['bus', 'publish'],
  ['.ingest', 'fetched'],
  ['.replica', 'pending'],
  ['.replica', 'heard.proposal'],
  ['.replica', 'heard.vote'],
  ['.executor', 'commit'],
  ['.dispatch', 'blocks'],
  ['enforcer', 'fetched'],
  ['feedback', 'fetched'],
] as const;

test('each metric that is worth an alert is there before anything goes wrong', async () => {
  const page = readFileSync(`${ROOT}/docs/observability.md`, 'utf8');
  const text = await (await fetch(`${base()}/metrics`)).text();
  const names = page.match(/(?<=^\| `)cybermesh_\w+/gm)!;
  expect(names.filter((name) => !text.includes(`\n${name}{`))).toEqual([]);
});

test('the detector has the thresholds that feedback has learned', async () => {
  const inForce = /^cybermesh_ensemble_threshold_port_scan\{[^}]*\} 0\.7$/m;
  await until(async () => inForce.test(await (await fetch(`${base()}/metrics`)).text()));
});

test('a trace is one tree from the telemetry to the acknowledgement, across actors, io, the bus and libp2p', async () => {
  const { inside } = node.system;
  const spans = await until(
    async () => {
      for (const { trace } of await inside.traces(10)) {
        const own = await inside.spansOf(trace);
        if (WAY.every(([actor, kind]) => has(own, actor, kind))) return own;
      }
      return undefined;
    },
    120_000,
    250,
  );
  const trees = traceTrees(spans);
  expect(trees).toHaveLength(1);
  const { roots } = trees[0]!;
  const began = roots.filter(({ span }) => span.parent === '');
  // The root is the step that requested the batch. It started the source, read the previous batch, or handled a
  // batch's completion.
  expect(
    began.map(({ span, next }) => [span.actor, next[0]?.span.actor, next[0]?.span.kind]),
  ).toEqual([['detection.telemetry', 'detection.telemetry', 'read']]);
  expect(depthOf(began[0]!)).toBeGreaterThan(WAY.length);
  // The parent span of each received vote belongs to another replica.
  const heard = spans.filter(({ kind }) => kind === 'heard.vote');
  const byId = new Map(spans.map((span) => [span.span, span]));
  for (const { parent, actor } of heard) {
    const sender = byId.get(parent);
    expect(sender?.actor).toMatch(/\.replica$/);
    expect(sender?.actor).not.toBe(actor);
  }
});

test('explain tells an incident of the node from its packets to its agent, by any of its ids', async () => {
  type Explained = Omit<Explanation, 'seen'> & { readonly seen: { readonly packets: number } };
  const explained = async (id: string): Promise<Explained> => {
    const done = await commandLine('explain', id, '--data', dataDir, '-o', 'json');
    expect(done).toMatchObject({ code: 0, err: '' });
    return JSON.parse(done.out) as Explained;
  };
  const { policies } = await get<PolicyList>('/policies?active=true');
  const policy = policies.find(({ anomaly }) => anomaly !== '')!;
  // Evidence is committed a moment after the detection.
  const byPolicy = await until(async () => {
    const told = await explained(policy.id);
    return told.seen !== null && told;
  });
  expect(byPolicy.seen.packets).toBeGreaterThan(0);
  const passed = byPolicy.engines.flatMap((engine) => engine.passed);
  expect(passed.length).toBeGreaterThan(0);
  expect(passed.every(({ value, limit }) => value >= limit)).toBe(true);
  expect(byPolicy.alternatives.length).toBeGreaterThan(0);
  expect(byPolicy.committee.join(' ')).toContain(`Policy ${policy.id}: ${policy.action}`);
  expect(byPolicy.agents.join(' ')).toContain('the noop backend changes no firewall');
  const byAnomaly = await explained(policy.anomaly.slice(0, 13));
  expect(byAnomaly).toMatchObject({ kind: 'anomaly', id: policy.anomaly, seen: byPolicy.seen });
  const { code, out, err } = await commandLine('explain', 'none-such', '--data', dataDir);
  expect([code, out, err]).toEqual([1, '', expect.stringContaining('has the id none-such')]);
});

test('replay comes to what the detector has signed, to the byte, with the rules asked once more', async () => {
  const { policies } = await get<PolicyList>('/policies?active=true');
  const ids = policies.flatMap(({ anomaly }) => (anomaly === '' ? [] : [anomaly]));
  // The API knows a policy a moment before its anomaly, and evidence is committed a moment after the detection.
  const replayed = async (id: string) =>
    until(async () => {
      const { out } = await commandLine('replay', id, '--data', dataDir, '-o', 'json');
      const answer = JSON.parse(out);
      return 'same' in answer && answer;
    });
  const told = [];
  for (const id of ids.slice(0, 3)) told.push(await replayed(id));
  for (const one of told) expect(one).toMatchObject({ same: true, differences: [] });
  expect(told.flatMap(({ judged }) => judged)).toContain('rules');
});

/** The lines of the first shell block of a page. */
const linesOfPage = (page: string): string[] => {
  const text = readFileSync(path.join(ROOT, 'docs', page), 'utf8');
  return /```sh\n([\s\S]*?)```/.exec(text)![1]!.trim().split('\n');
};

/** The commands with which the page on observability begins, word by word. */
const commandsOfPage = (): string[][] =>
  linesOfPage('observability.md').flatMap((line) => {
    const words = /^node runtime ([^#]*)/.exec(line)?.[1]?.trim().split(/\s+/);
    return words === undefined ? [] : [words];
  });

test('what the page on observability begins with works on a running node', async () => {
  const commands = commandsOfPage();
  const names = ['console', 'top', 'trace', 'trace', 'trace', 'trace', 'inspect', 'suspend'];
  expect(commands.map(([name]) => name)).toEqual(names);
  const { system } = node;
  const [{ trace } = { trace: '' }] = await system.inside.traces(1);
  for (const words of commands) {
    const own = words.map((word) => (/^[0-9a-f]{8}$/.test(word) ? trace.slice(0, 8) : word));
    const line = [...own, '--data', dataDir];
    // The console reads standard input to its end, so it runs in a separate process.
    if (words[0] === 'console')
      expect(await cybermesh(line)).toMatchObject({ code: 0, stderr: '' });
    else expect(await commandLine(...line)).toMatchObject({ code: 0, err: '' });
  }
  await system.inside.resume('enforcer');
});

test('the requests with which the page on the API begins are answered by a running node', async () => {
  const urls = linesOfPage('api.md').map((line) => /http[^' ]+/.exec(line)![0]);
  expect(urls).toHaveLength(2);
  for (const url of urls) {
    const asked = new URL(url);
    asked.port = String(node.apiPort);
    const answer = await fetch(asked);
    expect([answer.status, await answer.json()]).toMatchObject([200, {}]);
  }
});

test('after the stop nothing is forked, doubled or invented, and SQL holds what the chain held at its height', async () => {
  await node.system.stop();
  const { forks, twice, invented } = fatesOf(dataDir);
  expect({ forks, twice, invented }).toEqual({ forks: [], twice: [], invented: [] });
  const chain = openChainFile(join(dataDir, 'v1', 'executor', CHAIN_FILE));
  const blocks = [...chain.blocks()].map((one) => blockOf(one));
  chain.close();
  const database = await openDatabase({
    url: 'embedded',
    folder: join(dataDir, 'persistence', 'pglite'),
    connectionsMax: 1,
    statementTimeoutMs: 20_000,
    retriesMax: 3,
    onError: () => {},
  });
  const { rows } = await database.query(
    `SELECT (SELECT count(*) FROM blocks) AS blocks, (SELECT count(*) FROM transactions) AS txs,
       (SELECT state_root FROM state_versions ORDER BY height DESC LIMIT 1) AS root`,
  );
  await database.close();
  // On a busy machine the last blocks reach SQL only after the next start.
  const inSql = blocks.slice(0, Number(rows[0]?.blocks));
  expect(inSql.length).toBeGreaterThan(0);
  expect(Number(rows[0]?.txs)).toBe(inSql.reduce((sum, one) => sum + one.txs.length, 0));
  expect(hex(rows[0]?.root as Buffer)).toBe(inSql.at(-1)?.header.stateRoot);
});
