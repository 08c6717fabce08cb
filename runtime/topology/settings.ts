/**
 * Reads `--set path=value` and variables such as `CYBERMESH_PATH=value`, and finds the setting that
 * a name means.
 */
import { parseDocument } from 'yaml';
import { err, ok, type Result } from '#proto/result.ts';
import { type Entry, get, type Located, locate } from './document.ts';
import { unknownKey } from './issues.ts';
import type { Problem, SourceLocation } from './problem.ts';
import { isOpenAt, isTextAt, keysAt, type Shape } from './shape.ts';

/** Prefix of the variables that are settings. */
export const PREFIX = 'CYBERMESH_';
/** These are not settings. CYBERMESH_BUNDLE=off runs the sources (bundle/), and CYBERMESH_DATA names a data folder for tests. */
const RESERVED: readonly string[] = ['CYBERMESH_BUNDLE', 'CYBERMESH_DATA'];

export type Setting = {
  readonly segments: readonly string[];
  readonly raw: string;
  readonly at: SourceLocation;
  /** True for environment variables, whose upper-case names match keys case-insensitively. */
  readonly caseless: boolean;
};

const outside = (origin: 'flag' | 'option' | 'env', source: string): SourceLocation => ({
  origin,
  source,
  line: 0,
  column: 0,
});

/** Parses the `path=value` lines of `--set`, or of a shorthand `option`. Malformed lines are reported as problems. */
export const flagSettings = (
  lines: readonly string[],
  option?: string,
): { readonly settings: Setting[]; readonly problems: Problem[] } => {
  const settings: Setting[] = [];
  const problems: Problem[] = [];
  const at = option === undefined ? outside('flag', '--set') : outside('option', option);
  for (const line of lines) {
    const equals = line.indexOf('=');
    if (equals < 1) {
      const message = 'expected path=value, e.g. --set node.logLevel=debug';
      problems.push({ at, path: line, message });
      continue;
    }
    const segments = line.slice(0, equals).split('.');
    settings.push({ segments, raw: line.slice(equals + 1), at, caseless: false });
  }
  return { settings, problems };
};

const SERVICE_LINK = /^_(?:SERVICE_(?:HOST|PORT(?:_.+)?)|PORT(?:_\d+_.+)?)$/;

/**
 * Kubernetes gives a pod such variables for each Service of its namespace, which may well be named cybermesh. The host is always among
 * them, so a mistaken CYBERMESH_API_PORT by itself is still reported.
 */
const isServiceLink = (name: string, env: NodeJS.ProcessEnv): boolean =>
  !name.includes('__') &&
  name
    .matchAll(/_/g)
    .some(
      ({ index }) =>
        `${name.slice(0, index)}_SERVICE_HOST` in env && SERVICE_LINK.test(name.slice(index)),
    );

/** The settings among the variables, in the order of their names. */
export const environmentSettings = (env: NodeJS.ProcessEnv): Setting[] =>
  Object.keys(env)
    .filter(
      (name) => name.startsWith(PREFIX) && !RESERVED.includes(name) && !isServiceLink(name, env),
    )
    .sort()
    .map((name) => ({
      segments: name.slice(PREFIX.length).split('__'),
      raw: env[name] ?? '',
      at: outside('env', name),
      caseless: true,
    }));

const squash = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, '');

/** The known name that a segment stands for. */
export const matching = (
  segment: string,
  known: readonly string[],
  caseless: boolean,
): string | undefined =>
  known.find((name) => name === segment) ??
  (caseless ? known.find((name) => squash(name) === squash(segment)) : undefined);

/** Parses a value as YAML. Invalid YAML is kept as text, so that an error message can quote it. */
const written = (raw: string, textual: boolean): unknown => {
  if (textual || raw === '') return raw;
  const document = parseDocument(raw, { logLevel: 'error' });
  if (document.errors.length > 0 || document.warnings.length > 0) return raw;
  try {
    const value: unknown = document.toJS();
    JSON.stringify(value); // This throws if the value contains itself.
    return value;
  } catch {
    // The value has an alias without a matching anchor, or inside its own anchor.
    return raw;
  }
};

type Target = {
  readonly node: Located | undefined;
  readonly shape: Shape | undefined;
  readonly steps: readonly (string | number)[];
};

const keysOf = (node: Located | undefined): string[] =>
  node?.type === 'map' ? [...node.entries.keys()] : [];

/**
 * Returns `fresh` with the values that `--set` has put into `old`. A flag reaches a line through a section or a template before the
 * variables for that line are applied, and must still win over them.
 */
const withFlagsOf = (old: Located | undefined, fresh: Located | undefined): Located | undefined => {
  if (old?.type !== 'map') return old?.at.origin === 'flag' ? old : fresh;
  if (fresh !== undefined && fresh.type !== 'map') return fresh;
  const entries = new Map<string, Entry>(fresh?.entries);
  for (const [key, entry] of old.entries) {
    const value = withFlagsOf(entry.value, get(fresh, key));
    if (value !== undefined) entries.set(key, { ...(entries.get(key) ?? entry), value });
  }
  return entries.size === 0 ? fresh : { type: 'map', at: (fresh ?? old).at, entries };
};

const descend = (
  target: Target,
  rest: readonly string[],
  setting: Setting,
): Result<Located, string> => {
  const { node, shape, steps } = target;
  const [segment, ...further] = rest;
  if (segment === undefined) {
    const textual = shape !== undefined && isTextAt(shape, steps);
    const fresh = locate(written(setting.raw, textual), setting.at);
    return ok(setting.at.origin === 'env' ? withFlagsOf(node, fresh)! : fresh);
  }
  if (node?.type === 'list') {
    const index = Number(segment);
    const item = node.items[index];
    if (item === undefined) return err(`no item ${segment} in a list of ${node.items.length}`);
    const inner = descend({ node: item, shape, steps: [...steps, index] }, further, setting);
    if (!inner.ok) return inner;
    return ok({ ...node, items: node.items.with(index, inner.value) });
  }
  const declared = shape === undefined ? [] : keysAt(shape, steps);
  const known = [...new Set([...keysOf(node), ...declared])];
  const open = shape === undefined || isOpenAt(shape, steps);
  const free = setting.caseless ? segment.toLowerCase() : segment;
  const key = matching(segment, known, setting.caseless) ?? (open ? free : undefined);
  if (key === undefined) return err(unknownKey(segment, known));
  const inner = descend({ node: get(node, key), shape, steps: [...steps, key] }, further, setting);
  if (!inner.ok) return inner;
  const entries = new Map<string, Entry>(node?.type === 'map' ? node.entries : []);
  entries.set(key, { key, keyAt: setting.at, value: inner.value });
  return ok({ type: 'map', at: node?.type === 'map' ? node.at : setting.at, entries });
};

/** The node with one setting applied; the node itself is not changed. */
export const assign = (
  node: Located | undefined,
  shape: Shape | undefined,
  rest: readonly string[],
  setting: Setting,
): Result<Located, string> => descend({ node, shape, steps: [] }, rest, setting);
