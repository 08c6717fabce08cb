/**
 * Builds the published files: the bundle in `dist` and the types of `cybermesh/runtime`. `emit` creates both (npm's `prepare`, which
 * runs on packing and on an install from git). `finish` also packs the actor runtime as a separate package, and then removes `dist`
 * (`postpack`). Only npm's scripts call this.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from './bundle/build.ts';
import { packLibrary } from './bundle/library-package.ts';
import { makePage } from './bundle/page-making.ts';

const ROOT = fileURLToPath(new URL('../', import.meta.url));
const DIST = path.join(ROOT, 'dist');

/** Rewrites imports of our own modules to the emitted files. `file` is the path of `code` within `dist`. */
const renamed = (code: string, file: string): string =>
  code
    .replace(/(['"])((?:\.{1,2}\/|#)[^'"\n]*)\.ts\1/g, '$1$2.js$1')
    .replace(/(['"])#/g, `$1${'../'.repeat(file.split(path.sep).length - 1)}`);

const emitTypes = (): void => {
  const tsc = path.join(ROOT, 'node_modules', '.bin', 'tsc');
  const { status } = spawnSync(tsc, ['-p', 'tsconfig.package.json'], {
    cwd: ROOT,
    stdio: 'inherit',
  });
  if (status !== 0) throw new Error('the declarations cannot be emitted, see above');
  for (const file of readdirSync(DIST, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.d.ts')) continue;
    const declaration = path.join(DIST, file);
    writeFileSync(declaration, renamed(readFileSync(declaration, 'utf8'), file));
  }
};

/**
 * On installation, onnxruntime-node downloads GPU libraries that CyberMesh does not use, and fails if it cannot. So the package ships
 * the CPU runtime itself, for the platforms on which it also supplies Node 24.
 */
const copyRuntimeOfModels = (): void => {
  const from = path.join(ROOT, 'node_modules', 'onnxruntime-node');
  const to = path.join(DIST, 'onnxruntime-node');
  mkdirSync(to, { recursive: true });
  for (const part of ['dist', 'bin/napi-v6/linux', 'README.md']) {
    const filter = (file: string): boolean => !/\.(?:map|d\.ts)$/.test(file);
    cpSync(path.join(from, part), path.join(to, part), { recursive: true, filter });
  }
  cpSync(path.join(ROOT, 'runtime/bundle/onnxruntime-license.txt'), path.join(to, 'LICENSE'));
  const { name, version, license, repository } = JSON.parse(
    readFileSync(path.join(from, 'package.json'), 'utf8'),
  ) as { readonly [key: string]: unknown };
  writeFileSync(
    path.join(to, 'package.json'),
    `${JSON.stringify({ name, version, license, repository, main: 'dist/index.js' }, null, 2)}\n`,
  );
};

const clean = (): void => rmSync(DIST, { recursive: true, force: true });

const [command] = process.argv.slice(2);
if (command === 'finish') {
  // An install from git or a publish needs no second tarball.
  if (process.env.npm_command === 'pack') await packLibrary(ROOT, DIST);
  clean();
} else if (command === 'emit') {
  clean();
  await build(DIST, 'package');
  await makePage(path.join(DIST, 'page'));
  copyRuntimeOfModels();
  emitTypes();
} else throw new Error('usage: packing.ts emit | finish');
