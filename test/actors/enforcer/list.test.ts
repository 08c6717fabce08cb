/** What `decisions list` says of the policies in the store of an agent. */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { Entry } from '#actors/enforcer/policies/registry.ts';
import { openDisk } from '#actors/enforcer/store/agent-store.ts';
import { ruleOf } from '#test/kit/chain/messages.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

test('a removed policy has no time left', async () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const committedMs = Date.now();
  const entry = (status: Entry['status']): Entry => ({
    ...{ id: status, status, rule: ruleOf({}), ruleHash: '', reason: '', anomaly: '', turn: 0 },
    ...{ committedMs, expiresMs: committedMs + 3_600_000, appliedAtMs: 0, endedAtMs: 0 },
    ...{ height: 1, anchorHeight: 1, anchorHash: '' },
  });
  mkdirSync(path.join(folder.path, 'enforcer'));
  const disk = openDisk(path.join(folder.path, 'enforcer', 'enforcer.sqlite'));
  const entries = [entry('applied'), entry('removed')];
  disk.save({ entries, acks: [], forgotten: [], admitted: [], positions: [] });
  disk.close();
  const topology = path.join(ROOT, 'config/enforcer.yaml');
  const { out } = await commandLine('decisions', 'list', topology, '--all', '--data', folder.path);
  expect(out).toMatch(/^applied .* \d{4} s left$/m);
  expect(out).toMatch(/^removed .* 0 s left$/m);
});
