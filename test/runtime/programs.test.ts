/** The programs of docs/runtime-programs.md, as a reader would save and run them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { freePort } from '#test/kit/machine/ports.ts';
import { launch, NODE, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder('cybermesh-programs-');
afterAll(folder.remove);
const library = new URL('../../runtime/library.ts', import.meta.url).href;
const page = readFileSync(path.join(ROOT, 'docs/runtime-programs.md'), 'utf8');
for (const [, name = '', code = ''] of page.matchAll(
  /^`([a-z]+\.(?:ts|json))`\n\n```\w+\n([\s\S]*?)^```/gm,
)) {
  writeFileSync(
    path.join(folder.path, name),
    code.replaceAll("'cybermesh/runtime'", `'${library}'`),
  );
}
writeFileSync(path.join(folder.path, 'package.json'), '{ "type": "module" }\n');

const start = (...args: string[]) => {
  const child = spawn(NODE, args, { cwd: folder.path, stdio: ['ignore', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const line = async (): Promise<string> => (await lines.next()).value ?? '';
  return { child, line };
};

test('the job queue answers each job when it is done, and ends', async () => {
  const { child, line } = start('queue.ts');
  const ended = once(child, 'exit');
  expect([await line(), await line(), await line()]).toEqual(['done 1', 'done 2', 'done 3']);
  expect(await ended).toEqual([0, null]);
  const done = readFileSync(path.join(folder.path, 'done.txt'), 'utf8').trim().split('\n');
  expect(done.toSorted()).toEqual(['job 1: ONE', 'job 2: TWO', 'job 3: THREE']);
});

test('the import is killed when all lines are safe, and begins again with the line that is new', async () => {
  const entries = path.join(folder.path, 'entries.txt');
  const runUntil = async (...texts: string[]): Promise<readonly string[]> => {
    const { child, line } = start('import.ts');
    const seen: string[] = [];
    while (!texts.every((text) => seen.includes(text))) seen.push(await line());
    child.kill('SIGKILL');
    await once(child, 'exit');
    return seen;
  };
  writeFileSync(entries, 'one\ntwo\n');
  const first = await runUntil('ONE', 'TWO', '2 lines are safe');
  expect(first.filter((text) => text.length === 3)).toEqual(['ONE', 'TWO']);
  writeFileSync(entries, 'one\ntwo\nthree\n');
  await runUntil('THREE', '3 lines are safe');
});

test('the words of a book are counted although its lines would not fit into a mailbox', async () => {
  writeFileSync(path.join(folder.path, 'book.txt'), 'to be\n'.repeat(200_000));
  const ended = await launch(NODE, ['words.ts'], { cwd: folder.path }).done;
  expect(ended).toMatchObject({ code: 0, stdout: expect.stringMatching(/^400000 words$/m) });
});

test('the service answers over HTTP, and after SIGTERM finishes and ends with code 0', async () => {
  const { child, line } = start('service.ts');
  const ended = once(child, 'exit');
  const { port } = JSON.parse(await line()) as { port: number };
  const get = async (name: string) => (await fetch(`http://127.0.0.1:${port}/${name}`)).text();
  expect([await get('ada'), await get('ada'), await get('bob')]).toEqual(['1\n', '2\n', '1\n']);
  child.kill('SIGTERM');
  expect(await line()).toBe('2 names counted');
  expect(await ended).toEqual([0, null]);
});

test('the nodes of the shop show their keys, and each run of the office reaches the same cart', async () => {
  const file = path.join(folder.path, 'nodes.json');
  const nodes = JSON.parse(readFileSync(file, 'utf8'));
  const finish = (name: string) => launch(NODE, ['shop.ts', name], { cwd: folder.path }).done;
  for (const name of ['store', 'office']) {
    const [key] = /[0-9a-f]{64}/.exec((await finish(name)).stderr)!;
    nodes[name] = { key, address: `/ip4/127.0.0.1/tcp/${await freePort()}` };
  }
  writeFileSync(file, JSON.stringify(nodes));
  const { child } = start('shop.ts', 'store');
  onTestFinished(() => void child.kill('SIGKILL'));
  expect(await finish('office')).toMatchObject({ code: 0, stdout: '1 x tea\n' });
  expect(await finish('office')).toMatchObject({ code: 0, stdout: '2 x tea\n' });
});
