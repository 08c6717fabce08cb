/**
 * The order in which vitest starts test files. In a fresh checkout it knows no durations and goes by size: a file that takes
 * a minute then starts last, and one processor waits for it. What is known to take long starts first here.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { ROOT } from '../node/processes.ts';

/**
 * What takes more than some fifteen seconds of a quiet machine with two processors: the longest first, and beside those that
 * compute some that mostly wait (firewalls, brokers).
 */
const LONG = [
  'integration/firewall/packets',
  'actors/ensemble/lab',
  'integration/firewall/harm',
  'runtime/cli/start',
  'integration/firewall/upkeep',
  'supervisors/exhaustive',
  'integration/persistence/contract',
  'actors/dashboard/page',
  'integration/flow-table',
  'runtime/restarts',
  'integration/kubernetes/scale',
  'runtime/messages',
  'integration/kafka-faults',
  'simulation/seeds',
  'integration/full-disk-stores',
  'runtime/supervision',
  'integration/redis-faults',
  'runtime/bundle/making',
  'integration/full-disk-servers',
  'runtime/crash-matrix',
  'runtime/semantics/passivation',
  'runtime/sys',
  'integration/firewall/agent',
  'runtime/spares',
  'integration/firewall/many',
  'runtime/semantics/deliver',
  'integration/persistence/rebuild',
  'integration/persistence/outages',
  'integration/failing-disk',
  'lab/scenarios',
  // Whole nodes: a group of their own.
  'integration/cluster',
  'integration/survival',
  'integration/sites',
  'integration/dashboard',
  'integration/kafka',
  'integration/package',
  'integration/kafka-cluster',
  'integration/running-node',
  'integration/kill',
  'integration/packet-to-drop',
  'integration/consensus',
  'integration/decisions',
  'integration/flow-table-node',
  'integration/validators',
  'integration/systemd-units',
  'integration/crash-reports',
  'integration/hostile-messages',
  'integration/audit',
  'integration/bad-input',
].map((name) => path.join(ROOT, 'test', `${name}.test.ts`));

const absent = LONG.filter((file) => !existsSync(file));
if (absent.length > 0)
  throw new Error(`test/kit/test-run/longest-first.ts names ${absent.join(', ')}`);

const rankOf = ({ moduleId }: TestSpecification): number => {
  const rank = LONG.indexOf(moduleId);
  return rank === -1 ? LONG.length : rank;
};

/** Groups of files are kept apart by vitest itself, in whatever order their files come. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return sorted.toSorted((one, other) => rankOf(one) - rankOf(other));
  }
}
