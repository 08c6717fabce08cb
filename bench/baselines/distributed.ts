/** Two nodes of Erlang/OTP on the loopback interface, with a port mapper of their own. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { freePort } from '#test/kit/machine/ports.ts';
import { betweenTwo, ended, started } from '../kit/processes.ts';
import type { Between } from './nats.ts';

const LOOPBACK = '127.0.0.1';

/** Returns undefined if Erlang is not installed. */
export const openDistributed = async (): Promise<Between<'upload'> | undefined> => {
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-erlang-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  const source = path.join(import.meta.dirname, 'distributed.erl');
  try {
    execFileSync('erlc', ['-o', folder, source], { stdio: ['ignore', 'ignore', 'inherit'] });
  } catch (fault) {
    remove();
    if ((fault as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw fault;
  }
  const port = String(await freePort());
  const mapper = started({ command: 'epmd', args: ['-address', LOOPBACK, '-port', port] });
  const cookie = randomBytes(12).toString('hex');
  const node = (name: string, ...run: readonly string[]) => ({
    command: 'erl',
    args: [
      ...[
        '+S',
        '2:2',
        '-noshell',
        '-pa',
        folder,
        '-name',
        `${name}@${LOOPBACK}`,
        '-setcookie',
        cookie,
      ],
      ...['-start_epmd', 'false', '-kernel', 'inet_dist_use_interface', '{127,0,0,1}'],
      ...['-run', 'distributed', ...run],
    ],
    env: { ERL_EPMD_PORT: port, ERL_EPMD_ADDRESS: LOOPBACK, HOME: folder },
  });
  return {
    measure: (what, count) =>
      betweenTwo(node('sink', 'sink'), node('sender', what, `sink@${LOOPBACK}`, String(count))),
    close: async () => {
      await ended(mapper);
      remove();
    },
  };
};
