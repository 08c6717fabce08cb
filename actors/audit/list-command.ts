/** `audit list` and `audit export` print the matching entries, for people and for log collectors. */
import { err, ok, type Result } from '#proto/result.ts';
import { plain } from '#proto/text.ts';
import { type Parsed, readArguments, readDuration } from '#runtime/cli/arguments.ts';
import { type Command, EXIT, refuse } from '#runtime/cli/command.ts';
import type { Sealed } from './entry.ts';
import { placeOf, SET_OPTION } from './folder.ts';
import { FORMATS, type Format, formatted } from './formats.ts';
import { OUTCOMES, VIAS } from './protocol.ts';
import { every, newest, type Wanted } from './reading.ts';

const MAX_DEFAULT = 50;

const FILTERS = {
  who: { type: 'string' },
  via: { type: 'string' },
  action: { type: 'string' },
  target: { type: 'string' },
  outcome: { type: 'string' },
  since: { type: 'string' },
} as const;

const FILTER_USAGE = `  --who name        by that account or user
  --via way         ${VIAS.join(', ')}
  --action text     actions that begin with this, such as decisions or "PUT /control"
  --target text     what was changed
  --outcome word    ${OUTCOMES.join(', ')}
  --since 24h       not older than that`;

type Options = Parsed<typeof FILTERS>['options'];

const wrongWord = (name: string, given: string | undefined, known: readonly string[]) =>
  given === undefined || known.includes(given)
    ? undefined
    : `--${name} takes ${known.join(', ')}, not ${given}`;

const wantedOf = (options: Options, nowMs: number): Result<Wanted, string> => {
  const { who = '', via = '', action = '', target = '', outcome = '', since } = options;
  const fault =
    wrongWord('via', options.via, VIAS) ?? wrongWord('outcome', options.outcome, OUTCOMES);
  if (fault !== undefined) return err(fault);
  const age = since === undefined ? undefined : readDuration(since);
  if (age?.ok === false) return err(`--since: ${age.error}`);
  const sinceMs = age === undefined ? 0 : nowMs - age.value;
  return ok({ before: 0, sinceMs, who, via, action, target, outcome });
};

const lineOf = ({ at, who, via, from, action, target, outcome, reason }: Sealed): string => {
  const place = from === '' ? via : `${via} from ${from}`;
  const why = reason === '' ? '' : ` (${reason})`;
  // The file may have been tampered with, so its text is sanitised.
  return plain(`${at} ${outcome.padEnd(7)} ${who}, ${place}: ${action} ${target}${why}`, 1000);
};

export const listed: Command = {
  summary: 'show the newest entries',
  usage: `audit list [folder] [filters] [--max ${MAX_DEFAULT}] [-o json]

Shows the newest entries first.
${FILTER_USAGE}`,
  run: async (args, io) => {
    const parsed = readArguments(
      args,
      { ...FILTERS, ...SET_OPTION, max: { type: 'string' } } as const,
      [],
      1,
    );
    if (!parsed.ok) return refuse(io, listed, parsed.error);
    const { options, positionals } = parsed.value;
    const limit = Number(options.max ?? MAX_DEFAULT);
    if (!(limit >= 1)) return refuse(io, listed, `--max takes a number from 1 on`);
    const wanted = wantedOf(options, Date.now());
    if (!wanted.ok) return refuse(io, listed, wanted.error);
    const place = await placeOf(io, positionals[0], options.set);
    if (!place.ok) return place.error;
    const { log } = place.value;
    const found = await newest(log, { ...wanted.value, limit });
    if (io.json) io.out(JSON.stringify({ entries: found }));
    else io.out(found.length === 0 ? 'no entry fits' : found.map(lineOf).join('\n'));
    return EXIT.ok;
  },
};

export const exported: Command = {
  summary: 'print entries for a log collector',
  usage: `audit export [folder] --format ${FORMATS.join('|')} [filters]

Prints the matching entries, oldest first, as one line of JSON each: unchanged (jsonl), in the Elastic Common
Schema (ecs), or as API Activity of the Open Cybersecurity Schema Framework (ocsf). It takes the filters of audit list.`,
  run: async (args, io) => {
    const parsed = readArguments(
      args,
      { ...FILTERS, ...SET_OPTION, format: { type: 'string' } } as const,
      [],
      1,
    );
    if (!parsed.ok) return refuse(io, exported, parsed.error);
    const { options, positionals } = parsed.value;
    const { format = 'jsonl' } = options;
    const fault = wrongWord('format', format, FORMATS);
    if (fault !== undefined) return refuse(io, exported, fault);
    const wanted = wantedOf(options, Date.now());
    if (!wanted.ok) return refuse(io, exported, wanted.error);
    const place = await placeOf(io, positionals[0], options.set);
    if (!place.ok) return place.error;
    const { log } = place.value;
    for await (const entry of every(log, wanted.value)) io.out(formatted(entry, format as Format));
    return EXIT.ok;
  },
};
