/** Runs the program, and reads what its receiver has handled. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect } from 'vitest';
import { BUNDLED } from '#test/kit/node/bundled.ts';
import type { Given } from './program.ts';
import { lengthOf } from './sender.ts';

const program = fileURLToPath(new URL('./program.ts', import.meta.url));

export type Run = {
  /** Resolves when the process has said this. */
  readonly said: (line: 'ready' | 'kept') => Promise<void>;
  /** kill -9 */
  readonly kill: () => Promise<void>;
};

export const begin = (given: Given): Run => {
  const child: ChildProcess = spawn(
    process.execPath,
    [...BUNDLED, program, JSON.stringify(given)],
    {
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  );
  const lines = new Map([
    ['ready', Promise.withResolvers<void>()],
    ['kept', Promise.withResolvers<void>()],
  ]);
  createInterface(child.stdout!).on('line', (line) => lines.get(line)?.resolve());
  const ended = once(child, 'exit');
  return {
    said: (line) => lines.get(line)!.promise,
    kill: async () => {
      child.kill('SIGKILL');
      await ended;
    },
  };
};

const lettersIn = (file: string): readonly (readonly [number, number])[] =>
  (existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : []).map((line) => {
    const [, n, length] = line.split(' ').map(Number);
    return [n!, length!];
  });

/** All that were handled, and how many different ones. */
export const handled = (file: string): { readonly all: number; readonly each: number } => {
  const letters = lettersIn(file);
  return { all: letters.length, each: new Set(letters.map(([n]) => n)).size };
};

/** All of them whole, and for the first time in their order. */
export const expectAll = (file: string, last: number): void => {
  const letters = lettersIn(file);
  for (const [n, length] of letters) expect(length).toBe(lengthOf(n));
  const first = [...new Set(letters.map(([n]) => n))];
  expect(first).toEqual(Array.from({ length: last }, (_, k) => k + 1));
};
