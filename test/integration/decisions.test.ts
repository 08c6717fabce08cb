/** Manual decisions on a running node, from the command line to the firewall and back. */
import { chmodSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { client } from '#actors/api/client.ts';
import { OPERATIONS } from '#actors/api/requests/operations.ts';
import { commandBus } from '#actors/bus/command-access.ts';
import { removal } from '#actors/enforcer/decisions/rule.ts';
import { freshStamp, operatorOf } from '#actors/enforcer/decisions/signing.ts';
import { submitOrders } from '#actors/enforcer/decisions/submission.ts';
import { writeKeyPair } from '#native/crypto.ts';
import type { CliIo } from '#runtime/cli/command.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { until } from '#test/kit/actors/system.ts';
import { isRoot, Namespace } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { commandLine, type Printed } from '#test/kit/node/command-line.ts';
import { LOCAL_TOPOLOGY as TOPOLOGY } from '#test/kit/node/local-node.ts';
import { type OperatedNode, operatedNode } from '#test/kit/node/operated-node.ts';
import { cybermesh, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

/** The waits are long, so that the tests also pass on a busy machine. */
const WAIT: { readonly [verb: string]: readonly string[] } = {
  list: [],
  add: ['--wait', '2m'],
  allow: ['--wait', '2m'],
  delete: ['--wait', '2m'],
  approve: [],
};

const hasNft = isRoot && hasPrograms('ip', 'nft');
const TOKEN = 'x'.repeat(40);

const folder = temporaryFolder('cybermesh-decisions-');
/** A network namespace provides a real firewall, if this machine can create one. */
let space: Namespace | undefined;
let node: OperatedNode;
beforeAll(async () => {
  const token = path.join(folder.path, 'operator.token');
  writeFileSync(token, TOKEN, { mode: 0o600 });
  space = hasNft ? new Namespace(`cm${process.pid}-decide`) : undefined;
  node = await operatedNode(path.join(folder.path, 'data'), [
    // The agent enforces at most two policies without approval.
    'enforcer.config.activeMax=2',
    `api.operatorTokenFile=${token}`,
    // The request timeout also limits how long an operator's order waits for its answers.
    'api.requestMs=120000',
    ...(space === undefined
      ? []
      : ['enforcer.config.backend=nftables', `enforcer.config.netns=${space.name}`]),
  ]);
}, 2 * PATIENCE_MS);
afterAll(async () => {
  await node?.stop();
  space?.remove();
  folder.remove();
}, PATIENCE_MS);

const decide = (verb: string, ...args: readonly string[]): Promise<Printed> =>
  commandLine('decisions', verb, TOPOLOGY, ...args, ...WAIT[verb]!, ...node.sets);
const decided = <T>(verb: string, ...args: readonly string[]): Promise<T> =>
  node.json<T>('decisions', verb, TOPOLOGY, ...args, ...WAIT[verb]!);

type Said = {
  readonly ok: boolean;
  readonly decisions: readonly {
    readonly policyId: string;
    readonly fate: string;
    readonly height: number;
    readonly acks: readonly { readonly result: string; readonly reason: string }[];
  }[];
};
type Listed = { readonly policies: readonly { readonly id: string; readonly status: string }[] };

test('a decision is added, listed, acknowledged, proven by the API, deleted and gone', async () => {
  const target = '198.51.100.7';
  const added = await decided<Said>('add', '--block', target, '--for=10m', '--reason=by hand');
  const [one] = added.decisions;
  expect(added).toMatchObject({ ok: true, decisions: [{ fate: 'committed', silent: [] }] });
  expect(one!.acks).toMatchObject([{ agent: 'agent-1', result: 'applied' }]);
  const listed = await decided<Listed>('list');
  expect(listed.policies).toMatchObject([{ id: one!.policyId, status: 'applied' }]);
  // The API reads from a validator, which may be a block behind the agent.
  const shown = await until(
    async () => {
      const response = await fetch(`${node.api}/policies/${one!.policyId}`);
      return response.status === 200 && ((await response.json()) as object);
    },
    PATIENCE_MS,
    100,
  );
  expect(shown).toMatchObject({ active: true, action: 'drop', targets: [target], anomaly: '' });
  const deleted = await decided<Said>('delete', target);
  expect(deleted).toMatchObject({ ok: true, decisions: [{ policyId: one!.policyId }] });
  expect(deleted.decisions[0]!.acks).toMatchObject([
    { result: 'applied', reason: expect.stringMatching(/^removed/) },
  ]);
  expect(deleted.decisions[0]!.height).toBeGreaterThan(one!.height);
  expect((await decided<Listed>('list')).policies).toEqual([]);
  const again = await decide('delete', one!.policyId);
  expect([again.code, again.err]).toEqual([
    1,
    expect.stringMatching(/no-such-policy: the bus holds no .*docs\/recovery.md/),
  ]);
});

test('the API gives the same orders for whoever has the token, and says why one is refused', async () => {
  const api = client(node.api, () => ({ authorization: `Bearer ${TOKEN}` }));
  const targets = ['198.51.100.77'];
  const blocked = await api.ask('POST /orders/block', { body: { targets, forS: 600 } });
  OPERATIONS['POST /orders/block'].answer.parse(blocked);
  expect(blocked).toMatchObject({ ok: true, decisions: [{ fate: 'committed', silent: [] }] });
  const params = { id: blocked.decisions[0]!.policyId };
  const known = () => api.ask('GET /policies/:id', { params }).catch(() => undefined);
  await until(known, PATIENCE_MS, 100);
  const longer = await api.ask('POST /policies/:id/extend', { params, body: { forS: 1200 } });
  const id = longer.decisions[0]!.policyId;
  const extended = await until(
    () => api.ask('GET /policies/:id', { params: { id } }).catch(() => undefined),
    PATIENCE_MS,
    100,
  );
  expect(extended).toMatchObject({ targets, action: 'drop', ttlS: 1200 });
  for (const one of [id, params.id]) {
    const removed = await api.ask('POST /policies/:id/remove', { params: { id: one }, body: {} });
    expect(removed).toMatchObject({ ok: true, decisions: [{ policyId: one, action: 'remove' }] });
  }
  const again = api.ask('POST /policies/:id/remove', { params, body: {} });
  await expect(again).rejects.toMatchObject({ problem: { status: 404, reason: 'no-such-policy' } });
  const own = api.ask('POST /orders/block', { body: { targets: ['127.0.0.1'] } });
  await expect(own).rejects.toMatchObject({ problem: { status: 409, reason: 'never-block' } });
  const strange = api.ask('POST /orders/allow', { body: { targets: ['--all'] } });
  await expect(strange).rejects.toMatchObject({ problem: { status: 400 } });
  const idle = api.ask('POST /policies/:id/approve', { params, body: {} });
  await expect(idle).rejects.toMatchObject({ problem: { status: 409 } });
  const nobody = client(node.api).ask('POST /orders/block', { body: { targets } });
  await expect(nobody).rejects.toMatchObject({ problem: { status: 401 } });
});

test('a dry run signs nothing, and what is printed for people says the same', async () => {
  const { policies: before } = await decided<Listed>('list', '--all');
  const dry = await decide('add', '--block', '198.51.100.8', '--dry-run');
  expect([dry.code, dry.out]).toEqual([0, expect.stringMatching(/198\.51\.100\.8.*\n1 would be/s)]);
  expect((await decided<Listed>('list', '--all')).policies).toHaveLength(before.length);
  const done = await decide('add', '--cidr', '203.0.113.0/24', '--action', 'reject');
  expect(done.out).toMatch(/^policy op-\S+: committed at height \d+\n {2}agent-1: applied/);
  const inside = await decide('delete', '203.0.113.9');
  expect(inside.err).toMatch(
    /no-such-policy.*delete by id what holds it: op-\S+ \(203.0.113.0\/24\)/,
  );
  const gone = await decide('delete', '203.0.113.0/24', '--reason', 'mistake');
  expect(gone).toMatchObject({ code: 0, out: expect.stringMatching(/^removal of op-/) });
});

test('what only the chain can refuse comes back with its code', async () => {
  const set = node.sets.map((one) => one.replace('--set=', ''));
  const loaded = await loadTopology(path.join(ROOT, TOPOLOGY), { set });
  if (!loaded.ok) throw new Error(JSON.stringify(loaded.error));
  const { view } = loaded.value;
  const [bus, operator] = [await commandBus(view, () => {}), operatorOf(view, 'operator.pem')];
  if (!bus.ok || !operator.ok) throw new Error('no bus or no operator');
  // The policy does not exist, as when another operator has just removed it.
  const stamp = { ...freshStamp(), policyId: 'op-of-nobody', ttlS: 60 };
  const rule = removal({ ips: ['198.51.100.30'] }, stamp);
  if (!rule.ok) throw new Error(rule.error);
  let out = '';
  const say = (text: string): void => {
    out += text;
  };
  const io = { out: say, err: say, json: false } as CliIo;
  expect(await submitOrders(io, bus.value, operator.value, [rule.value], PATIENCE_MS)).toBe(1);
  expect(out).toMatch(/^removal of op-of-nobody: refused by \d of 4: no-such-policy/);
  await bus.value.close();
});

test('what is beyond the cap of the agent is committed, held, and in force once it is approved', async () => {
  const within = ['198.51.100.20', '198.51.100.21'];
  for (const one of within) expect((await decide('add', '--block', one)).code).toBe(0);
  const beyond = '198.51.100.22';
  const last = await decide('add', '--block', beyond);
  expect([last.code, last.out]).toEqual([
    1,
    expect.stringMatching(/committed at height \d+\n {2}agent-1: held \(too-many-active: 2 of/),
  ]);
  expect((await decide('list')).out).toMatch(/held {5}drop {7}198\.51\.100\.22 .*too-many-active/);
  const [id] = /op-[\da-f-]{36}/.exec(last.out) ?? [];
  const foreign = await decide('approve', 'op-nobody');
  expect([foreign.code, foreign.err]).toEqual([1, expect.stringMatching(/holds op-nobody/)]);
  const approved = await decide('approve', id!, '--reason', 'looked at it');
  expect([approved.code, approved.out]).toEqual([
    0,
    expect.stringMatching(/: approved \(was held/),
  ]);
  const inForce = async (): Promise<boolean> => {
    const { policies } = await decided<Listed>('list');
    return policies.length === 3 && policies.every(({ status }) => status === 'applied');
  };
  await until(inForce, PATIENCE_MS, 500);
  expect((await decide('delete', ...within, beyond)).code).toBe(0);
});

test('what the chain would refuse is refused here, with its code and what to do', async () => {
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [['--block', '127.0.0.1'], /never-block: 127.0.0.1\/32 touches 127.0.0.0\/8; /],
    [['--cidr', '198.51.0.0/16'], /prefix-too-wide: .*at least \/24/],
    [['--block', '198.51.100.9', '--for', '400h'], /ttl: .*at most 604800s/],
    [['--block', '198.51.100.9', '--protocol', 'smtp'], /not-enforceable: unknown protocol smtp/],
  ];
  for (const [args, why] of cases) {
    const { code, out, err } = await decide('add', ...args);
    expect([args, code, out]).toEqual([args, 1, '']);
    expect(err).toMatch(why);
  }
});

test('wrong arguments end with usage and code 2', async () => {
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [['add', TOPOLOGY], /name the target: --block/],
    [['add', TOPOLOGY, '--block', 'example.org'], /--block: example.org is not an IP address/],
    [['add', TOPOLOGY, '--block', '198.51.100.7', '--for', 'ever'], /--for: expected a duration/],
    [['add', '--block', '198.51.100.7'], /the topology file is missing/],
    [['approve', TOPOLOGY], /say which: policy ids, or --all/],
    [['delete', TOPOLOGY], /a policy id or an address is missing/],
    [['delete', TOPOLOGY, 'x'.repeat(129)], /longer than any policy id/],
    [['delete', TOPOLOGY, 'x', '--wait', '0s'], /--wait: a duration is 100ms/],
    [['delet', TOPOLOGY, 'x'], /did you mean delete/],
    [[], /list, add, allow, delete or approve is missing/],
  ];
  for (const [args, why] of cases) {
    const { code, err } = await commandLine('decisions', ...args);
    expect([args, code]).toEqual([args, 2]);
    expect(err).toMatch(why);
  }
});

test('a key that is no operator’s, is not there or lies open signs nothing', async () => {
  const add = (key: string) => decide('add', '--block', '198.51.100.10', '--key', key);
  expect((await add('detector.pem')).err).toMatch(/detector.pem is the key of a detector of chain/);
  const foreign = path.join(folder.path, 'foreign.pem');
  writeKeyPair(foreign);
  expect((await add(foreign)).err).toMatch(/foreign.pem is the key of nobody on chain local/);
  expect((await add('absent.pem')).err).toMatch(/absent.pem: there is no such file; give the key/);
  chmodSync(foreign, 0o644);
  expect((await add(foreign)).err).toMatch(/foreign.pem: .*0600.*; give the key/);
  expect((await decided<Listed>('list')).policies).toEqual([]);
});

test('without a running node an order on an embedded bus is refused with what to do', async () => {
  const alone = path.join(folder.path, 'alone');
  mkdirSync(alone);
  for (const name of ['genesis.json', 'genesis.json.sha256', 'keys']) {
    cpSync(path.join(node.dataDir, name), path.join(alone, name), { recursive: true });
  }
  const words = ['add', TOPOLOGY, '--block', '198.51.100.7', '--set', `node.dataDir=${alone}`];
  const done = await commandLine('decisions', ...words);
  expect([done.code, done.err]).toEqual([1, expect.stringMatching(/no node runs .*start it/)]);
});

/** Checks that an allow decision lifts the blocks on an address and prevents new ones, until it is deleted. */
const letThrough = async (ruleset: () => string): Promise<void> => {
  const address = '198.51.100.40';
  const block = ['add', '--cidr', '198.51.100.32/28'] as const;
  expect(await decided<Said>(...block)).toMatchObject({ ok: true });
  expect(ruleset()).toMatch(/198\.51\.100\.32/);
  const free = await decided<Said>('allow', address, '--reason', 'a customer');
  expect(free).toMatchObject({ ok: true, decisions: [{ acks: [{ result: 'applied' }] }] });
  await until(() => !ruleset().includes('198.51.100.32'), PATIENCE_MS, 100);
  const refused = { fate: 'refused', code: 'guardrail-allowed' };
  expect(await decided<Said>(...block)).toMatchObject({ ok: false, decisions: [refused] });
  expect(await decided<Said>('delete', free.decisions[0]!.policyId)).toMatchObject({ ok: true });
  expect(await decided<Said>(...block)).toMatchObject({ ok: true });
  expect(ruleset()).toMatch(/198\.51\.100\.32/);
};

test.skipIf(!hasNft)(
  'an element stands in the kernel from the acknowledgement of a decision to that of its deletion, but for the time of the kill switch and of an allow (needs root and ip and nft)',
  async () => {
    const ruleset = (): string => space!.exec('nft', 'list', 'ruleset');
    const added = await decided<Said>('add', '--block', '198.51.100.7', '--block', 'fd99::1');
    expect(added).toMatchObject({ ok: true, decisions: [{ acks: [{ result: 'applied' }] }] });
    expect(ruleset()).toMatch(/198\.51\.100\.7 timeout/);
    expect(ruleset()).toMatch(/fd99::1 timeout/);
    const brake = async (method: string, body?: object): Promise<unknown> => {
      const headers = {
        authorization: `Bearer ${TOKEN}`,
        ...(body !== undefined && { 'content-type': 'application/json' }),
      };
      const init = { method, headers, body: body === undefined ? null : JSON.stringify(body) };
      return (await fetch(`${node.api}/control/kill-switch`, init)).json();
    };
    const pulled = await brake('PUT', { forS: 600, reason: 'lockout' });
    expect(pulled).toMatchObject({ engaged: true, code: 'panic', backend: 'nftables' });
    expect(ruleset()).toBe('');
    const status = await cybermesh(['status', '--data', node.dataDir, '-o', 'json']);
    const { brakes } = JSON.parse(status.stdout) as { readonly brakes: object };
    expect(brakes).toMatchObject({ enforcer: expect.stringMatching(/lockout/) });
    const metrics = await (await fetch(`${node.api}/metrics`)).text();
    expect(metrics).toMatch(/^cybermesh_enforcer_braked\{[^}]*\} 1$/m);
    expect(await brake('DELETE')).toMatchObject({ engaged: false, untilMs: null });
    await until(() => /198\.51\.100\.7 timeout/.test(ruleset()), PATIENCE_MS, 100);
    const [one] = added.decisions;
    const deleted = await decided<Said>('delete', one!.policyId);
    expect(deleted).toMatchObject({ ok: true, decisions: [{ acks: [{ reason: 'removed' }] }] });
    expect(ruleset()).not.toMatch(/198\.51\.100\.7|fd99::1/);
    await letThrough(ruleset);
  },
);
