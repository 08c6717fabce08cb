/** Two whole nodes in this process, `home` and `away`, which stop when their test is over. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import { type System, type SystemOptions, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { who } from '../scripts.ts';

/** The tree must have a scripted actor `far` on `away`. Resolves when that has answered `home`. */
export const startPair = async (tree: SystemOptions): Promise<{ home: System; away: System }> => {
  const folder = temporaryFolder('pair-');
  const nodeOf = async (name: string) => {
    mkdirSync(join(folder.path, name));
    const { publicKey } = writeKeyPair(join(folder.path, name, 'node.pem'));
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
    return { address, key: Buffer.from(publicKey).toString('hex') };
  };
  const nodes = { home: await nodeOf('home'), away: await nodeOf('away') };
  const begin = (name: string) => {
    const options = { ...tree, name, nodes, dataDir: join(folder.path, name), spares: 0 };
    return startSystem({ ...options, unreachableMs: 600_000 }, () => {});
  };
  const [home, away] = await Promise.all([begin('home'), begin('away')]);
  onTestFinished(async () => {
    await Promise.all([home.stop(), away.stop()]);
    folder.remove();
  });
  await until(async () => (await who(home, 'far')) === 'far');
  return { home, away };
};
