import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { run } from '#test/kit/machine/shell.ts';
import { ROOT } from '#test/kit/node/processes.ts';

const PROGRAM = path.join(ROOT, 'test/kit/machine/live-interfaces.ts');
const RUN_MS = 900_000;
const canRun = isRoot && hasPrograms('ip', 'ss', 'setpriv');

test.skipIf(!canRun)(
  'each packet of the loopback, of a tunnel, of a mirror port and of interfaces that come back is heard once (needs root, iproute2 and setpriv)',
  { timeout: RUN_MS },
  async () => {
    const name = `cm${process.pid}-live`;
    run('ip', 'netns', 'add', name);
    try {
      const words = ['netns', 'exec', name, process.execPath, '--no-warnings', PROGRAM];
      const { stdout } = await promisify(execFile)('ip', words, { cwd: ROOT, timeout: RUN_MS });
      const { results, log, events, heardAfter, dropped, warnings, crowded, confined } =
        JSON.parse(stdout);
      const all = { loopback: 20, tunnel: 20, upAgain: 20, wire: 20, madeAnew: 20 };
      expect(results).toEqual({ ...all, unasked: 0, mirrored: 20 });
      expect(events, 'of an interface that is removed while frames wait').toEqual(['down', 'back']);
      expect(heardAfter).toEqual({ sameIndex: true, renamed: true });
      expect(dropped, 'before an interface was made anew').toBeGreaterThan(150);
      expect(warnings, 'when a socket is closed').toEqual([]);
      expect(crowded).toBe('packets of lo cannot be read: EMFILE');
      // The kernel doubles the size that is asked for.
      expect.soft(confined, 'the buffer without CAP_NET_ADMIN').toContain('rb400000');
      expect(confined, 'a child holds the socket').not.toContain('"ss"');
      // An interface's return is logged only at the next check, up to a second later, and the program does not wait for that.
      expect(log.filter((line: string) => line.includes(' is down'))).toEqual([
        'tun0 is down: capturing resumes when it is back',
        'wire0 is down: capturing resumes when it is back',
      ]);
    } finally {
      run('ip', 'netns', 'del', name);
    }
  },
);
