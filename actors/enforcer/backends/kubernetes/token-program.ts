/** Ends the program that a kubeconfig names for the token, and explains its failure. */
import type { ChildProcess } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';

const childrenOf = (pid: number): readonly number[] => {
  try {
    return readdirSync(`/proc/${pid}/task`).flatMap((thread) => {
      const listed = readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8');
      return listed.match(/\d+/g)?.map(Number) ?? [];
    });
  } catch {
    return []; // It has just ended.
  }
};

const killTree = (pid: number): void => {
  const children = childrenOf(pid);
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has just ended, or it runs as another user.
  }
  for (const child of children) killTree(child);
};

/**
 * The program is often a wrapper, and what hangs is a program that it has started. A process group of their own would keep Ctrl-C
 * from them, so they are looked up instead.
 */
export const endProgram = ({ pid, exitCode, signalCode, stdio }: ChildProcess): void => {
  if (pid !== undefined && exitCode === null && signalCode === null) killTree(pid);
  // A process that has left its parent may keep the pipes open.
  for (const pipe of stdio) pipe?.destroy();
};

/** The client reports only what the program wrote to stderr, which may be nothing, and throws over output of another shape. */
export const failureOf = (program: ChildProcess | undefined, why: Error): string => {
  if (program === undefined) return why.message;
  const { spawnfile, exitCode, signalCode } = program;
  if (why instanceof SyntaxError || why instanceof TypeError) {
    return `${spawnfile} printed no ExecCredential`;
  }
  if (why.message.trim() !== '') return why.message;
  return `${spawnfile} ${signalCode === null ? `exited with code ${exitCode}` : `was ended by ${signalCode}`}`;
};
