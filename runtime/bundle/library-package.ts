/**
 * The package `cybermesh-runtime`: the actor runtime without the system that is built on it, for programs that want nothing else.
 * It has the same sources and the same version, and a few packages instead of some hundred.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { build } from './build.ts';

const NAME = 'cybermesh-runtime';
/** The dependencies that the library's code or type declarations need installed. All others are bundled. */
const NEEDED = ['comlink', 'piscina', 'rxjs', 'zod'];

/** Pages under `docs`: the guide, which is the README of the package, and those that it links to. */
const GUIDE = 'runtime-library';
const LINKED = ['runtime-programs', 'recovery', 'settings', 'error-codes', 'kafka', 'benchmarks'];

type Manifest = {
  readonly version: string;
  readonly license: string;
  readonly dependencies: { readonly [name: string]: string };
};

const manifestOf = ({ version, license, dependencies }: Manifest): object => ({
  name: NAME,
  version,
  description: 'Supervised actors on worker threads that exchange typed messages',
  license,
  type: 'module',
  engines: { node: '>=24.12' },
  exports: {
    '.': { types: './dist/runtime/library.d.ts', default: './dist/runtime.library.mjs' },
    './package.json': './package.json',
  },
  dependencies: Object.fromEntries(NEEDED.map((name) => [name, dependencies[name]])),
});

/** Packs the library into the folder where `npm pack` puts the full package. `types` holds the emitted type declarations. */
export const packLibrary = async (root: string, types: string): Promise<void> => {
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-library-'));
  try {
    const dist = path.join(folder, 'dist');
    mkdirSync(dist);
    await build(dist, 'library');
    const isTyped = (file: string): boolean => !path.extname(file) || file.endsWith('.d.ts');
    for (const part of ['proto', 'native', 'supervisors', 'runtime']) {
      const from = path.join(types, part);
      cpSync(from, path.join(dist, part), { recursive: true, filter: isTyped });
    }
    const manifest = JSON.parse(readFileSync(path.join(root, 'package.json'), 'utf8')) as Manifest;
    writeFileSync(
      path.join(folder, 'package.json'),
      `${JSON.stringify(manifestOf(manifest), null, 2)}\n`,
    );
    cpSync(path.join(root, 'LICENSE'), path.join(folder, 'LICENSE'));
    for (const page of [GUIDE, ...LINKED]) {
      // The examples in these pages import the full package.
      const text = readFileSync(path.join(root, 'docs', `${page}.md`), 'utf8')
        .replaceAll("'cybermesh/runtime'", `'${NAME}'`)
        .replaceAll(`](${GUIDE}.md`, '](README.md');
      writeFileSync(path.join(folder, page === GUIDE ? 'README.md' : `${page}.md`), text);
    }
    // The output goes to standard error, so that it does not mix with the JSON of an outer `npm pack --json`.
    const { status } = spawnSync('npm', ['pack', folder, '--silent', '--json=false'], {
      cwd: process.env.INIT_CWD ?? root,
      stdio: ['ignore', 2, 2],
    });
    if (status !== 0) throw new Error(`${NAME} cannot be packed, see above`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};
