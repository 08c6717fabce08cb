/** `version`: prints the versions of CyberMesh and Node. */
import { packageVersion } from '#runtime/package-version.ts';
import { type Command, EXIT } from './command.ts';
import { SUMMARIES } from './summaries.ts';

export const command: Command = {
  summary: SUMMARIES.version,
  usage: 'version [-o json]',
  run: async (_args, io) => {
    const version = packageVersion();
    const { node } = process.versions;
    const platform = `${process.platform}-${process.arch}`;
    if (io.json) io.out(JSON.stringify({ cybermesh: version, node, platform }));
    else io.out(`cybermesh ${version} (node ${node}, ${platform})`);
    return EXIT.ok;
  },
};
