/**
 * Other actors load this module to carry out an operator's order (protocol.ts). It runs the commands `decisions add`, `allow`,
 * `delete` and `approve` with the caller's topology and bus.
 */
import { err, ok } from '#proto/result.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import type { TopologyView } from '#runtime/topology/view.ts';
import { decisions } from './command.ts';

export type Carried = {
  /** The exit code of the command. */
  readonly code: number;
  /** The JSON output of the command; undefined if the arguments are invalid. */
  readonly said: unknown;
  /** The first line of each message for standard error: a note, or an error in the arguments. */
  readonly notes: readonly string[];
};

export const carryOut = async (
  words: readonly string[],
  topology: TopologyView,
  bus: Bus,
): Promise<Carried> => {
  const notes: string[] = [];
  let said: unknown;
  const code = await decisions.run([...words], {
    json: true,
    out: (text) => {
      said = JSON.parse(text);
    },
    err: (text) => void notes.push(text.split('\n')[0]!),
    topology: async () => topology,
    bus: async (asked) => (asked === topology ? ok(bus) : err('that is another topology')),
  });
  return { code, said, notes };
};
