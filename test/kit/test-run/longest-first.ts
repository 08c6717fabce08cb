/**
 * Makes vitest start the slowest test files first. In a fresh checkout it has no recorded durations and sorts by file size, so a
 * one-minute file could start last and leave a core idle.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { ROOT } from '../node/processes.ts';

/**
 * Files that take over about 15 s on an idle two-core machine, longest first. CPU-bound files are interleaved with those that
 * mostly wait (firewalls, brokers).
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
  // Tests of whole nodes, which run as a separate group.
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

/** Can ignore the groups, because vitest separates them itself whatever the order of the files. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    return sorted.toSorted((one, other) => rankOf(one) - rankOf(other));
  }
}
