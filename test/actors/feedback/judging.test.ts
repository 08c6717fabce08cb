/** Users' verdicts on incidents, which both the actor and the command `judge` write to the store. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { commands } from '#actors/feedback/cli.ts';
import type { AnomalyView } from '#actors/feedback/lifecycle.ts';
import { terminal } from '#runtime/cli/terminal.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { freshFolder } from '#test/kit/chain/executor-host.ts';
import { open, stored } from './host.ts';
import { storeOfRelease } from './stores.ts';

const judging = async (folder: string, ...args: string[]) => {
  let said = '';
  const into = {
    write: (text: string) => {
      said += text;
    },
  };
  const actors = [{ actor: 'feedback', path: 'detection.feedback' }];
  const topology = { node: { name: 'n', dataDir: folder }, actors } as unknown as TopologyView;
  const console = { ...terminal({ out: into, err: into }, false), topology: async () => topology };
  return { code: await commands.judge.run(['my site.yaml', ...args], console), said };
};

test('the newest word on an anomaly is kept through a restart and later changes, and others have none', async () => {
  const folder = freshFolder();
  const first = await open(folder, stored('a'), stored('b'));
  const say = (id: string, word: string, reason: string, atMs: number) =>
    first.ask({ kind: 'judge', id, word, by: 'anna', reason }, atMs);
  expect(await say('a', 'right', 'seen', 5)).toEqual({ found: true });
  expect(await say('a', 'wrong', '', 6)).toEqual({ found: true });
  expect(await say('c', 'wrong', '', 7)).toEqual({ found: false });
  await first.close();
  const second = await open(folder, { ...stored('a'), severity: 9 });
  expect(await second.saidOf('a')).toEqual({ word: 'wrong', by: 'anna', reason: '', atMs: 6 });
  expect(await second.saidOf('b')).toBeUndefined();
  const list = { kind: 'list', state: '', severityMin: 0, limit: 9, before: 0 };
  const { anomalies } = await second.ask(list);
  const views = JSON.parse(new TextDecoder().decode(anomalies as Uint8Array)) as AnomalyView[];
  expect(views.find((one) => one.id === 'a')?.judgement?.word).toBe('wrong');
  await second.close();
});

test('the store of an earlier release opens, and takes words on what it has', async () => {
  const folder = freshFolder();
  storeOfRelease(folder, stored('a'));
  const now = await open(folder);
  expect(await now.saidOf('a')).toBeUndefined();
  expect(await now.ask({ kind: 'judge', id: 'a', word: 'right', by: '', reason: '' })).toEqual({
    found: true,
  });
  await now.close();
});

test('the command judges beside a running node, by the beginning of an id', async () => {
  const folder = freshFolder();
  const actor = await open(
    join(folder, 'detection', 'feedback'),
    ...[stored('aa-1'), stored('aa-2', 'x; reboot'), stored('b%-1')],
  );
  expect(await judging(folder, 'aa-1', 'wrong', '--reason', 'a print server')).toEqual({
    ...{ code: 0, said: expect.stringMatching(/^aa-1: wrong\nnote: .*removes no policy.*\n$/) },
  });
  expect(await actor.saidOf('aa-1')).toMatchObject({ word: 'wrong', reason: 'a print server' });
  const expected = await judging(folder, 'aa-1', 'expected', '--set', 'a.b=c d');
  expect(expected.said).toContain(
    `node runtime decisions allow 'my site.yaml' --set 'a.b=c d' --for 7d 198.51.100.7\n`,
  );
  expect((await judging(folder, 'aa-2', 'expected')).said).toBe('aa-2: expected\n');
  expect((await judging(folder, 'b', 'right')).said).toBe('b%-1: right\n');
  const several = await judging(folder, 'aa', 'right');
  expect(several).toEqual({ code: 1, said: 'error: several ids begin with aa: aa-1, aa-2\n' });
  expect(await judging(folder, '%', 'right')).toMatchObject({ code: 1 });
  expect((await judging(folder, 'aa-1', 'maybe')).said).toContain('say right, wrong, expected');
  expect(await judging(folder, 'aa-1', 'right', '--reason', 'x'.repeat(257))).toMatchObject({
    code: 2,
  });
  expect(await actor.saidOf('aa-1')).toMatchObject({ word: 'expected' });
  await actor.close();
});

test('what is expected is allowed at the end that its policies name', async () => {
  const folder = freshFolder();
  const of = (type: string, dstIp: string) => ({ ...stored(`${type}${dstIp}`), type, dstIp });
  const cases = [
    [of('malware_c2', '203.0.113.9'), '203.0.113.9'],
    [of('malware_c2', ''), '198.51.100.7'],
    [of('brute_force', '192.0.2.10'), '198.51.100.7'],
    [of('dos', '192.0.2.10'), '198.51.100.7'],
    [of('dos', 'ff02::1'), '198.51.100.7'],
    [{ ...of('ddos', '2001:db8::1'), srcIp: '' }, '2001:db8::1'],
  ] as const;
  const actor = await open(join(folder, 'detection', 'feedback'), ...cases.map(([one]) => one));
  for (const [{ id }, addresses] of cases) {
    expect((await judging(folder, id, 'expected')).said).toContain(` --for 7d ${addresses}\n`);
  }
  const flood = await judging(folder, cases.at(-1)![0].id, 'expected');
  expect(flood.said).toContain('no flood against 2001:db8::1 is limited then');
  await actor.close();
});
