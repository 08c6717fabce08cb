/**
 * Tells whether CockroachDB's own parser accepts SQL statements. A verdict depends only on the statement and the parser's
 * version, and compiling the parser takes minutes of CPU time, so verdicts are cached in `verdicts.txt`. With COCKROACH_PARSER=1
 * the parser is compiled (with Go) and run, and the file is updated.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ROOT, temporaryFolder } from '../node/processes.ts';

const FOLDER = path.join(ROOT, 'test/kit/cockroach-parser');
const FILE = path.join(FOLDER, 'verdicts.txt');
const REMEDY =
  'ask the parser (needs go): COCKROACH_PARSER=1 npm test -- test/integration/persistence';

const isAsked = process.env.COCKROACH_PARSER === '1';

export type Verdict = 'takes' | 'refuses';

const parserVersion = (): string =>
  /cockroachdb-parser v\S+/.exec(readFileSync(path.join(FOLDER, 'go.mod'), 'utf8'))![0];

const digestOf = (statement: string): string =>
  createHash('sha256').update(statement).digest('hex').slice(0, 32);

/** Returns the cached verdicts, or none if they come from another version of the parser. */
const kept = (): ReadonlyMap<string, Verdict> => {
  const [version, ...lines] = readFileSync(FILE, 'utf8').trimEnd().split('\n');
  if (version !== parserVersion()) return new Map();
  return new Map(lines.map((line) => line.split(' ') as [string, Verdict]));
};

const asked = (statements: readonly string[]): readonly Verdict[] => {
  const folder = temporaryFolder();
  const program = path.join(folder.path, 'parser');
  try {
    execFileSync('go', ['build', '-o', program, '.'], { cwd: FOLDER, stdio: 'pipe' });
    const said = execFileSync(program, { input: JSON.stringify(statements), encoding: 'utf8' });
    const faults = JSON.parse(said) as readonly string[];
    return faults.map((fault) => (fault === '' ? 'takes' : 'refuses'));
  } finally {
    folder.remove();
  }
};

const write = (verdicts: ReadonlyMap<string, Verdict>): void => {
  const lines = [...verdicts].map(([digest, verdict]) => `${digest} ${verdict}`).toSorted();
  writeFileSync(FILE, `${[parserVersion(), ...lines].join('\n')}\n`);
};

/** Returns the verdict on each statement. If one is not cached, throws an error that explains how to add it. */
export const verdictsOn = (statements: readonly string[]): readonly Verdict[] => {
  const known = kept();
  if (isAsked) {
    const fresh = asked(statements);
    write(new Map([...known, ...statements.map((one, k) => [digestOf(one), fresh[k]!] as const)]));
    return fresh;
  }
  return statements.map((statement) => {
    const verdict = known.get(digestOf(statement));
    if (verdict === undefined) throw new Error(`no verdict on: ${statement}\n${REMEDY}`);
    return verdict;
  });
};
