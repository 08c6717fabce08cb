/** The packed tarball in a folder of its own: what is in it, the guide's example, its types and its command line. */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ownPorts } from '#test/kit/node/local-node.ts';
import { type Finished, launch, NODE, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const FOLDERS = ['proto', 'native', 'supervisors', 'runtime', 'actors', 'config', 'docs'];
const FILES = [
  'package.json',
  'tsconfig.json',
  'tsconfig.package.json',
  'package-lock.json',
  '.npmrc',
  'LICENSE',
];
const DOCUMENTS = ['README.md'];
const EXAMPLE_LINES_MAX = 30;
/** The actor runtime by itself. */
const LIBRARY = 'cybermesh-runtime';

const folder = temporaryFolder('cybermesh-package-');
const copy = path.join(folder.path, 'copy');
const consumer = path.join(folder.path, 'consumer');
const installed = path.join(consumer, 'node_modules', 'cybermesh');
const guide = readFileSync(path.join(ROOT, 'docs', 'runtime-library.md'), 'utf8');
/** The guide's code, in its order: the two files of its example, and what a program adds to call an actor. */
const blocks = [...guide.matchAll(/^```ts\n([\s\S]*?)^```/gm)].map((match) => match[1]!);
let packed: readonly string[] = [];

const linesOf = (text: string): string[] => text.split('\n').filter((line) => line.trim() !== '');

const run = (args: readonly string[], node = NODE): Promise<Finished> =>
  launch(node, args, { cwd: consumer }).done;

type Locked = { readonly dev?: boolean; readonly hasInstallScript?: boolean };
const lock = JSON.parse(readFileSync(path.join(ROOT, 'package-lock.json'), 'utf8')) as {
  readonly packages: { readonly [folder: string]: Locked };
};
/** The production dependencies, which npm installs with the package. */
const dependencies = Object.entries(lock.packages).filter(([folder, one]) => folder && !one.dev);

/** Links the dependencies to where npm would install them. */
const linkDependencies = (): void => {
  for (const [folder] of dependencies) {
    const from = path.join(ROOT, folder);
    if (folder.lastIndexOf('node_modules/') > 0 || !existsSync(from)) continue;
    const to = path.join(consumer, folder);
    mkdirSync(path.dirname(to), { recursive: true });
    symlinkSync(from, to);
  }
};

/** This library has 46 MB and is slow to compress, so a placeholder is packed instead. */
const MODEL_LIBRARY = `onnxruntime-node/bin/napi-v6/linux/${process.arch}/libonnxruntime.so.1`;
const STAND_IN = 'This file travels instead of the library that runs models.';

/** Links the packages that the build needs, without the libraries for other processor architectures. */
const linkPackages = (to: string): void => {
  const from = path.join(ROOT, 'node_modules');
  const models = 'onnxruntime-node';
  mkdirSync(to);
  for (const name of readdirSync(from).filter((one) => one !== models)) {
    symlinkSync(path.join(from, name), path.join(to, name));
  }
  cpSync(path.join(from, models), path.join(to, models), {
    recursive: true,
    filter: (file) =>
      !/\/(?:darwin|win32|arm64|x64|libonnxruntime\.so\.1)$/.test(file) ||
      path.basename(file) === process.arch,
  });
  writeFileSync(path.join(to, MODEL_LIBRARY), STAND_IN);
};

/** Replaces the installed placeholder with the real library. */
const restoreModelLibrary = (): void => {
  const arrived = path.join(installed, 'dist', MODEL_LIBRARY);
  expect(readFileSync(arrived, 'utf8')).toBe(STAND_IN);
  cpSync(path.join(ROOT, 'node_modules', MODEL_LIBRARY), arrived);
};

beforeAll(() => {
  mkdirSync(copy);
  for (const name of [...FOLDERS, ...FILES, ...DOCUMENTS]) {
    cpSync(path.join(ROOT, name), path.join(copy, name), { recursive: true });
  }
  linkPackages(path.join(copy, 'node_modules'));
  const told = execFileSync('npm', ['pack', '--ignore-scripts=false', '--json', '--silent'], {
    cwd: copy,
    encoding: 'utf8',
  });
  const unpack = (name: string): string => {
    const file = readdirSync(copy).find((one) => new RegExp(`^${name}-\\d.*\\.tgz$`).test(one));
    if (file === undefined) throw new Error(`npm pack made no tarball of ${name}: ${told}`);
    const [tarball, to] = [path.join(copy, file), path.join(consumer, 'node_modules', name)];
    mkdirSync(to, { recursive: true });
    execFileSync('tar', ['xzf', tarball, '-C', to, '--strip-components=1']);
    return tarball;
  };
  const tarball = unpack('cybermesh');
  packed = execFileSync('tar', ['tzf', tarball], { encoding: 'utf8' }).trim().split('\n');
  restoreModelLibrary();
  unpack(LIBRARY);
  linkDependencies();
  writeFileSync(path.join(consumer, 'package.json'), '{ "type": "module" }\n');
  ['greeter.ts', 'main.ts'].forEach((name, k) => {
    writeFileSync(path.join(consumer, name), blocks[k]!);
  });
});
afterAll(folder.remove);

test('the tarball holds the bundle, the types, models, topologies and documents, and nothing else', () => {
  const files = packed.map((file) => file.replace(/^package\//, ''));
  for (const name of [
    'package.json',
    'LICENSE',
    'README.md',
    'runtime/index.js',
    'dist/runtime.library.mjs',
    'dist/runtime/library.d.ts',
    'docs/runtime-library.md',
  ]) {
    expect(files).toContain(name);
  }
  const strange = files.filter(
    (file) =>
      file.includes('/') &&
      !/^(?:config|docs)\/|^dist\/[^/]*\.(?:mjs|mjs\.map|json)$|^dist\/.*\.d\.ts$/.test(file) &&
      !/^dist\/onnxruntime-node\//.test(file) &&
      !/^dist\/page\/(?:(?:index\.html|licences\.txt)|assets\/[\w-]+\.(?:js|css))\.gz$/.test(
        file,
      ) &&
      file !== 'dist/third-party-licences.txt' &&
      !/^runtime\/(?:index|bundle\/folder)\.js$/.test(file) &&
      !/^actors\/ml\/models\/(?:ddos\.onnx|manifest\.json)$/.test(file),
  );
  expect(strange).toEqual([]);
});

test('it brings the licences of the packages whose code it contains', () => {
  const notices = readFileSync(path.join(installed, 'dist/third-party-licences.txt'), 'utf8');
  for (const name of ['libp2p', '@chainsafe/libp2p-noise', 'zod', 'fastify', 'yaml']) {
    expect(notices).toMatch(new RegExp(`^${name} \\d+\\.\\d+\\.\\d+ \\(`, 'm'));
  }
  expect(notices).toContain('Permission is hereby granted');
});

test('nothing that is installed with it downloads anything of its own', () => {
  // koffi's install script only checks for its prebuilt library, which comes as an npm package.
  const scripted = dependencies.filter(([, one]) => one.hasInstallScript);
  expect(scripted.map(([folder]) => folder)).toEqual(['node_modules/koffi']);
});

test('the steps for servers put there what the systemd units start, and the page', () => {
  const deploy = path.join(ROOT, 'config', 'deploy');
  const target = path.join(folder.path, 'opt');
  const textOf = (...names: readonly string[]): string =>
    readFileSync(path.join(deploy, ...names), 'utf8').replaceAll('/opt/cybermesh', target);
  const [, steps] = /^```sh\nnpm pack .*\n([^`]*)/m.exec(textOf('README.md'))!;
  const env = { ...process.env, npm_config_dry_run: 'true', npm_config_offline: 'true' };
  execFileSync('sh', ['-ec', steps!], { cwd: copy, env, stdio: 'pipe' });
  const named = readdirSync(path.join(deploy, 'systemd'))
    .flatMap((unit) => /^ExecStart=\S+ (.*)/m.exec(textOf('systemd', unit))![1]!.split(' '))
    .filter((word) => word.startsWith(target));
  expect(named).toContain(path.join(target, 'runtime', 'index.js'));
  const needed = [...named, path.join(target, 'dist', 'page', 'index.html.gz')];
  expect(needed.filter((file) => !existsSync(file))).toEqual([]);
});

test('packing leaves nothing behind', () => {
  expect(readdirSync(copy).filter((name) => name === 'dist')).toEqual([]);
});

test(`the guide's example has at most ${EXAMPLE_LINES_MAX} lines, and runs`, async () => {
  expect(linesOf(blocks.slice(0, 2).join('\n')).length).toBeLessThanOrEqual(EXAMPLE_LINES_MAX);
  const { code, stdout, stderr } = await run(['main.ts']);
  expect({ code, stdout, stderr }).toEqual({ code: 0, stdout: 'Hello, world! (1)\n', stderr: '' });
});

test('the guide’s call from a program gets its answer', async () => {
  const program = `import { startSystem } from 'cybermesh/runtime';
import { greeter } from './greeter.ts';
const system = await startSystem({
  children: [{ name: 'greeter', module: import.meta.resolve('./greeter.ts') }],
});
${blocks[2]}await system.stop();
`;
  writeFileSync(path.join(consumer, 'program.ts'), program);
  const { code, stdout, stderr } = await run(['program.ts']);
  expect({ code, stdout, stderr }).toEqual({ code: 0, stdout: 'Hello, world! (1)\n', stderr: '' });
});

test('the actor runtime by itself needs a few packages, and runs the same example', async () => {
  const { dependencies: needed } = JSON.parse(
    readFileSync(path.join(consumer, 'node_modules', LIBRARY, 'package.json'), 'utf8'),
  ) as { readonly dependencies: object };
  expect(Object.keys(needed)).toEqual(['comlink', 'piscina', 'rxjs', 'zod']);
  const own = path.join(consumer, 'alone');
  mkdirSync(own);
  ['greeter.ts', 'main.ts'].forEach((name, k) => {
    writeFileSync(path.join(own, name), blocks[k]!.replaceAll('cybermesh/runtime', LIBRARY));
  });
  const { code, stdout, stderr } = await run(['alone/main.ts']);
  expect({ code, stdout, stderr }).toEqual({ code: 0, stdout: 'Hello, world! (1)\n', stderr: '' });
});

test('the actor runtime by itself brings the pages that its guide links to', () => {
  const own = path.join(consumer, 'node_modules', LIBRARY);
  const links = readFileSync(path.join(own, 'README.md'), 'utf8').matchAll(/\]\(([\w-]+\.md)/g);
  const pages = [...links].map(([, page]) => page!);
  expect(pages).toContain('runtime-programs.md');
  expect(readdirSync(own)).toEqual(expect.arrayContaining(pages));
});

test('its source maps do not name the folder in which it was packed', () => {
  const dist = path.join(consumer, 'node_modules', LIBRARY, 'dist');
  const map = readFileSync(path.join(dist, 'runtime.thread.worker.mjs.map'), 'utf8');
  expect(JSON.parse(map)).toMatchObject({ sources: ['../runtime/thread/worker.ts'] });
});

test('a program whose bundle has swallowed the library is told to leave it out', async () => {
  const dist = path.join(consumer, 'node_modules', LIBRARY, 'dist');
  const filter = (file: string): boolean => file === dist || /(?<!worker)\.mjs$/.test(file);
  cpSync(dist, path.join(consumer, 'bundle'), { recursive: true, filter });
  const program = `import { startSystem } from './bundle/runtime.library.mjs';
await startSystem({ children: [{ name: 'a', module: import.meta.resolve('./greeter.ts') }] });`;
  writeFileSync(path.join(consumer, 'bundled.js'), program);
  const { code, stderr } = await run(['bundled.js']);
  expect([code, stderr]).toEqual([1, expect.stringContaining('--packages=external')]);
});

const EXPORTS = `import * as r from 'cybermesh/runtime';
export const work = r.address('work', { job: r.delivery({ id: r.optional(r.u32) }) });
export const { ask, tell, start, inside, snapshot, facts } = await r.startSystem({ children: [] });
export const results = [r.ok(1), r.err('no'), await inside.inspect('work')] as const;
export const copied = (all: r.SystemOptions, one: r.ActorOptions) => ({ ...all, ...one });
`;

test.each(['nodenext', 'bundler'])(
  'its types hold for a consumer with moduleResolution %s, and refuse a wrong message',
  async (resolution) => {
    const module = resolution === 'bundler' ? 'esnext' : 'nodenext';
    const compilerOptions = {
      target: 'es2024',
      lib: ['es2024', 'esnext'],
      module,
      moduleResolution: resolution,
      types: ['node'],
      strict: true,
      noEmit: true,
      // As in a library or a workspace: the type of each export needs a name that its package can import.
      declaration: true,
      allowImportingTsExtensions: true,
      // The declarations of the package are checked, and those that come with the compiler are not.
      skipLibCheck: false,
      skipDefaultLibCheck: true,
      checkers: 1,
    };
    const wrong = blocks[1]!.replace("name: 'world'", 'nickname: 1');
    expect(wrong).not.toBe(blocks[1]);
    writeFileSync(path.join(consumer, 'wrong.ts'), wrong);
    writeFileSync(path.join(consumer, 'exports.ts'), EXPORTS);
    const project = path.join(consumer, `tsconfig.${resolution}.json`);
    writeFileSync(
      project,
      JSON.stringify({
        compilerOptions,
        files: ['main.ts', 'wrong.ts', 'exports.ts', 'alone/main.ts'],
      }),
    );
    const { stdout } = await run([
      path.join(ROOT, 'node_modules/typescript/bin/tsc'),
      '-p',
      project,
    ]);
    const errors = stdout.split('\n').filter((line) => /error TS/.test(line));
    expect(errors).not.toEqual([]);
    for (const one of errors) expect(one).toMatch(/^wrong\.ts.*nickname/);
  },
);

test('a module that exports no actor, and a setting that its schema refuses, are named', async () => {
  writeFileSync(path.join(consumer, 'empty.ts'), 'export {};\n');
  const program = (child: string): string =>
    [
      "import { startSystem } from 'cybermesh/runtime';",
      `startSystem({ children: [${child}] }).catch((fault) => console.log(fault.message));`,
    ].join('\n');
  const said = async (child: string): Promise<string> => {
    writeFileSync(path.join(consumer, 'start.ts'), program(child));
    return (await run(['start.ts'])).stdout;
  };
  const module = (file: string): string => `module: import.meta.resolve('./${file}')`;
  expect(await said(`{ name: 'a', ${module('empty.ts')} }`)).toMatch(/a: .*exports no actor/);
  const config = 'config: { word: 1 }';
  expect(await said(`{ name: 'b', ${module('greeter.ts')}, ${config} }`)).toMatch(
    /b\.config: .*word/s,
  );
  expect(await said(`{ name: 'c', ${module('greeter.ts')}, mailbox: { depth: 1 } }`)).toMatch(
    /c: .*mailbox\.depth/s,
  );
  expect(await said("{ name: 'd', module: './greeter.ts' }")).toContain(
    "write new URL('./greeter.ts', import.meta.url)\n",
  );
});

test('its command line works where it is installed, and the node that it starts has the page', async () => {
  const cli = path.join('node_modules', 'cybermesh', 'runtime', 'index.js');
  const local = path.join('node_modules', 'cybermesh', 'config', 'local.yaml');
  const version = await run([cli, 'version']);
  expect(version.stdout).toMatch(/^cybermesh \d+\.\d+\.\d+ \(node v?2/);
  const checked = await run([cli, 'check', local]);
  expect(checked.stdout).toMatch(/ok, \d+ actors on \d+ threads/);
  const { set, apiPort } = await ownPorts();
  const settings = set.flatMap((line) => ['--set', line]);
  const node = launch(NODE, [cli, 'start', '-o', 'json', ...settings], { cwd: consumer });
  const ask = (view: string): Promise<Response | undefined> =>
    fetch(`http://127.0.0.1:${apiPort}${view}`).catch(() => undefined); // It does not listen yet.
  const committed = async (): Promise<number> => {
    const response = await ask('/api/v1/dashboard/overview');
    if (!response?.ok) return 0;
    return ((await response.json()) as { stages: { committed: number } }).stages.committed;
  };
  await expect.poll(committed, { timeout: PATIENCE_MS }).toBeGreaterThan(0);
  const page = (await ask('/'))!;
  expect([page.status, await page.text()]).toEqual([200, expect.stringContaining('/assets/page-')]);
  node.signal('SIGINT');
  const started = await node.done;
  expect(started.stderr).toContain(`with its data in ${path.join(consumer, 'data')}\n`);
  expect(started.code).toBe(0);
  const report = JSON.parse(started.stdout) as { actors: { restarts: number; messages: number }[] };
  expect(report.actors.length).toBeGreaterThan(20);
  expect(report.actors.every((one) => one.restarts === 0)).toBe(true);
  expect(report.actors.reduce((sum, one) => sum + one.messages, 0)).toBeGreaterThan(100);
});
