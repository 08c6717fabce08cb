/**
 * The modules that each actor's thread loads before it knows its settings. Every module costs each thread time and
 * memory, so one that only some settings need, such as the client of a broker, must be loaded on demand.
 */
import { readFileSync } from 'node:fs';
import { beforeAll, expect, test } from 'vitest';
import { ACTORS_ROOT, actorNames, partOf } from '#runtime/topology/actors.ts';
import { type Loaded, loadedWith } from '#test/kit/actors/thread-imports.ts';

const manifest = new URL('../../package.json', import.meta.url);
const { dependencies } = JSON.parse(readFileSync(manifest, 'utf8')) as { dependencies: object };
/** ONNX Runtime is copied into our package, so it is not listed as a dependency (packing.ts). */
const known = new Set([...Object.keys(dependencies), 'onnxruntime-node']);

const LIBP2P = [...known].filter((name) => /libp2p|@multiformats/.test(name));

const NEEDS: { readonly [actor: string]: readonly string[] } = {
  api: ['cborg', 'fastify', 'rxjs', 'zod'],
  audit: ['zod'],
  bus: ['comlink'],
  dashboard: [],
  dispatch: ['cborg', 'protobufjs'],
  enforcer: ['cborg', 'protobufjs', 'zod'],
  ensemble: ['zod'],
  executor: ['cborg', 'protobufjs', 'zod'],
  features: [],
  feedback: ['protobufjs', 'zod'],
  ingest: ['cborg', 'protobufjs', 'zod'],
  math: [],
  ml: ['onnxruntime-common', 'onnxruntime-node', 'zod'],
  notify: ['protobufjs', 'zod'],
  persistence: ['cborg', 'pg', 'protobufjs', 'zod'],
  replica: ['cborg', 'zod', ...LIBP2P],
  rules: ['yaml', 'zod'],
  signer: ['protobufjs'],
  telemetry: ['zod'],
};

const KERNEL = ['thread/residence', 'control/endpoint', 'thread/loading'].map(
  (name) => new URL(`../../runtime/${name}.ts`, import.meta.url),
);

const LIBRARY = new URL('../../runtime/library.ts', import.meta.url);
const NAMES = actorNames(ACTORS_ROOT);
const moduleOf = (name: string): URL => partOf(ACTORS_ROOT, name, 'actor')!;

let loaded: Loaded;
beforeAll(async () => {
  loaded = await loadedWith([...KERNEL, LIBRARY, ...NAMES.map(moduleOf)]);
});
/** The direct dependencies that these modules load. Transitive ones are left out. */
const packagesOf = (modules: readonly URL[]): readonly string[] =>
  loaded.packagesOf(modules).filter((name) => known.has(name));

test('beside the calls of the control plane (comlink) the kernel loads no package into a thread', () => {
  expect(packagesOf(KERNEL)).toEqual([]);
});

test('of Node itself the kernel loads no file system, whose import alone takes a millisecond', () => {
  // The global `performance` would load node:perf_hooks as well, and costs a lookup at each use.
  const needed = ['node:async_hooks', 'node:module', 'node:path', 'node:perf_hooks', 'node:util'];
  expect(loaded.builtinsOf(KERNEL)).toEqual(needed);
});

test('what others import of this package loads nothing into the threads of their actors that only a main thread needs', () => {
  expect(packagesOf([LIBRARY])).toEqual(['zod']);
});

test.for(NAMES)('the thread of %s loads only what it always needs', (name) => {
  expect(packagesOf([moduleOf(name)])).toEqual(NEEDS[name]?.toSorted());
});
