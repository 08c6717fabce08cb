/**
 * Claim: with four validators, the median block is committed within 100 ms of its proposal, without a view change. There are two
 * loads: the traffic of `npm start` for 40 s, and a campaign of scanners, one incident each, at the signer's rate limit (100 per
 * second). As root, a third load has two scanners per second and nftables in a temporary network namespace. It measures the time
 * until the kernel confirms a policy (`applied`) from three points: the proposal, the first commit message on the bus, and
 * arrival in the agent's mailbox.
 *
 *   node bench/commit.ts [scanners] [-o json]
 */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Report } from '#runtime/metrics/report.ts';
import { isRoot, Namespace } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { discrepancies, runSource } from '#test/kit/node/capture-run.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { campaign } from '#test/kit/traffic/campaign.ts';
import { argumentsOf } from './kit/arguments.ts';
import { exitOnSignals } from './kit/interruption.ts';
import { markdown } from './kit/markdown.ts';
import { provenance } from './kit/provenance.ts';

exitOnSignals();

const CAMPAIGN_S = 180;
const SYNTHETIC_S = 40;
const ONE_BY_ONE = 60;
const ONE_BY_ONE_A_SECOND = 2;

type Load = { readonly load: string; readonly report: Report; readonly faults: readonly string[] };

const synthetic = async (): Promise<Load> => {
  const { report } = await runSource('synthetic', { forS: SYNTHETIC_S });
  // The run stops with messages still in flight, so its totals cannot be checked.
  return { load: `synthetic, ${SYNTHETIC_S} s`, report, faults: [] };
};

const campaigned = async (
  scanners: number,
  { set = [], how = '' }: { readonly set?: readonly string[]; readonly how?: string } = {},
): Promise<Load> => {
  const made = temporaryFolder('cybermesh-commit-');
  try {
    const file = path.join(made.path, 'campaign.pcap');
    writeFileSync(file, campaign(scanners));
    const run = await runSource(`pcap:${file}`, { forS: CAMPAIGN_S, set });
    const load = `${scanners} scanners${how}, ${(run.tookMs / 1000).toFixed(0)} s`;
    return { load, report: run.report, faults: discrepancies(run) };
  } finally {
    made.remove();
  }
};

/** Policies arrive one at a time, as they do with real attacks. */
const firewalled = async (): Promise<Load> => {
  const netns = `cmcommit${process.pid}`;
  const namespace = new Namespace(netns);
  try {
    const set = [
      'enforcer.config.backend=nftables',
      `enforcer.config.netns=${netns}`,
      `detection.signer.config.perSecondMax=${ONE_BY_ONE_A_SECOND}`,
    ];
    return await campaigned(ONE_BY_ONE, { set, how: ', two a second, nftables' });
  } finally {
    namespace.remove();
  }
};

const cells = ({ load, report, faults }: Load): (string | number)[] => {
  const { consensus, latencyMs, stages } = report;
  const spans = [consensus.commitLatencyMs, ...Object.values(latencyMs)];
  const latencies = spans.map((span) => (span === null ? '-' : `${span.p50} / ${span.p99}`));
  const sums = [stages.committed, stages.policies, stages.acked, consensus.height];
  return [load, ...sums, consensus.viewChanges, ...latencies, faults.join('; ') || '-'];
};

const main = async (): Promise<void> => {
  const options = { o: { type: 'string', short: 'o' } } as const;
  const { values, positionals } = argumentsOf({ options, allowPositionals: true });
  const loads = [await synthetic(), await campaigned(Number(positionals[0] ?? 1000))];
  if (isRoot && hasPrograms('ip', 'nft')) loads.push(await firewalled());
  if (values.o === 'json') console.log(JSON.stringify({ at: provenance(), loads }));
  else {
    const counts = ['anomalies', 'policies', 'acked', 'height', 'view changes'];
    const spans = ['proposal to commit', 'flow to commit', 'proposal to applied'];
    spans.push('commit to applied', 'heard to applied', 'commit to feedback');
    const head = ['load', ...counts, ...spans.map((span) => `${span}, ms (p50 / p99)`), 'faults'];
    console.log(`${provenance()}\n\n${markdown(head, loads.map(cells))}`);
  }
  if (loads.some(({ faults }) => faults.length > 0)) process.exitCode = 1;
};

await main();
