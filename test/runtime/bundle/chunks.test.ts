/** What a thread has to read of the bundle before its actor can start. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { bundleFolder } from '#runtime/bundle/folder.js';
import { entryFile } from '#runtime/own-modules.ts';
import { NODE, ROOT } from '#test/kit/node/processes.ts';

const folder = bundleFolder(`${ROOT}/`);
beforeAll(() => {
  execFileSync(NODE, [`${ROOT}/runtime/bundle/make.ts`]);
});

const textOf = (file: string): string => readFileSync(folder + file, 'utf8');

/** The chunk that contains a source file, and all chunks that it imports statically. */
const filesFor = (source: string): readonly string[] => {
  const files = new Set<string>([JSON.parse(textOf('contents.json'))[source][0]]);
  for (const file of files) {
    for (const [, other] of textOf(file).matchAll(/(?:from|import)"\.\/([^"]+)"/g))
      files.add(other!);
  }
  return [...files];
};

test('the runtime of a thread is a handful of files, and an engine adds a few', () => {
  const ofThread = filesFor('runtime/thread/lodging.ts');
  expect(ofThread).toEqual(expect.arrayContaining([...filesFor('runtime/actor.ts')]));
  expect(ofThread.length).toBeLessThanOrEqual(6);
  expect(filesFor('actors/features/actor.ts').length).toBeLessThanOrEqual(20);
});

test('only the library loads the languages of zod', () => {
  const knowsDutch = (source: string): boolean =>
    filesFor(source).some((file) => textOf(file).includes('Ongeldige invoer'));
  expect(knowsDutch('runtime/library.ts')).toBe(true);
  for (const actor of ['signer', 'replica', 'api']) {
    expect(knowsDutch(`actors/${actor}/actor.ts`), actor).toBe(false);
  }
});

test('programs get all of zod from the library, with English messages unless they ask', () => {
  const program = `const { z } = await import(process.argv[1]);
const complaint = () => z.string().safeParse(1).error.issues[0].message;
const english = complaint();
z.config(z.locales.de());
console.log(JSON.stringify([Object.keys(z), Object.keys(z.core), english, complaint()]));`;
  const args = ['--input-type=module', '-e', program, folder + entryFile('runtime/library.ts')];
  expect(JSON.parse(execFileSync(NODE, args, { encoding: 'utf8' }))).toEqual([
    Object.keys(z),
    Object.keys(z.core),
    expect.stringMatching(/^Invalid input: expected string/),
    expect.stringMatching(/^Ungültige Eingabe/),
  ]);
});
