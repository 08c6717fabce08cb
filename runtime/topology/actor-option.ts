/** A command option, such as `--source`, that configures the only actor of a given kind, wherever it is in the tree. */
import { err, ok, type Result } from '#proto/result.ts';
import { get, type Located, text } from './document.ts';
import type { Problem } from './problem.ts';
import { flagSettings, type Setting } from './settings.ts';
import type { Line } from './tree.ts';

export type ActorOption = {
  /** As the user wrote it. */
  readonly given: string;
  readonly actor: string;
  /** The assignment, relative to the actor's path, e.g. `config.source={...}`. */
  readonly set: string;
  /** How to write a value that has several parts. */
  readonly form?: string;
};

type Placed = { readonly path: string; readonly at: string | undefined };

const placesOf = (line: Line, actor: string, above?: string): Placed[] => {
  const at = text(get(line.settings, 'at')) ?? above;
  const own = text(get(line.settings, 'actor')) === actor ? [{ path: line.path, at }] : [];
  return [...own, ...line.children.flatMap((child) => placesOf(child, actor, at))];
};

const choose = (places: readonly Placed[], actor: string, node: string): Result<string, string> => {
  const here = places.filter(({ at }) => at === undefined || at === node);
  const [only, ...others] = here.map(({ path }) => path);
  if (only !== undefined && others.length === 0) return ok(only);
  if (only !== undefined) {
    return err(
      `several actors could be meant: ${here.map(({ path }) => path).join(', ')}; use --set`,
    );
  }
  const elsewhere = [...new Set(places.map(({ at }) => at))].join(', ');
  return err(
    elsewhere === ''
      ? `the topology has no actor ${actor}`
      : `no actor ${actor} runs on this node, but on ${elsewhere}: say which one this is with --node`,
  );
};

/** The setting that the option stands for on this node. */
export const settingOfOption = (
  { given, actor, set }: ActorOption,
  tree: Line,
  document: Located,
): Result<Setting, Problem> => {
  const node = text(get(get(document, 'node'), 'name')) ?? '';
  const path = choose(placesOf(tree, actor), actor, node);
  if (path.ok) return ok(flagSettings([`${path.value}.${set}`], given).settings[0]!);
  const at = { origin: 'option', source: given, line: 0, column: 0 } as const;
  return err({ at, path: '', message: path.error });
};

/** Adds the form to the first problem with the option's value. That is not checked earlier, because `--set` may complete it. */
export const withForm = (
  problems: readonly Problem[],
  option: ActorOption | undefined,
): readonly Problem[] => {
  if (option?.form === undefined) return problems;
  const first = problems.find(({ at, path }) => at.origin === 'option' && path !== '');
  return problems.map((one) =>
    one === first ? { ...one, message: `${one.message}; write ${option.form}` } : one,
  );
};
