/** Loads the command-line modules of actors by folder name. */
import { err, ok, type Result } from '#proto/result.ts';
import { importable } from '#runtime/own-modules.ts';
import { ACTORS_ROOT, actorFolders, partOf } from '#runtime/topology/actors.ts';
import type { CliModule, SummariesModule } from './command.ts';

type Found = readonly [actor: string, module: Result<CliModule, string>];

/**
 * Yields each actor's `actors/<actor>/cli.ts`, or an error that names the actor. The modules are loaded lazily and one at a time, as
 * on the threads (loading.ts explains why).
 */
async function* eachDomainModule(
  root: URL = ACTORS_ROOT,
  only: (actor: string) => boolean = () => true,
): AsyncGenerator<Found, void> {
  for (const name of actorFolders(root).filter(only)) {
    const file = partOf(root, name, 'cli');
    if (file === undefined) continue;
    try {
      yield [name, ok((await import(importable(file))) as CliModule)];
    } catch (fault) {
      yield [name, err(`the commands of ${name} cannot be loaded: ${(fault as Error).message}`)];
    }
  }
}

export const domainModules = (
  root?: URL,
  only?: (actor: string) => boolean,
): Promise<readonly Found[]> => Array.fromAsync(eachDomainModule(root, only));

type Summaries = SummariesModule['summaries'];

const summariesOf = (module: CliModule): Summaries =>
  Object.fromEntries(
    Object.entries(module.commands ?? {}).map(([name, { summary }]) => [name, summary]),
  );

/**
 * Yields the command summaries of each actor. If the actor has a `summaries.ts`, its commands are not loaded. An actor from another
 * package may lack that file.
 */
export async function* eachSummaries(
  root: URL = ACTORS_ROOT,
): AsyncGenerator<readonly [actor: string, summaries: Result<Summaries, string>], void> {
  for (const name of actorFolders(root)) {
    const list = partOf(root, name, 'summaries');
    if (list !== undefined) {
      yield [name, ok(((await import(importable(list))) as SummariesModule).summaries)];
      continue;
    }
    for (const [, module] of await domainModules(root, (actor) => actor === name)) {
      yield [name, module.ok ? ok(summariesOf(module.value)) : module];
    }
  }
}
