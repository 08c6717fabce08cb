/** Commits blocks in the given folder and prints each height, until it is killed. */
import { writeSync } from 'node:fs';
import { testGenesis } from './chain-genesis.ts';
import { committedChain } from './committed-chain.ts';
import { anomalyTx } from './messages.ts';

const chain = await committedChain(testGenesis(), [], process.argv[2]);
for (let n = 1; ; n += 1) {
  const txs = [1, 2, 3].map((k) => anomalyTx({ flows: 3 * n + k }, { counter: 3 * n + k }));
  writeSync(1, `${chain.grow(txs).header.height}\n`);
}
