/** Option parsing and result printing, shared by the runtime's benchmarks. */
import { loadavg } from 'node:os';
import { argumentsOf } from './arguments.ts';
import { provenance } from './provenance.ts';
import { type Measured, table } from './rows.ts';

export type Options = {
  readonly rounds: number;
  /** The baselines to compare with: those given with `--against`, or else all. */
  readonly against: readonly string[];
  /** Says on standard error what was left out, and why. */
  readonly note: (text: string) => void;
};

/**
 * Runs a benchmark as a program: `[--rounds n] [-o json]`. Exits with 1 if a gate (a required target) is missed, so that scripts
 * can detect it. If there are `baselines`, `--against name` selects among them.
 */
export const benchMain = async (
  run: (options: Options) => Promise<readonly Measured[]>,
  roundsDefault = 5,
  baselines: readonly string[] = [],
): Promise<void> => {
  const { values } = argumentsOf({
    options: {
      rounds: { type: 'string' },
      output: { type: 'string', short: 'o' },
      ...(baselines.length > 0 && { against: { type: 'string', multiple: true } as const }),
    },
  });
  const against = (values.against as readonly string[] | undefined) ?? baselines;
  const unknown = against.find((name) => !baselines.includes(name));
  if (unknown !== undefined) {
    console.error(`--against takes ${baselines.join(', ')}, not ${unknown}`);
    process.exit(2);
  }
  const rounds = Number(values.rounds ?? roundsDefault);
  if (!Number.isInteger(rounds) || rounds < 1) {
    console.error(`--rounds takes a number above 0, not ${values.rounds}`);
    process.exit(2);
  }
  const load = loadavg()[0]!.toFixed(1);
  const rows = await run({ rounds, against, note: (text) => console.error(text) });
  if (values.output === 'json') console.log(JSON.stringify(rows.map(({ row }) => row)));
  else {
    const after = loadavg()[0]!.toFixed(1);
    const how = `${rounds} interleaved rounds, load ${load} before and ${after} after`;
    console.log(`${provenance()}\n${how}\n\n${table(rows)}`);
  }
  process.exit(rows.some(({ row }) => row.met === false) ? 1 : 0);
};
