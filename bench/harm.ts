/**
 * Claim: no policy harms ordinary clients more than the attack that it is for, whatever the rate of forged packets.
 *
 *   node bench/harm.ts [packets a second ...]
 *
 * As root; everything happens in network namespaces that are made and removed here. Each cell has the share of requests that
 * succeeded, the 95th percentile of their time, and the speed of a download that goes on all the while.
 */

import { KINDS } from '#test/integration/firewall/backends.ts';
import { beginDownload, type Cell, measureRow, ROWS } from '#test/kit/harm/matrix.ts';
import { harmScene } from '#test/kit/harm/scene.ts';
import { plainArguments } from './kit/arguments.ts';
import { exitOnSignals } from './kit/interruption.ts';
import { markdown } from './kit/markdown.ts';
import { provenance } from './kit/provenance.ts';

exitOnSignals();

const RATES = [300, 1000, 5000, 20_000] as const;
const given = plainArguments().map(Number);
if (given.some((rate) => !(rate > 0 && rate <= 20_000))) {
  console.error('packets a second are numbers from 1 to 20000');
  process.exit(2);
}
const rates = given.length > 0 ? given : RATES;

const shown = ({ share, p95Ms, bytesPerS }: Cell): string => {
  const time = p95Ms > 0 ? `${p95Ms.toFixed(p95Ms < 10 ? 1 : 0)} ms; ` : '';
  return `${(share * 100).toFixed(0)} %; ${time}${(bytesPerS / 1e6).toFixed(1)} MB/s`;
};

const lines: string[][] = [];
for (const { name, has, needs, backend: backendIn } of KINDS) {
  if (!has) {
    console.error(`left out: ${name} ${needs}`);
    continue;
  }
  const scene = await harmScene();
  try {
    const backend = backendIn(scene.world.victim);
    await beginDownload(scene);
    for (const row of ROWS) {
      for (const perS of row.isForged ? rates : [1]) {
        const { calm, alone, under, after } = await measureRow(scene, backend, row, perS);
        const attack = row.isForged ? `${row.name}, ${perS}/s` : row.name;
        lines.push([attack, name, ...[calm, alone, under, after].map(shown)]);
      }
    }
  } finally {
    scene.remove();
  }
}
const head = ['attack', 'firewall', 'no attack', 'kernel alone', 'with the policy', 'afterwards'];
console.log(`${provenance()}\n\n${markdown(head, lines)}`);
