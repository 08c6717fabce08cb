/** The API reads the audit log wherever the topology has put its actor. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import listTask, { type ListTask } from '#actors/audit/list-task.ts';
import type { TreeNode } from '#runtime/actor.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { openLog, writeEntries } from '../../audit/deeds.ts';
import { openHttp } from '../http-host.ts';

const TOKEN = 'a-token-of-more-than-32-characters-0123456789';
const RUNNING = { state: 'running', restarts: 0 } as const;
const folder = temporaryFolder();
afterAll(folder.remove);

const answerWith = async (children: readonly TreeNode[], path = 'api'): Promise<unknown> => {
  const operatorTokenFile = join(folder.path, 'operator.token');
  writeFileSync(operatorTokenFile, TOKEN, { mode: 0o600 });
  const root: TreeNode = { name: 'root', path: '', kind: 'supervisor', ...RUNNING, children };
  const host = await openHttp({
    path,
    dataDir: folder.path,
    settings: { operatorTokenFile },
    system: { tree: async () => root },
    pool: (_module, _name, task) => listTask(task as ListTask) as never,
  });
  onTestFinished(host.close);
  return (await host.get('/audit', { headers: { authorization: `Bearer ${TOKEN}` } })).json();
};

test('the log of an audit actor that is renamed and nested is listed', async () => {
  const place = join(folder.path, 'office', 'diary');
  mkdirSync(place, { recursive: true });
  const log = await openLog(place);
  await writeEntries(log, 1, 2);
  await log.close();
  const answer = await answerWith([
    { name: 'diary', path: 'office.diary', kind: 'actor', actor: 'audit', ...RUNNING },
  ]);
  expect(answer).toMatchObject({ entries: [{ seq: 2 }, { seq: 1 }] });
});

test('of several logs, the one in the nearest branch is listed, because the API records there', async () => {
  const keepers: TreeNode[] = [];
  for (const branch of ['north', 'south']) {
    const place = join(folder.path, branch, 'audit');
    mkdirSync(place, { recursive: true });
    const log = await openLog(place);
    await writeEntries(log, 1, keepers.length + 1);
    await log.close();
    keepers.push({
      name: 'audit',
      path: `${branch}.audit`,
      kind: 'actor',
      actor: 'audit',
      ...RUNNING,
    });
  }
  expect(await answerWith(keepers, 'south.web.api')).toMatchObject({ entries: { length: 2 } });
  expect(await answerWith(keepers, 'api')).toMatchObject({ entries: { length: 1 } });
});

test('a node without the audit actor says so', async () => {
  const detail = expect.stringContaining('no actor audit');
  expect(await answerWith([])).toMatchObject({ status: 404, detail });
});
