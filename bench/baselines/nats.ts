/** Two processes with the official client of NATS, and a server between them on the loopback interface. */
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { freePort } from '#test/kit/machine/ports.ts';
import { betweenTwo, ended, started } from '../kit/processes.ts';
import type { Figures } from '../kit/rounds.ts';
import { install } from './libraries.ts';

/** A two-process baseline. It measures one-way messages (`tell`) or sequential requests (`ask`). */
export type Between<More = never> = {
  measure(what: 'tell' | 'ask' | More, count: number): Promise<Figures>;
  close(): Promise<void>;
};

/** Returns undefined if nats-server is not installed. */
export const openNats = async (): Promise<Between | undefined> => {
  try {
    execFileSync('nats-server', ['--version'], { stdio: 'ignore' });
  } catch (fault) {
    if ((fault as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw fault;
  }
  const folder = await install();
  const port = String(await freePort());
  const args = ['-a', '127.0.0.1', '-p', port, '-l', '/dev/null'];
  const server = started({ command: 'nats-server', args });
  const client = (role: string, count = 0) => ({
    command: process.execPath,
    args: [path.join(import.meta.dirname, 'nats-process.ts'), folder, port, role, String(count)],
  });
  return {
    measure: (what, count) => betweenTwo(client('sink'), client(what, count), [server]),
    close: () => ended(server),
  };
};
