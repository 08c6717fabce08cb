import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './test/kit/test-run/longest-first.ts';
import { PATIENCE_MS } from './test/kit/test-run/patience.ts';

/**
 * Tests against real firewalls, databases and disks, without a whole node. They mostly wait, and running next to whole nodes
 * would delay the events that they check.
 */
const SERVICES = [
  'firewall/*',
  'persistence/{contract,dialect,lease,outages,pgbouncer,rebuild}',
  '{exporters,lab,suricata}',
  '{failing-disk,full-disk-servers,full-disk-stores,flow-table}',
  '{kafka-faults,kafka-flows,redis-faults,lifecycle-redis,shared-nonces}',
].map((names) => `test/integration/${names}.test.ts`);

/** CPU-bound tests that run generated traffic through detection. They share a worker, so that V8 optimizes that code only once. */
const DETECTION = ['actors/{ensemble,features,math,ml,rules}', 'bench', 'lab'].map(
  (folders) => `test/${folders}/**/*.test.ts`,
);

/** CPU-bound tests that start few threads: single actors, detection, consensus in the simulator, pure functions. */
const COMPUTING = [
  'actors/!(dashboard)/**/*',
  '{bench,config,docs,lab,mutants,proto,simulation,supervisors}/**/*',
  'runtime/{bus,live,topology}/**/*',
  'integration/kubernetes/{agent,backend,faults,refusals,refused-writes,scale}',
].map((names) => `test/${names}.test.ts`);

/**
 * A worker keeps the modules of all its test files, which V8's garbage collector would keep marking in a small heap. `setup.ts`
 * resets the flag for new threads.
 */
const LARGE_HEAP = '--initial-old-space-size=512';

/**
 * The CPU-bound tests allocate large short-lived arrays, and V8 would mark the whole heap after every few. Other tests omit the
 * extra flags, because V8 rejects Node's built-in code cache in every new thread if any flag differs.
 */
const ROOMY_HEAP = [
  LARGE_HEAP,
  '--min-semi-space-size=32',
  '--external-memory-accounted-in-global-limit',
];

/** Creates the folders for temporary files, and removes them after the run. */
const TEMPORARY = 'test/kit/test-run/temporary.ts';

const COMMON = {
  pool: 'forks',
  execArgv: [LARGE_HEAP] as string[],
  globalSetup: TEMPORARY,
  setupFiles: ['test/kit/test-run/setup.ts'],
  // Test files import mostly the same modules. Without isolation each worker loads them only once.
  isolate: false,
  // Let Node run our files directly, because vite's transform turns each use of an import into a property lookup.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // These only guard against hangs, and are not performance targets. Tests can take long on a slow or busy machine.
  testTimeout: 900_000,
  hookTimeout: 900_000,
  expect: { poll: { timeout: PATIENCE_MS } },
} as const;

/** One worker per two cores: each optimizes the same code again, and needs a second core for that and for garbage collection. */
const CPU_BOUND = {
  ...COMMON,
  execArgv: ROOMY_HEAP,
  maxWorkers: Math.ceil(availableParallelism() / 2),
} as const;

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      { test: { ...CPU_BOUND, name: 'detection', include: DETECTION } },
      { test: { ...CPU_BOUND, name: 'computing', include: COMPUTING, exclude: DETECTION } },
      {
        test: {
          ...COMMON,
          name: 'parts',
          include: ['test/*.test.ts', 'test/!(integration)/**/*.test.ts', ...SERVICES],
          exclude: COMPUTING,
          sequence: { groupOrder: 1 },
          // Most of the time, three out of five files are waiting.
          maxWorkers: 5,
        },
      },
      {
        // These tests start whole systems, with their own ports and folders and long timeouts. They keep two cores busy.
        test: {
          ...COMMON,
          name: 'nodes',
          include: ['test/integration/**/*.test.ts'],
          exclude: [...SERVICES, ...COMPUTING],
          sequence: { groupOrder: 2 },
          // On a slow machine, three systems at once delay each other enough to miss their deadlines.
          maxWorkers: 2,
        },
      },
    ],
  },
});
