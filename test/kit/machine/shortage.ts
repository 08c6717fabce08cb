/** Simulates running out of file descriptors, or I/O errors, for the files of one test. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type MockInstance, vi } from 'vitest';

type Calls = Record<string, (...given: unknown[]) => unknown>;

const WORDS = { EMFILE: 'too many open files', EIO: 'i/o error' } as const;
type Code = keyof typeof WORDS;

const faultOf = (code: Code, file: unknown): Error =>
  Object.assign(new Error(`${code}: ${WORDS[code]}, open '${file}'`), { code });

const refusing = (
  owner: object,
  name: string,
  below: string,
  code: Code,
  refuse: (fault: Error, rest: readonly unknown[]) => unknown,
): MockInstance => {
  const real = (owner as Calls)[name]!;
  return vi
    .spyOn(owner as Calls, name)
    .mockImplementation((file, ...rest) =>
      String(file).includes(below) ? refuse(faultOf(code, file), rest) : real(file, ...rest),
    );
};

/** While `work` runs, opening a path that contains `below` fails with `code`. Like the kernel, it fails for a missing file too. */
export const shortOfFiles = async <T>(
  below: string,
  work: () => T | Promise<T>,
  code: Code = 'EMFILE',
): Promise<T> => {
  const spies = [
    ...['openSync', 'readFileSync', 'readdirSync'].map((name) =>
      refusing(fs, name, below, code, (fault) => {
        throw fault;
      }),
    ),
    ...['open', 'readFile', 'readdir'].map((name) =>
      refusing(fs.promises, name, below, code, (fault) => Promise.reject(fault)),
    ),
    // Streams open their files with the callback form of `fs.open`.
    refusing(fs, 'open', below, code, (fault, rest) =>
      setImmediate(rest.at(-1) as Calls[string], fault),
    ),
  ];
  syncBuiltinESMExports();
  try {
    return await work();
  } finally {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  }
};

/** While `work` runs, the first call of the synchronous function `name` on a path that contains `below` fails with `code`. */
export const failingOnce = async <T>(
  name: 'readFileSync' | 'mkdtempSync',
  below: string,
  work: () => T | Promise<T>,
  code: Code = 'EIO',
): Promise<T> => {
  const restore = (): void => {
    spy.mockRestore();
    syncBuiltinESMExports();
  };
  const spy = refusing(fs, name, below, code, (fault) => {
    restore();
    throw fault;
  });
  syncBuiltinESMExports();
  try {
    return await work();
  } finally {
    restore();
  }
};
