/**
 * Warns of unusable files that an actor reads only when it needs them, such as for its first alert. They are no errors, because a file
 * may still arrive, and commands read the topology under other users too.
 */
import { accessSync, constants, statSync } from 'node:fs';
import { cannotBeRead, shownFile } from '#proto/secret-file.ts';
import { faultsIn } from './urls.ts';
import { type CheckMessage, localActorsOf, type TopologyView } from './view.ts';

/** The file is not opened, because reading a pipe would block or use it up. */
const fileFault = (file: string): string | undefined => {
  try {
    accessSync(file, constants.R_OK);
    const found = statSync(file);
    if (found.isDirectory()) return `${shownFile(file)} is a folder, not a file`;
    return found.isFile() && found.size === 0 ? `${shownFile(file)} is empty` : undefined;
  } catch (fault) {
    return cannotBeRead(file, fault);
  }
};

/** Checks these settings of every such actor on this node. */
export const fileWarnings = (
  topology: TopologyView,
  actor: string,
  settings: readonly string[],
): CheckMessage[] => {
  const faults = Object.fromEntries(settings.map((setting) => [setting, fileFault]));
  return localActorsOf(topology, actor).flatMap(({ path, config }) =>
    faultsIn(config, faults, `${path}.config.`),
  );
};
