import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Writable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { main } from '#runtime/cli/dispatch.ts';
import { domainModules, eachSummaries } from '#runtime/cli/domain-modules.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder('cybermesh-commands-');
afterAll(folder.remove);

test('the list of commands loads none of them', async () => {
  const own = path.join(folder.path, 'heavy');
  mkdirSync(own);
  writeFileSync(path.join(own, 'summaries.js'), "export const summaries = { lift: 'lift it' };\n");
  writeFileSync(path.join(own, 'cli.js'), "throw new Error('loaded');\n");
  let [out, err] = ['', ''];
  const streams = {
    out: { write: (text: string) => (out += text) },
    err: { write: (text: string) => (err += text) },
  };
  const options = { actorsRoot: pathToFileURL(`${folder.path}/`) };
  expect([await main(['--help'], streams, options), err]).toEqual([0, '']);
  expect(out).toMatch(/^ {2}lift +lift it$/m);
  await expect(main(['lift'], streams, options)).rejects.toThrow('heavy cannot be loaded: loaded');
});

test('each command of an actor is in the list with its own summary', async () => {
  const listed = (await Array.fromAsync(eachSummaries())).map(([actor, one]) => [
    actor,
    one.ok && Object.entries(one.value).toSorted(),
  ]);
  const commands = (await domainModules()).map(([actor, one]) => [
    actor,
    one.ok &&
      Object.entries(one.value.commands ?? {})
        .map(([name, { summary }]) => [name, summary])
        .toSorted(),
  ]);
  expect(listed).toEqual(commands);
  expect(listed.length).toBeGreaterThan(5);
});

test('a command ends only when a slow reader has all of its output', async () => {
  let read = '';
  const out = new Writable({
    write: (chunk: Buffer, _encoding, done) => {
      setImmediate(() => {
        read += chunk.toString();
        done();
      });
    },
  });
  expect(await main(['version'], { out, err: out })).toBe(0);
  expect(read).toMatch(/^cybermesh /);
});

test('a reader that leaves early does not change the exit code', async () => {
  const out = new Writable({
    write: (_chunk, _encoding, done) => void setImmediate(() => done(new Error('EPIPE'))),
  });
  expect(await main(['version', '-o', 'xml'], { out, err: out })).toBe(2);
});

test.each([
  ['EPIPE', 0],
  ['ENOSPC', 1],
])(
  'a command that changes something is not cut short by output that fails with %s',
  async (code, exit) => {
    const out = new Writable({
      write: (_chunk, _encoding, done) => done(Object.assign(new Error(code), { code })),
    });
    // The entry point ends the process here, for commands that would print for ever.
    const end = vi.fn();
    out.on('error', end);
    let err = '';
    const streams = { out, err: { write: (text: string) => (err += text) } };
    const data = temporaryFolder();
    onTestFinished(data.remove);
    const words = ['panic', path.join(ROOT, 'config/enforcer.yaml'), '--data', data.path];
    expect(await main(words, streams)).toBe(exit);
    expect(end).not.toHaveBeenCalled();
    expect(err.includes(`standard output cannot be written (${code})`)).toBe(exit === 1);
  },
);

test('a working folder that was removed is named as the cause', async () => {
  const commands = [['status'], ['check', path.join(ROOT, 'config/local.yaml')]];
  // The modules are loaded first, because the test runner needs the working folder for that.
  for (const [name] of commands) await commandLine(name!, '--help');
  const cwd = vi.spyOn(process, 'cwd').mockImplementation(() => {
    throw Object.assign(new Error('process.cwd failed'), { code: 'ENOENT', syscall: 'uv_cwd' });
  });
  onTestFinished(() => cwd.mockRestore());
  for (const words of commands) {
    const { code, err } = await commandLine(...words);
    expect([code, err]).toEqual([1, expect.stringContaining('working folder has been removed')]);
  }
});

test('a store that cannot be opened is an error in JSON too', async () => {
  const own = path.join(folder.path, 'broken');
  mkdirSync(own);
  const fault = "Object.assign(new Error('damaged'), { name: 'StoreError' })";
  writeFileSync(
    path.join(own, 'cli.js'),
    `export const commands = { read: { run() { throw ${fault}; } } };`,
  );
  let printed = '';
  const out = { write: (text: string) => (printed += text) };
  await main(
    ['read', '-o', 'json'],
    { out, err: out },
    { actorsRoot: pathToFileURL(`${folder.path}/`) },
  );
  expect(printed).toBe('{"ok":false,"error":"damaged"}\n');
});
