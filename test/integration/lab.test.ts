/** Real programs in the networks of the lab, recorded and judged. `npm run lab -- --programs` has many more of them. */

import { readdirSync } from 'node:fs';
import { afterAll, describe, expect, test } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { run } from '#test/kit/machine/shell.ts';
import { isAlive } from '#test/kit/machine/small-process.ts';
import { launch, NODE, temporaryFolder } from '#test/kit/node/processes.ts';
import { actOut, TRIALS } from '#test/lab/programs/trials.ts';
import { runsIn } from '../../bench/detection/evaluation/run.ts';

const folder = temporaryFolder('cybermesh-lab-test-');
afterAll(folder.remove);

const threatsOf = async (name: string): Promise<readonly string[]> => {
  const trial = TRIALS.find((one) => one.name === name)!;
  const file = await actOut(trial, 'development', 1, folder.path);
  const threats: string[] = [];
  for await (const { run: judged } of runsIn(file, expect.unreachable, { ml: false })) {
    if (judged instanceof Error) throw judged;
    threats.push(...judged.incidents.map(({ threat }) => threat));
  }
  return threats;
};

const namespacesOf = (pid: number): readonly string[] =>
  run('ip', 'netns', 'list')
    .split('\n')
    .map((line) => line.split(' ')[0]!)
    .filter((name) => name.startsWith(`cm${pid}-lab`));

describe.skipIf(!isRoot || !hasPrograms('ip', 'ping', 'dumpcap', 'nmap', 'sshd', 'ssh'))(
  'the lab with real programs (needs root, ip, ping, dumpcap, nmap, sshd and ssh)',
  () => {
    test('a scan by nmap is found, and nothing is left of its network', async () => {
      expect(await threatsOf('nmap-xmas')).toEqual(['port_scan']);
      expect(namespacesOf(process.pid)).toEqual([]);
    });

    test('wrong passwords at OpenSSH are found', async () => {
      expect(await threatsOf('guess-openssh')).toEqual(['brute_force']);
    });

    test('Ctrl-C leaves no network, no server and no part of a capture', async () => {
      const captures = `${folder.path}/interrupted`;
      const words = ['--programs', '--only', 'login-openssh', '--variants', '1'];
      const lab = launch(NODE, ['test/lab/write.ts', captures, ...words]);
      const pid = lab.child.pid!;
      // The namespaces are those of the site, the client and the recorder. The last is created once the server listens.
      await until(() => namespacesOf(pid).length === 3);
      const servers = run('ip', 'netns', 'pids', `cm${pid}-lab0`).trim().split('\n');
      lab.signal('SIGINT');
      expect((await lab.done).code).toBe(130);
      expect([namespacesOf(pid), readdirSync(captures)]).toEqual([[], []]);
      await until(() => !servers.some((server) => isAlive(Number(server))));
    });
  },
);
