/**
 * Runs programs synchronously through one long-lived shell. A test process holds hundreds of megabytes, and forking it costs ten
 * times as much as running most network setup commands.
 */
import { execFileSync, spawn } from 'node:child_process';
import {
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { PATIENCE_MS } from '../test-run/patience.ts';

type Shell = { readonly folder: string; readonly commands: number; readonly codes: number };

/** Uses named pipes, because Node's own pipes cannot be read without its event loop. */
const openShell = (): Shell => {
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-shell-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  const [commands, codes] = [path.join(folder, 'commands'), path.join(folder, 'codes')];
  execFileSync('mkfifo', [commands, codes]);
  // Detached, so that it survives Ctrl-C and can still remove the namespaces. It exits when the command pipe closes.
  spawn('sh', ['-c', 'exec sh < commands > codes'], {
    cwd: folder,
    stdio: 'ignore',
    detached: true,
  }).unref();
  return { folder, commands: openSync(commands, 'w'), codes: openSync(codes, 'r') };
};

let shell: Shell | undefined;

const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`;

/** Runs a program with `input` on stdin and returns its stdout. Throws with its stderr if it fails. Paths must be absolute. */
export const runWith = (input: string, ...words: readonly string[]): string => {
  shell ??= openShell();
  const { folder, commands, codes } = shell;
  writeFileSync(path.join(folder, 'in'), input);
  const line = words.map(quoted).join(' ');
  writeSync(commands, `timeout ${PATIENCE_MS / 1000} ${line} < in > out 2> err; echo $?\n`);
  const answer = Buffer.alloc(8);
  const code = answer.toString('latin1', 0, readSync(codes, answer)).trim();
  const textOf = (name: string): string => readFileSync(path.join(folder, name), 'utf8');
  if (code === '0') return textOf('out');
  throw new Error(`${words.join(' ')} ended with ${code || 'its shell'}: ${textOf('err')}`);
};

export const run = (...words: readonly string[]): string => runWith('', ...words);
