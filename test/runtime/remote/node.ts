/** The tree of two nodes; run as a program, it is the one whose name it is given. */
import { pathToFileURL } from 'node:url';
import { type SystemOptions, startSystem } from '#runtime/library.ts';

export type Given = Pick<SystemOptions, 'nodes' | 'dataDir'> & {
  readonly file: string;
  /** Of the archive. */
  readonly thread: '.nodes' | 'own';
};

export const optionsOf = (
  name: string,
  { nodes, dataDir, file, thread }: Given,
): SystemOptions => ({
  ...{ name, nodes: nodes!, dataDir: `${dataDir}/${name}`, at: 'home', unreachableMs: 5000 },
  children: [
    { name: 'author', module: new URL('./author.ts', import.meta.url) },
    {
      ...{ name: 'shelf', at: 'away', intensity: { restarts: 1000 } },
      backoff: { firstMs: 0, mostMs: 0 },
      children: [
        {
          ...{ name: 'archive', module: new URL('./archive.ts', import.meta.url) },
          ...{ config: { file }, thread },
        },
      ],
    },
  ],
});

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const [, , name = '', given = ''] = process.argv;
  const system = await startSystem(optionsOf(name, JSON.parse(given) as Given));
  process.once('SIGTERM', () => void system.stop());
  process.stdout.write('ready\n');
}
