/** Reads YAML and remembers for every value the line and column that it came from. */
import {
  type Alias,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  type Node as YamlNode,
} from 'yaml';
import { UNREADABLE } from '#proto/text.ts';
import type { Problem, SourceLocation } from './problem.ts';

export type Entry = { readonly key: string; readonly keyAt: SourceLocation; value: Located };

/** A value of the document; entries and items may be replaced by settings. */
export type Located =
  | { readonly type: 'map'; readonly at: SourceLocation; readonly entries: Map<string, Entry> }
  | { readonly type: 'list'; readonly at: SourceLocation; readonly items: Located[] }
  | { readonly type: 'scalar'; readonly at: SourceLocation; readonly value: unknown };

export const scalar = (value: unknown, at: SourceLocation): Located => ({
  type: 'scalar',
  at,
  value,
});

/** Makes nodes from plain data of a flag or a variable. All values get the same place. */
export const locate = (value: unknown, at: SourceLocation): Located => {
  if (Array.isArray(value)) return { type: 'list', at, items: value.map((one) => locate(one, at)) };
  if (value === null || typeof value !== 'object') return scalar(value, at);
  const entries = Object.entries(value).map(([key, one]): [string, Entry] => [
    key,
    { key, keyAt: at, value: locate(one, at) },
  ]);
  return { type: 'map', at, entries: new Map(entries) };
};

/** The values without their places. */
export const plain = (node: Located | undefined): unknown => {
  if (node === undefined) return undefined;
  if (node.type === 'scalar') return node.value;
  if (node.type === 'list') return node.items.map(plain);
  return Object.fromEntries([...node.entries].map(([key, entry]) => [key, plain(entry.value)]));
};

/** The node at a path of keys and indices, or the deepest one on the way there. */
export const nearest = (node: Located, path: readonly PropertyKey[]): Located => {
  let here = node;
  for (const step of path) {
    const next =
      here.type === 'map'
        ? here.entries.get(String(step))?.value
        : here.type === 'list'
          ? here.items[Number(step)]
          : undefined;
    if (next === undefined) return here;
    here = next;
  }
  return here;
};

export const get = (node: Located | undefined, key: string): Located | undefined =>
  node?.type === 'map' ? node.entries.get(key)?.value : undefined;

/** The text of a string value; undefined for anything else. */
export const text = (node: Located | undefined): string | undefined =>
  node?.type === 'scalar' && typeof node.value === 'string' ? node.value : undefined;

export const items = (node: Located | undefined): readonly Located[] =>
  node?.type === 'list' ? node.items : [];

/** Invisible characters that a browser or a word processor puts into copied text. */
const hiddenIn = (line: string): string =>
  line.includes('\u00A0')
    ? '; the line holds a no-break space (U+00A0): type an ordinary one in its place'
    : '';

/** The parser's own message for this tells a programmer which function to call. */
const SECOND_DOCUMENT =
  'a second YAML document begins here, and a topology is one: remove this separator';

/** Reads YAML 1.2; syntax errors, repeated keys and unknown aliases are problems with their place. */
export const parseYaml = (
  source: string,
  content: string,
): { readonly root: Located; readonly problems: Problem[] } => {
  const lines = new LineCounter();
  const document = parseDocument(content, {
    lineCounter: lines,
    merge: false,
    prettyErrors: false,
  });
  const place = (offset: number): SourceLocation => {
    const { line, col } = lines.linePos(offset);
    return { origin: 'file', source, line: Math.max(1, line), column: Math.max(1, col) };
  };
  const rows = content.split('\n');
  const problems: Problem[] = [...document.errors, ...document.warnings].map((fault) => {
    const at = place(fault.pos[0]);
    const said = fault.code === 'MULTIPLE_DOCS' ? SECOND_DOCUMENT : fault.message;
    const message = `${said}${hiddenIn(rows[at.line - 1] ?? '')}`;
    return { at, path: '', message };
  });
  const legible = (value: unknown, at: SourceLocation): void => {
    if (typeof value === 'string' && value.includes(UNREADABLE)) {
      const message = `${JSON.stringify(value)} holds bytes that are not UTF-8; save the file as UTF-8`;
      problems.push({ at, path: '', message });
    }
  };
  const expanding = new Set<Alias>();
  const expand = (alias: Alias, at: SourceLocation): Located => {
    const target = alias.resolve(document);
    if (target === undefined || expanding.has(alias)) {
      const message =
        target === undefined
          ? `no anchor &${alias.source} stands before the alias *${alias.source}`
          : `the alias *${alias.source} stands inside its own anchor`;
      problems.push({ at, path: '', message });
      return scalar(null, at);
    }
    expanding.add(alias);
    const value = convert(target, at);
    expanding.delete(alias);
    return value;
  };
  const convert = (node: YamlNode | null | undefined, fallback: SourceLocation): Located => {
    if (node === null || node === undefined) return scalar(null, fallback);
    const at = node.range ? place(node.range[0]) : fallback;
    if (isAlias(node)) return expand(node, at);
    if (isScalar(node)) {
      legible(node.value, at);
      return scalar(node.value, at);
    }
    if (isSeq(node)) {
      return { type: 'list', at, items: node.items.map((one) => convert(one as YamlNode, at)) };
    }
    if (!isMap(node)) return scalar(null, at);
    const entries = new Map<string, Entry>();
    for (const pair of node.items) {
      const keyNode = pair.key as YamlNode;
      const keyAt = keyNode.range ? place(keyNode.range[0]) : at;
      const key = isScalar(keyNode) ? String(keyNode.value) : String(keyNode);
      legible(key, keyAt);
      entries.set(key, { key, keyAt, value: convert(pair.value as YamlNode | null, keyAt) });
    }
    return { type: 'map', at, entries };
  };
  const start: SourceLocation = { origin: 'file', source, line: 1, column: 1 };
  return { root: convert(document.contents as YamlNode | null, start), problems };
};
