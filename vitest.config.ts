import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { LongestFirst } from './test/kit/test-run/longest-first.ts';
import { PATIENCE_MS } from './test/kit/test-run/patience.ts';

/**
 * Tests on real firewalls, databases and disks, without a whole node: they wait more than they work, and what they
 * look at would be late beside whole nodes.
 */
const SERVICES = [
  'firewall/*',
  'persistence/{contract,dialect,lease,outages,pgbouncer,rebuild}',
  '{exporters,lab,suricata}',
  '{failing-disk,full-disk-servers,full-disk-stores,flow-table}',
  '{kafka-faults,kafka-flows,redis-faults,lifecycle-redis,shared-nonces}',
].map((names) => `test/integration/${names}.test.ts`);

/** Tests that compute, hardly wait and start few threads: single actors, detection, consensus in the simulator, pure functions. */
const COMPUTING = [
  'actors/!(dashboard)/**/*',
  '{bench,config,docs,lab,mutants,proto,simulation,supervisors}/**/*',
  'runtime/{bus,live,topology}/**/*',
  'integration/kubernetes/{agent,backend,faults,refusals,refused-writes,scale}',
].map((names) => `test/${names}.test.ts`);

/** A process keeps the modules of all its files, which V8 would mark again and again. `setup.ts` takes the flag back. */
const LARGE_HEAP = '--initial-old-space-size=512';

/**
 * They make and drop large arrays, for each few of which V8 would mark the whole heap. The others do without these flags: where
 * any differs, V8 refuses the compiled code of Node in every new thread.
 */
const ROOMY_HEAP = [
  LARGE_HEAP,
  '--min-semi-space-size=32',
  '--external-memory-accounted-in-global-limit',
];

/** Where temporary files go, and that they go. */
const TEMPORARY = 'test/kit/test-run/temporary.ts';

const COMMON = {
  pool: 'forks',
  execArgv: [LARGE_HEAP] as string[],
  globalSetup: TEMPORARY,
  setupFiles: ['test/kit/test-run/setup.ts'],
  // Files import much the same: the processes that run them load each module once.
  isolate: false,
  // Node runs our files as they are: in those that vite has rewritten each use of an import is a look-up.
  experimental: { viteModuleRunner: false, nodeLoader: false },
  // Against what never ends, and no claim: a test takes its time on a slow or busy machine.
  testTimeout: 900_000,
  hookTimeout: 900_000,
  expect: { poll: { timeout: PATIENCE_MS } },
} as const;

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        // Each process compiles the same code for speed, and needs a second core for that and for collecting garbage.
        test: {
          ...COMMON,
          name: 'computing',
          include: COMPUTING,
          execArgv: ROOMY_HEAP,
          maxWorkers: Math.ceil(availableParallelism() / 2),
        },
      },
      {
        test: {
          ...COMMON,
          name: 'parts',
          include: ['test/*.test.ts', 'test/!(integration)/**/*.test.ts', ...SERVICES],
          exclude: COMPUTING,
          sequence: { groupOrder: 1 },
          // Of five files three wait for something most of the time.
          maxWorkers: 5,
        },
      },
      {
        // They start whole systems, on ports and in folders of their own, with patience: they keep two cores busy.
        test: {
          ...COMMON,
          name: 'nodes',
          include: ['test/integration/**/*.test.ts'],
          exclude: [...SERVICES, ...COMPUTING],
          sequence: { groupOrder: 2 },
          // Three whole systems at once keep each other waiting for longer than their deadlines on a slow machine.
          maxWorkers: 2,
        },
      },
    ],
  },
});
