/** Runs a sender process and a receiver process on this machine. The sender prints its measurements. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { cpuSeconds } from './proc.ts';
import type { Figures } from './rounds.ts';

export type Program = {
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
};

export const started = ({ command, args, env }: Program): ChildProcess =>
  spawn(command, args, {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });

export const ended = async (child: ChildProcess): Promise<void> => {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, 'exit');
  child.kill('SIGKILL');
  await exit;
};

/**
 * Returns the results that the sender prints after `timed`, and the CPU seconds that all processes used in between. `servers` are
 * any brokers between the two. The sender is started once the receiver reports that it is ready.
 */
export const betweenTwo = async (
  receiver: Program,
  sender: Program,
  servers: readonly ChildProcess[] = [],
): Promise<Figures> => {
  const children = [started(receiver)];
  try {
    await once(children[0]!.stdout!, 'data'); // it is ready
    children.push(started(sender));
    const cpu = (): number =>
      [...servers, ...children].reduce((sum, { pid }) => sum + cpuSeconds(`/proc/${pid}/stat`), 0);
    let before = 0;
    for await (const line of createInterface({ input: children[1]!.stdout! })) {
      if (line === 'timed') before = cpu();
      else return { ...(JSON.parse(line) as Figures), cpu: cpu() - before };
    }
    throw new Error(`${sender.command} has ended without a figure`);
  } finally {
    await Promise.all(children.map(ended));
  }
};
