/**
 * Measures packets per second on one thread, from a capture of 100,000 flows to features and windows, against NFStream on the
 * same file.
 *
 *   node bench/packets.ts [flows] [rounds] [-o json]
 *
 * NFStream is measured if `NFSTREAM_PYTHON` (or `python3`) has it: `pip install nfstream` in a virtual environment. It runs with
 * one meter, statistics on and protocol dissection off, and computes no windows. The median round is reported.
 */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import type { Pass } from './fixtures/packet-pass.ts';
import { argumentsOf } from './kit/arguments.ts';
import { threadAsNodesRun } from './kit/as-nodes-run.ts';
import { markdown } from './kit/markdown.ts';
import { provenance } from './kit/provenance.ts';

const WRITER = path.join(import.meta.dirname, 'fixtures', 'web-capture.ts');
const OURS = path.join(import.meta.dirname, 'fixtures', 'packet-pass.ts');

const PROGRAM = `
import json, resource, sys, time
from nfstream import NFStreamer
def processor():
    used = [resource.getrusage(who) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)]
    return sum(one.ru_utime + one.ru_stime for one in used)
if __name__ == '__main__':
    before, began, flows, packets = processor(), time.perf_counter(), 0, 0
    for flow in NFStreamer(source=sys.argv[1], n_meters=1, statistical_analysis=True, n_dissections=0):
        flows += 1
        packets += flow.bidirectional_packets
    seconds = time.perf_counter() - began
    print(json.dumps(dict(packets=packets, flows=flows, seconds=seconds, processorSeconds=processor() - before)))
`;

/** Returns undefined if NFStream is not installed. */
const nfstreamOf = (folder: string): ((capture: string) => Pass) | undefined => {
  const python = process.env.NFSTREAM_PYTHON ?? 'python3';
  try {
    execFileSync(python, ['-c', 'import nfstream'], { stdio: 'ignore' });
  } catch {
    return undefined;
  }
  const program = path.join(folder, 'nfstream_pass.py');
  writeFileSync(program, PROGRAM);
  return (capture) => JSON.parse(execFileSync(python, [program, capture], { encoding: 'utf8' }));
};

const median = (passes: readonly Pass[]): Pass =>
  passes.toSorted((a, b) => a.processorSeconds - b.processorSeconds)[passes.length >> 1]!;

const main = async (): Promise<void> => {
  const options = { o: { type: 'string', short: 'o' } } as const;
  const { values, positionals } = argumentsOf({ options, allowPositionals: true });
  const [flows = 100_000, rounds = 3] = positionals.map(Number);
  const ours = threadAsNodesRun(OURS);
  const made = temporaryFolder('cybermesh-packets-');
  try {
    const capture = path.join(made.path, 'flows.pcap');
    execFileSync(process.execPath, [WRITER, String(flows), capture]);
    const nfstream = nfstreamOf(made.path);
    const passes: { ours: Pass[]; nfstream: Pass[] } = { ours: [], nfstream: [] };
    for (let round = 0; round < rounds; round += 1) {
      ours.postMessage(capture);
      passes.ours.push((await once(ours, 'message'))[0]);
      if (nfstream !== undefined) passes.nfstream.push(nfstream(capture));
    }
    const results = Object.entries(passes)
      .filter(([, all]) => all.length > 0)
      .map(([what, all]) => ({ what, ...median(all) }));
    if (values.o === 'json') {
      console.log(JSON.stringify({ at: provenance(), results }));
      return;
    }
    const rows = results.map(({ what, packets, flows: told, seconds, processorSeconds }) => [
      ...[what === 'ours' ? 'features and windows' : 'NFStream', packets, told],
      ...[Math.round(packets / seconds), Math.round(packets / processorSeconds)],
    ]);
    const head = ['', 'packets', 'flows', 'packets a second', 'a second of processor time'];
    console.log(`${provenance()}\n\n${markdown(head, rows)}`);
    if (nfstream === undefined) {
      console.log('\nNFStream is not installed: NFSTREAM_PYTHON may name a Python that has it.');
    }
  } finally {
    made.remove();
    await ours.terminate();
  }
};

await main();
