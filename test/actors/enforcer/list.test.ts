/** What `decisions list` says of the policies in the store of an agent. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { openDisk } from '#actors/enforcer/store/agent-store.ts';
import { ruleOf } from '#test/kit/chain/messages.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const entry = (id: string, over: Partial<Entry> = {}): Entry => ({
  ...{ id, status: 'applied', rule: ruleOf({}), ruleHash: '', reason: '', anomaly: '', turn: 0 },
  ...{ committedMs: Date.now(), expiresMs: Date.now() + 3_600_000, appliedAtMs: 0, endedAtMs: 0 },
  ...{ height: 1, anchorHeight: 1, anchorHash: '' },
  ...over,
});

const listed = async (entries: Entry[], ...options: string[]): Promise<string> => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  mkdirSync(path.join(folder.path, 'enforcer'));
  const disk = openDisk(path.join(folder.path, 'enforcer', 'enforcer.sqlite'), () => {});
  disk.save({ entries, acks: [], forgotten: [], admitted: [], positions: [] });
  disk.close();
  const topology = path.join(ROOT, 'config/enforcer.yaml');
  return (await commandLine('decisions', 'list', topology, ...options, '--data', folder.path)).out;
};

test('a removed policy has no time left', async () => {
  const out = await listed([entry('applied'), entry('removed', { status: 'removed' })], '--all');
  expect(out).toMatch(/^applied .* \d{4} s left$/m);
  expect(out).toMatch(/^removed .* 0 s left$/m);
});

test('a policy that ended before the clock was set back is not listed as held', async () => {
  const ended = entry('ended', { status: 'held', endedAtMs: Date.now() + 7_200_000 });
  expect(await listed([ended], '--all')).toMatch(/^ended {2}expired /);
});

test('a policy for some ports does not look like one for the whole address', async () => {
  const ips = ['203.0.113.9'];
  const ports = [22, { from: 8000, to: 8080 }];
  const rule = ruleOf({ target: { ips, ports, protocols: ['tcp'], direction: 'egress' } });
  const out = await listed([entry('whole'), entry('narrow', { rule })]);
  expect(out).toMatch(/^whole .* 203.0.113.9 {2}\d+ s left$/m);
  expect.soft(out).toMatch(/ s left {2}egress tcp ports 22,8000-8080$/m);
  expect(
    JSON.parse(await listed([entry('narrow', { rule })], '-o', 'json')).policies,
  ).toMatchObject([{ direction: 'egress', ports: ['22', '8000-8080'], protocols: ['tcp'] }]);
});

test('a policy that the firewall has refused to remove is still listed', async () => {
  const gone = entry('gone', { status: 'removed', endedAtMs: Date.now() });
  const stuck = entry('stuck', { status: 'removed', reason: 'not removed: busy' });
  expect(await listed([gone, stuck])).toMatch(/^stuck .*\(not removed: busy\)\n1 policies/);
});

test.for([['list'], ['approve', '--all']])(
  '`decisions %s` names a damaged store and the remedy',
  async ([verb, ...options]) => {
    const folder = temporaryFolder();
    onTestFinished(folder.remove);
    mkdirSync(path.join(folder.path, 'enforcer'));
    writeFileSync(path.join(folder.path, 'enforcer', 'enforcer.sqlite'), new Uint8Array(8192));
    const topology = path.join(ROOT, 'config/enforcer.yaml');
    const done = await commandLine('decisions', verb!, topology, ...options, '--data', folder.path);
    expect(done.err).toMatch(/^error: store \S+enforcer\.sqlite: .*move it away/m);
    expect(done.code).toBe(1);
  },
);
