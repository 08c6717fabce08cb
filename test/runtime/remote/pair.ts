/** Two whole nodes in this process, `home` and `away`, which stop when their test is over. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import {
  type RuntimeEvent,
  type System,
  type SystemOptions,
  startSystem,
} from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { who } from '../scripts.ts';

type Watch = (event: RuntimeEvent) => void;

/** Makes the keys of these nodes, and returns the function that starts one of them. */
export const nodesOf = async (
  names: readonly string[],
  whenOver: (stop: () => Promise<void>) => void = onTestFinished,
) => {
  const folder = temporaryFolder('pair-');
  const nodes: Record<string, { address: string; key: string }> = {};
  for (const name of names) {
    mkdirSync(join(folder.path, name));
    const { publicKey } = writeKeyPair(join(folder.path, name, 'node.pem'));
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
    nodes[name] = { address, key: Buffer.from(publicKey).toString('hex') };
  }
  const running: System[] = [];
  whenOver(async () => {
    await Promise.all(running.map((system) => system.stop()));
    folder.remove();
  });
  return async (name: string, tree: SystemOptions, watch: Watch = () => {}): Promise<System> => {
    const own = { name, nodes, dataDir: join(folder.path, name), spares: 0 };
    const system = await startSystem({ unreachableMs: 600_000, ...tree, ...own }, watch);
    running.push(system);
    return system;
  };
};

/** The tree must have a scripted actor `far` on `away`. Resolves when that has answered `home`. */
export const startPair = async (tree: SystemOptions): Promise<{ home: System; away: System }> => {
  const begin = await nodesOf(['home', 'away']);
  const [home, away] = await Promise.all([begin('home', tree), begin('away', tree)]);
  await until(async () => (await who(home, 'far')) === 'far');
  return { home, away };
};
