/**
 * Measures the memory of `npm start` over time. The local topology runs on a terminal with its synthetic traffic, and its resident
 * memory is printed every five minutes.
 *
 *   node bench/memory.ts [minutes]
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ownPorts } from '#test/kit/node/local-node.ts';
import { NODE, temporaryFolder } from '#test/kit/node/processes.ts';
import { plainArguments } from './kit/arguments.ts';
import { markdown } from './kit/markdown.ts';
import { peakMiB, residentMiB } from './kit/proc.ts';
import { provenance } from './kit/provenance.ts';
import { onTerminal } from './kit/screen.ts';

const STEP_MINUTES = 5;

const minutes = Number(plainArguments()[0] ?? 30);
if (!(minutes >= STEP_MINUTES)) throw new Error(`give ${STEP_MINUTES} minutes or more`);
const folder = temporaryFolder('cybermesh-memory-');
const sets = (await ownPorts()).set.flatMap((one) => ['--set', one]);
const words = [NODE, 'runtime', 'start', 'config/local.yaml', '--data', folder.path, ...sets];
const run = onTerminal(words, { limitMs: (minutes + STEP_MINUTES) * 60_000 });
try {
  await run.saw(/policy: /);
  const { pid } = JSON.parse(readFileSync(path.join(folder.path, 'node.lock'), 'utf8'));
  console.log(`${provenance()}\n\n${markdown(['minutes', 'resident, MiB', 'peak, MiB'], [])}`);
  for (let minute = STEP_MINUTES; minute <= minutes; minute += STEP_MINUTES) {
    await sleep(STEP_MINUTES * 60_000);
    console.log(`| ${minute} | ${residentMiB(pid)} | ${peakMiB(pid)} |`);
  }
} finally {
  run.signal('SIGTERM');
  await run.done;
  folder.remove();
}
