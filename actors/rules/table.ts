/** Parses and validates the YAML rule table. Every error is reported with its location. */
import { parseDocument, visit } from 'yaml';
import { z } from 'zod';
import { err, ok, type Result } from '#proto/result.ts';
import { THREATS } from '#proto/threats.ts';
import { NETWORK_SPAN_MS, WINDOW_SIDES, WINDOW_SPANS_MS } from '#proto/window.ts';
import {
  FLOW_STATISTICS,
  type FlowStatistic,
  type RuleStatistic,
  WINDOW_STATISTICS,
} from './statistics.ts';

const name = z
  .string()
  .regex(/^[a-z][a-z0-9_]{0,63}$/, 'begins with a letter, and has up to 64 of a-z, 0-9 and _');
const technique = z.string().regex(/^T\d{4}(\.\d{3})?$/, 'an ATT&CK technique, as T1046');

const conditionSchema = z.strictObject({
  statistic: z.string(),
  atLeast: z.number().optional(),
  atMost: z.number().optional(),
});

const common = {
  name,
  threat: z.enum(THREATS),
  technique,
  limit: z.number().positive().describe('The value at which the rule scores 0.5'),
  unit: z.string().min(1).max(32),
};

const schema = z.strictObject({
  version: z.literal(1),
  severity: z.record(z.enum(THREATS), z.int().min(1).max(10)),
  ddosSourcesMin: z.int().min(1),
  windows: z
    .array(
      z.strictObject({
        ...common,
        side: z.enum(WINDOW_SIDES),
        spanMs: z.literal(WINDOW_SPANS_MS),
        value: z.string(),
        where: z.array(conditionSchema).max(8).default([]),
        severity: z
          .int()
          .min(1)
          .max(10)
          .optional()
          .describe('Overrides the severity of the threat'),
        about: z
          .literal('source')
          .optional()
          .describe('The incident names no target, so that no target is rate-limited'),
      }),
    )
    .max(128),
  flows: z
    .array(
      z.strictObject({
        ...common,
        windowMs: z.int().min(1_000).max(600_000),
        where: z.array(conditionSchema).min(1).max(8),
      }),
    )
    .max(32),
});

export type Condition<S> = {
  readonly statistic: string;
  readonly of: S;
  readonly atLeast: number;
  readonly atMost: number;
};

type Parsed = z.output<typeof schema>;
export type WindowRule = Omit<Parsed['windows'][number], 'where' | 'value'> & {
  readonly feature: string;
  readonly of: RuleStatistic;
  readonly where: readonly Condition<RuleStatistic>[];
};
export type FlowRule = Omit<Parsed['flows'][number], 'where'> & {
  readonly where: readonly Condition<FlowStatistic>[];
};

export type RuleSet = {
  /** The SHA-256 of the file in hex, which the evidence cites. */
  readonly sha256: string;
  readonly severity: Parsed['severity'];
  readonly ddosSourcesMin: number;
  readonly windows: readonly WindowRule[];
  /** The window rules by side and span (ms), in file order. */
  readonly windowsBy: {
    readonly [S in WindowRule['side']]: ReadonlyMap<number, readonly WindowRule[]>;
  };
  readonly flows: readonly FlowRule[];
};

const bind = <S>(
  known: ReadonlyMap<string, S>,
  conditions: readonly z.output<typeof conditionSchema>[],
  place: string,
  problems: string[],
): Condition<S>[] =>
  conditions.flatMap(({ statistic, atLeast, atMost }, i) => {
    const of = known.get(statistic);
    if (of === undefined) {
      problems.push(`${place}.where[${i}]: no statistic is called ${statistic}`);
      return [];
    }
    if (atLeast === undefined && atMost === undefined) {
      problems.push(`${place}.where[${i}]: needs atLeast or atMost`);
    }
    return [
      {
        statistic,
        of,
        atLeast: atLeast ?? Number.NEGATIVE_INFINITY,
        atMost: atMost ?? Number.POSITIVE_INFINITY,
      },
    ];
  });

const bindWindows = (parsed: Parsed, problems: string[]): WindowRule[] =>
  parsed.windows.flatMap(({ where, value, ...rest }, i) => {
    const of = WINDOW_STATISTICS.get(value);
    if (of === undefined) {
      problems.push(`windows[${i}].value: no statistic is called ${value}`);
      return [];
    }
    if (rest.side === 'network' && rest.spanMs !== NETWORK_SPAN_MS) {
      problems.push(`windows[${i}].spanMs: networks have only windows of ${NETWORK_SPAN_MS}`);
    }
    const conditions = bind(WINDOW_STATISTICS, where, `windows[${i}]`, problems);
    return [{ ...rest, feature: value, of, where: conditions }];
  });

/** `text` is the file's content and `sha256` its hash. The error lists every problem, one per line. */
export const parseRules = (text: string, sha256: string): Result<RuleSet, string> => {
  const document = parseDocument(text, { uniqueKeys: true });
  if (document.errors.length > 0) return err(document.errors.map((e) => e.message).join('\n'));
  const aliases: string[] = [];
  visit(document, {
    Alias: (_key, { source }) => {
      aliases.push(`*${source}: aliases are not allowed`);
    },
  });
  if (aliases.length > 0) return err(aliases.join('\n'));
  const parsed = schema.safeParse(document.toJS({ maxAliasCount: 0 }));
  if (!parsed.success) {
    const lines = parsed.error.issues.map(
      (i) => `${z.core.toDotPath(i.path) || 'file'}: ${i.message}`,
    );
    return err(lines.join('\n'));
  }
  const problems: string[] = [];
  const windows = bindWindows(parsed.data, problems);
  const flows = parsed.data.flows.map(({ where, ...rest }, i) => ({
    ...rest,
    where: bind(FLOW_STATISTICS, where, `flows[${i}]`, problems),
  }));
  const names = [...windows, ...flows].map((rule) => rule.name);
  for (const twice of names.filter((one, i) => names.indexOf(one) !== i)) {
    problems.push(`${twice}: two rules have this name`);
  }
  if (problems.length > 0) return err(problems.join('\n'));
  const { severity, ddosSourcesMin } = parsed.data;
  const bySpan = (side: WindowRule['side']) =>
    Map.groupBy(
      windows.filter((rule) => rule.side === side),
      ({ spanMs }) => spanMs,
    );
  const windowsBy = {
    source: bySpan('source'),
    destination: bySpan('destination'),
    network: bySpan('network'),
  };
  return ok({ sha256, severity, ddosSourcesMin, windows, windowsBy, flows });
};
