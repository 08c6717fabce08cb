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
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { BATCH_MAX } from '#proto/flow-batch.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { argumentsOf } from './kit/arguments.ts';
import { asNodesRun } from './kit/as-nodes-run.ts';
import { markdown } from './kit/markdown.ts';
import { provenance } from './kit/provenance.ts';

const { config } = await asNodesRun<typeof import('#actors/features/config.ts')>(
  'actors/features/config.ts',
);
const { core } =
  await asNodesRun<typeof import('#actors/features/core.ts')>('actors/features/core.ts');
const { captureReader } = await asNodesRun<typeof import('#actors/telemetry/capture/reader.ts')>(
  'actors/telemetry/capture/reader.ts',
);

const CHUNK_BYTES = 1 << 18;
const WRITER = path.join(import.meta.dirname, 'fixtures', 'web-capture.ts');

type Pass = {
  readonly packets: number;
  readonly flows: number;
  readonly seconds: number;
  readonly processorSeconds: number;
};

const nothing = (): void => undefined;

/** Runs the file through the parser, flow meter and windows, with the bundled code that telemetry and features use in a node. */
const ours = (capture: string): Pass => {
  let flows = 0;
  const fx = {
    tell: ({ name }: { readonly name: string }, message: { readonly flows?: number }) => {
      if (name === 'ensemble') flows += message.flows ?? 0;
    },
    emit: nothing,
    gauge: nothing,
  } as unknown as Parameters<typeof core.step>[2];
  const state = core.init(config.parse({}));
  const reader = captureReader(0, BATCH_MAX);
  let seq = 0;
  const put = (count: number, packets: Uint8Array, end: boolean): void => {
    seq += 1;
    const head = { epoch: 1, seq, count, capture: 'pcap', flush: end, end };
    core.step(state, { kind: 'packets', ...head, packets }, fx, 0);
  };
  const before = process.cpuUsage();
  const fromMs = performance.now();
  const bytes = readFileSync(capture);
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
    for (const batch of reader.push(bytes.subarray(at, at + CHUNK_BYTES))) {
      put(batch.count, batch.bytes, false);
    }
  }
  const { batch } = reader.end();
  put(batch?.count ?? 0, batch?.bytes ?? new Uint8Array(0), true);
  const { user, system } = process.cpuUsage(before);
  const seconds = (performance.now() - fromMs) / 1000;
  return {
    packets: reader.counts.packets,
    flows,
    seconds,
    processorSeconds: (user + system) / 1e6,
  };
};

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

const main = (): void => {
  const options = { o: { type: 'string', short: 'o' } } as const;
  const { values, positionals } = argumentsOf({ options, allowPositionals: true });
  const [flows = 100_000, rounds = 3] = positionals.map(Number);
  const made = temporaryFolder('cybermesh-packets-');
  try {
    const capture = path.join(made.path, 'flows.pcap');
    execFileSync(process.execPath, [WRITER, String(flows), capture]);
    const nfstream = nfstreamOf(made.path);
    const passes: { ours: Pass[]; nfstream: Pass[] } = { ours: [], nfstream: [] };
    for (let round = 0; round < rounds; round += 1) {
      passes.ours.push(ours(capture));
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
  }
};

main();
