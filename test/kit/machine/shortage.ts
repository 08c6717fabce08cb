/** A process that has no file descriptor left, as far as the files of one test are concerned. */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type MockInstance, vi } from 'vitest';

type Calls = Record<string, (...given: unknown[]) => unknown>;

const tooMany = (file: unknown): Error =>
  Object.assign(new Error(`EMFILE: too many open files, open '${file}'`), { code: 'EMFILE' });

const refusing = (
  owner: object,
  name: string,
  below: string,
  refuse: (fault: Error, rest: readonly unknown[]) => unknown,
): MockInstance => {
  const real = (owner as Calls)[name]!;
  return vi
    .spyOn(owner as Calls, name)
    .mockImplementation((file, ...rest) =>
      String(file).includes(below) ? refuse(tooMany(file), rest) : real(file, ...rest),
    );
};

/** While `work` runs, opening a path that contains `below` fails with EMFILE. Like the kernel, it fails for a missing file too. */
export const shortOfFiles = async <T>(below: string, work: () => T | Promise<T>): Promise<T> => {
  const spies = [
    ...['openSync', 'readFileSync', 'readdirSync'].map((name) =>
      refusing(fs, name, below, (fault) => {
        throw fault;
      }),
    ),
    ...['open', 'readFile', 'readdir'].map((name) =>
      refusing(fs.promises, name, below, (fault) => Promise.reject(fault)),
    ),
    // Streams open their files with this one.
    refusing(fs, 'open', below, (fault, rest) => setImmediate(rest.at(-1) as Calls[string], fault)),
  ];
  syncBuiltinESMExports();
  try {
    return await work();
  } finally {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
  }
};
