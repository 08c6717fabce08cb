/**
 * Measures elements and policies per second through the whole agent, and the latency of one policy. That covers verifying
 * signature and proof against the genesis, guardrails, writing to the kernel and reading back, saving to disk, and acknowledging.
 * The agent runs on its own thread, as in a node; only the bus is a stub with the policies in memory. Timing starts when the bus
 * puts a message with its proof into the agent's mailbox. It ends when the bus gets the signed acknowledgement, which the agent
 * writes after the kernel has confirmed. The baselines start one `nft` or `iptables` process per rule.
 *
 * The throughput run also reports CPU time per policy by thread (WorkerThread: the pool; V8Worker: garbage collection and
 * compilers).
 *
 *   node bench/enforcer.ts [policies] [mix,...]      mixes are numbered from 0; naming any skips the baselines
 *
 * Needs root. Everything runs in temporary network namespaces.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { crypto, writeKeyPair } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { configHash, encodeGenesis } from '#proto/genesis.ts';
import { encodeRecords } from '#runtime/bus/record.ts';
import { actor, testSystem } from '#test/kit/actors/system.ts';
import { Namespace } from '#test/kit/machine/namespaces.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { ACKED, counterBytes, FREE, NOT_APPLIED, openCounter } from './fixtures/policy-bus.ts';
import { plainArguments } from './kit/arguments.ts';
import { exitOnSignals } from './kit/interruption.ts';
import { markdown } from './kit/markdown.ts';
import { oneByOne } from './kit/one-by-one.ts';
import { threadCpuUs } from './kit/proc.ts';
import { benchGenesis, MIXES, type Mix, provenPolicies } from './kit/proven-policies.ts';
import { provenance } from './kit/provenance.ts';

exitOnSignals();

const SINGLES = 100;
/** The pause between policies in the latency measurement. */
const PAUSE_MS = 30;
const countMax = Number(plainArguments()[0] ?? 20_000);
const wanted = process.argv[3]?.split(',').map(Number);
if (wanted?.some((k) => MIXES[k] === undefined)) {
  console.error(`no such mix in ${process.argv[3]}: 0 to ${MIXES.length - 1}, with commas between`);
  process.exit(2);
}
/** Limits the number of policies in mixes that have many elements per policy. */
const ELEMENTS_MAX = 160_000;
/**
 * The size of the warm-up relative to the measured run. An agent runs for months, so its first seconds of JIT compilation should
 * not count.
 */
const WARM_SHARE = 0.75;
/** The genesis is dated this far back, because each block advances the chain's time by one second. */
const BEHIND_MS = 60_000;

const withNamespace = async <T>(work: (netns: string) => Promise<T> | T): Promise<T> => {
  const netns = `cmbench${process.pid}`;
  const namespace = new Namespace(netns);
  try {
    return await work(netns);
  } finally {
    namespace.remove();
  }
};

/** Counts the set elements that the kernel reports. */
const elementsIn = (netns: string): number => {
  const words = ['netns', 'exec', netns, 'nft', '-j', 'list', 'table', 'inet', 'cybermesh'];
  const maxBuffer = 1 << 28;
  const { nftables } = JSON.parse(execFileSync('ip', words, { encoding: 'utf8', maxBuffer })) as {
    readonly nftables: readonly { readonly set?: { readonly elem?: readonly unknown[] } }[];
  };
  return nftables.reduce((sum, { set }) => sum + (set?.elem?.length ?? 0), 0);
};

const agentOn = (folder: string, netns: string, mix: Mix, count: number) => {
  const genesis = benchGenesis(Date.now() - BEHIND_MS);
  const genesisFile = path.join(folder, 'genesis.json');
  writeFileSync(genesisFile, encodeGenesis(genesis));
  const records = provenPolicies(genesis, mix, count + SINGLES);
  const file = path.join(folder, 'policies');
  writeFileSync(file, encodeRecords(records));
  const key = path.join(folder, 'agent.pem');
  writeKeyPair(key);
  const memory = new SharedArrayBuffer(counterBytes(records.length));
  const counter = openCounter(memory);
  const node = {
    ...{ name: 'bench', dataDir: path.join(folder, 'data') },
    genesis: { file: genesisFile, sha256: hex(configHash(genesis, crypto)) },
    database: { url: 'embedded' },
  };
  const config = { backend: 'nftables', netns, key, perMinuteMax: 1e6, activeMax: 1e6 };
  const bus = actor('bus', new URL('./fixtures/policy-bus.ts', import.meta.url), {
    config: { memory, file },
  });
  const agent = actor('enforcer', new URL('../actors/enforcer/actor.ts', import.meta.url), {
    ...{ config, shutdownMs: 10_000 },
  });
  return { counter, node, children: [bus, agent] };
};

const quantile = (sorted: readonly number[], share: number): number =>
  sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))]!;

/** Formats the CPU time per policy, most expensive thread first. Threads below one microsecond are left out. */
const spentUs = (before: ReadonlyMap<string, number>, count: number): string => {
  const each = [...threadCpuUs(process.pid)]
    .map(([name, us]) => [name, (us - (before.get(name) ?? 0)) / count] as const)
    .filter(([, us]) => us >= 1)
    .sort(([, a], [, b]) => b - a);
  const sum = each.reduce((total, [, us]) => total + us, 0);
  return `${sum.toFixed(0)}: ${each.map(([name, us]) => `${name} ${us.toFixed(0)}`).join(', ')}`;
};

const measure = async (mix: Mix): Promise<readonly (string | number)[]> => {
  const count = Math.min(countMax, ELEMENTS_MAX / mix.elements);
  const warm = Math.ceil(count * WARM_SHARE);
  const all = warm + count;
  const folder = temporaryFolder();
  try {
    return await withNamespace(async (netns) => {
      const { counter, node, children } = agentOn(folder.path, netns, mix, all);
      const { words, heardMs, ackedMs } = counter;
      const system = await testSystem(children, { node, dataDir: node.dataDir });
      const release = async (upTo: number): Promise<void> => {
        Atomics.store(words, FREE, upTo);
        await system.until(() => Atomics.load(words, ACKED) >= upTo, 120_000);
        if (Atomics.load(words, NOT_APPLIED) > 0) throw new Error('one is not applied');
      };
      try {
        await release(warm);
        const before = threadCpuUs(process.pid);
        await release(all);
        const spent = spentUs(before, count);
        const ms = Math.max(...ackedMs.subarray(warm, all)) - heardMs[warm]!;
        const held = elementsIn(netns);
        if (held !== all * mix.elements) throw new Error(`${held} are in the kernel`);
        for (let k = 0; k < SINGLES; k++) {
          await pause(PAUSE_MS);
          await release(all + k + 1);
        }
        const oneMs = Array.from({ length: SINGLES }, (_, k) => all + k)
          .map((at) => ackedMs[at]! - heardMs[at]!)
          .sort((a, b) => a - b);
        const cells = [mix.elements, 1].map((each) => (count * each * 1000) / ms).map(Math.round);
        const times = [0.5, 0.99].map((share) => quantile(oneMs, share).toFixed(1));
        return [mix.name, count, ...cells, times.join(' / '), spent];
      } finally {
        await system.end();
      }
    });
  } finally {
    folder.remove();
  }
};

console.log(`${provenance()}, load ${loadavg()[0]!.toFixed(0)}\n`);
const rows: (readonly (string | number)[])[] = [];
for (const [k, mix] of MIXES.entries()) {
  if (wanted === undefined || wanted.includes(k)) rows.push(await measure(mix));
}
for (const [name, rate] of wanted === undefined ? await withNamespace(oneByOne) : []) {
  const both = [Math.round(rate), Math.round(rate)];
  rows.push([`baseline: one ${name} process a rule`, 100, ...both, '-', '-']);
}
const head = [
  '',
  'policies',
  'elements/s',
  'policies/s',
  'one alone, ms (p50 / p99)',
  'us a policy',
];
console.log(markdown(head, rows));
