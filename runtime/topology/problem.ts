/** Configuration errors and their locations. This is separate from the YAML parser, which few commands need to load. */

import { redact } from './secrets.ts';

/** Where a value came from. A flag or a variable has no line. */
export type SourceLocation = {
  /** 'option' means a command option that is shorthand for settings whose paths the user need not know. */
  readonly origin: 'file' | 'flag' | 'option' | 'env' | 'default';
  /** File or option as the user wrote it, `--set` or the name of the variable. */
  readonly source: string;
  /** 1-based; 0 when there is none. */
  readonly line: number;
  readonly column: number;
};

export type Problem = {
  readonly at: SourceLocation;
  readonly path: string;
  readonly message: string;
};

/** Formats `file:line:column path: message`. A flag or variable replaces the location, and an option also replaces the path. */
export const formatProblem = (problem: Problem): string => {
  const { at } = problem;
  if (at.origin === 'option') return `${at.source}: ${problem.message}`;
  const where = at.line > 0 ? `${at.source}:${at.line}:${at.column}` : at.source;
  return `${where} ${problem.path === '' ? '(document)' : problem.path}: ${problem.message}`;
};

/**
 * Sorts problems in the order of the file, those without a line last. Of several problems with the
 * same place and path only the first is kept. Passwords in what they quote are masked.
 */
export const sortProblems = (problems: readonly Problem[]): Problem[] => {
  const seen = new Set<string>();
  const weight = ({ at }: Problem): number =>
    at.line > 0 ? at.line * 10_000 + at.column : Number.MAX_SAFE_INTEGER;
  return problems
    .filter((problem) => {
      const { at, path } = problem;
      const key = at.line > 0 ? `${at.line}:${at.column} ${path}` : formatProblem(problem);
      if (seen.has(key)) return false;
      seen.add(key);
      return true;
    })
    .sort((a, b) => weight(a) - weight(b))
    .map(({ at, path, message }) => ({
      at: at.origin === 'option' ? { ...at, source: String(redact(at.source)) } : at,
      path: String(redact(path)),
      message: String(redact(message)),
    }));
};
