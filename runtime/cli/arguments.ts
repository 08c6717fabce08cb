/** Reads the arguments of a command: options as node:util parses them, positionals by name. */
import { parseArgs } from 'node:util';
import { err, ok, type Result } from '#proto/result.ts';
import { closest } from '#runtime/topology/nearest.ts';

export type OptionKinds = {
  readonly [name: string]: {
    readonly type: 'string' | 'boolean';
    readonly multiple?: boolean;
    readonly short?: string;
  };
};

type ValueOf<O> = O extends { readonly type: 'boolean' }
  ? boolean
  : O extends { readonly multiple: true }
    ? string[]
    : string;

export type Parsed<O extends OptionKinds> = {
  readonly options: { readonly [K in keyof O]?: ValueOf<O[K]> };
  readonly positionals: readonly string[];
};

/** Options that are shorthand for a setting. They select the node, as they do for commands that query a running node. */
const SHORTHANDS = { node: 'node.name', data: 'node.dataDir' } as const;
type Shorthand = keyof typeof SHORTHANDS;

type Values = { readonly [name in Shorthand]?: string } & { readonly set?: readonly string[] };

const asSetting = (values: Values, name: Shorthand): Values => {
  const { [name]: value, ...rest } = values;
  if (value === undefined) return rest;
  return { ...rest, set: [...(values.set ?? []), `${SHORTHANDS[name]}=${value}`] };
};

/**
 * `positionals` names the required arguments, and up to `optional` more are allowed. A command that takes `--set` reads a topology, so
 * it accepts `--node` and `--data` as well.
 */
export const readArguments = <const O extends OptionKinds>(
  args: readonly string[],
  kinds: O,
  positionals: readonly string[],
  optional = 0,
): Result<Parsed<O>, string> => {
  const added = (Object.keys(SHORTHANDS) as Shorthand[]).filter(
    (name) => 'set' in kinds && !(name in kinds),
  );
  const known: OptionKinds = {
    ...kinds,
    ...Object.fromEntries(added.map((name) => [name, { type: 'string' } as const])),
  };
  try {
    const parsed = parseArgs({
      args: [...args],
      options: known,
      allowPositionals: true,
      strict: true,
    });
    const missing = positionals[parsed.positionals.length];
    if (missing !== undefined) return err(`${missing} is missing`);
    const extra = parsed.positionals[positionals.length + optional];
    if (extra !== undefined) return err(`unexpected argument ${extra}`);
    const options = added.reduce(asSetting, parsed.values as Values);
    return ok({ options: options as Parsed<O>['options'], positionals: parsed.positionals });
  } catch (fault) {
    const { code, message } = fault as NodeJS.ErrnoException;
    if (!code?.startsWith('ERR_PARSE_ARGS')) throw fault;
    const option = /'(?:-\w, )?(--?[\w-]+)/.exec(message)?.[1];
    const near = option && closest(option.replace(/^-+/, ''), Object.keys(known));
    if (code === 'ERR_PARSE_ARGS_UNKNOWN_OPTION') {
      return err(`unknown option ${option}${near ? `; did you mean --${near}?` : ''}`);
    }
    return err(message.split('\n')[0]!.replace(/\.$/, ''));
  }
};

/** The first argument that is neither an option nor an option's value. Undefined if there is none, or if the options are wrong. */
export const actionIn = (args: readonly string[], kinds: OptionKinds): string | undefined => {
  const parsed = readArguments(args, kinds, [], args.length);
  return parsed.ok ? parsed.value.positionals[0] : undefined;
};

/** Takes `-o json`, `--output json` (or `text`) off the arguments of any command. */
export const takeOutput = (
  args: readonly string[],
): Result<{ readonly json: boolean; readonly rest: string[] }, string> => {
  const rest: string[] = [];
  let format = 'text';
  for (let k = 0; k < args.length; k++) {
    const word = args[k]!;
    if (word === '--') return ok({ json: format === 'json', rest: [...rest, ...args.slice(k)] });
    const inline = /^(?:--output=|-o=?)(.+)$/.exec(word)?.[1];
    if (word === '-o' || word === '--output') format = args[++k] ?? '';
    else if (inline !== undefined) format = inline;
    else rest.push(word);
  }
  if (format !== 'json' && format !== 'text') {
    return err(`-o takes json or text, not ${format === '' ? 'nothing' : format}`);
  }
  return ok({ json: format === 'json', rest });
};

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(ms|msecs?|milliseconds?)$/i, 1],
  [/^(s|secs?|seconds?)$/i, 1000],
  // A lone upper-case M is rejected, because it could mean months.
  [/^(m|[Mm][Ii][Nn]([Ss]|[Uu][Tt][Ee][Ss]?)?)$/, MINUTE_MS],
  [/^(h|hrs?|hours?)$/i, 60 * MINUTE_MS],
  [/^(d|days?)$/i, DAY_MS],
  [/^(w|wks?|weeks?)$/i, 7 * DAY_MS],
];
const PART = /(\d+(?:\.\d+)?)\s*([a-z]+)\s*/gi;

/** `30s`, `500ms`, `90m`, `4hr`, `1d`, `1h30m` in milliseconds; at least 100 ms, at most a year. */
export const readDuration = (text: string): Result<number, string> => {
  const parts = [...text.trim().matchAll(PART)];
  const sizes = parts.map(([, count, unit]) => {
    const size = UNITS.find(([names]) => names.test(unit!))?.[1] ?? Number.NaN;
    return Number(count) * size;
  });
  const ms = Math.round(sizes.reduce((sum, size) => sum + size, 0));
  const isWhole = parts.length > 0 && parts.map(([all]) => all).join('') === text.trim();
  if (!isWhole || Number.isNaN(ms)) {
    return err(`expected a duration such as 500ms, 30s, 2m, 1h, 1d or 2w, not ${text}`);
  }
  if (ms < 100 || ms > 365 * DAY_MS) return err(`a duration is 100ms to a year, not ${text}`);
  return ok(ms);
};
