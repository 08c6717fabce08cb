/** Runs `replay` for a decision: fetches its evidence from the node, recomputes it and compares the result. */
import { checkAnomalyPayload } from '#proto/anomaly-payload.ts';
import type { JsonObject } from '#proto/json.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { type CliIo, type Command, EXIT, failure } from '#runtime/cli/command.ts';
import { printProblems } from '#runtime/cli/terminal.ts';
import { actorsOf, type TopologyView } from '#runtime/topology/view.ts';
import { JUDGE_AGAIN_MODULE } from '../../rules/protocol.ts';
import { lookUpIncident } from '../explain/incident-lookup.ts';
import type { Known } from '../explain/known.ts';
import { plain } from '../explain/text.ts';
import type { Difference } from './differences.ts';
import { type JudgeAgain, type Replayed, replay } from './replay.ts';

/** The rule file that is used if no topology is given. */
const TABLE = 'rules.yaml';

type Judging = {
  readonly judgeAgain: (file: string, ...rest: Parameters<JudgeAgain>) => ReturnType<JudgeAgain>;
};

/** Returns a function that scores with the topology's rule table. */
const judgingBy = async (topology: TopologyView | undefined): Promise<JudgeAgain> => {
  const { judgeAgain } = (await import(JUDGE_AGAIN_MODULE)) as Judging;
  const config = topology && actorsOf(topology, 'rules')[0]?.config;
  const { file = TABLE } = (config ?? {}) as { readonly file?: string };
  return (...given) => judgeAgain(file, ...given);
};

/** The content and the evidence of the detection; the error says why there is none. */
const signedIn = ({ anomaly, policy, missing }: Known) => {
  if (anomaly === undefined) {
    const why = policy?.anomaly === '' ? 'a person has ordered it' : missing.join('; ');
    return err(`there is no decision of a detector to calculate: ${why}`);
  }
  const { chain, state } = anomaly;
  if (chain === undefined) {
    return err(`its evidence is available once it is committed, and it is ${state}`);
  }
  if (chain.payload === null || chain.evidence === null) return err(chain.missing.join('; '));
  const payload = checkAnomalyPayload(chain.payload);
  return payload.ok
    ? ok({ payload: payload.value, evidence: chain.evidence as JsonObject })
    : err(`its content is not of the known kind (${payload.error})`);
};

const DIFFERENCES_SHOWN = 20;
const shown = (value: Difference['again']): string =>
  value === undefined ? 'nothing' : JSON.stringify(value).slice(0, 120);

const textOf = (id: string, replayed: Replayed): string => {
  const { same, bytes, signed, again, judged, taken, differences } = replayed;
  const lines = [
    `anomaly ${id}`,
    ...judged.map((engine) => `  ${engine}: judged once more`),
    ...taken.map(
      ({ engine, why }) => `  ${engine}: its answer is taken as it was given, since ${why}`,
    ),
    ...differences
      .slice(0, DIFFERENCES_SHOWN)
      .map((one) => `  ${one.at}: ${shown(one.recorded)} then, ${shown(one.again)} now`),
    same
      ? `the same: these ${bytes} bytes are what the detector has signed (SHA-256 ${signed})`
      : `not the same: the detector has signed ${signed}, and this is ${again}`,
  ];
  return lines.map(plain).join('\n');
};

/** Resolves to the exit code, which is 0 if the result is identical. */
export const run = async (
  args: readonly string[],
  io: CliIo,
  command: Command,
): Promise<number> => {
  const incident = await lookUpIncident(args, io, command);
  if (!incident.ok) return incident.error;
  const { known, topology } = incident.value;
  if (!topology.ok) {
    printProblems(io, topology.error);
    return EXIT.configuration;
  }
  const found = signedIn(known);
  if (!found.ok) return failure(io, plain(`${known.id}: ${found.error}`));
  const { payload, evidence } = found.value;
  const judging = await judgingBy(topology.value);
  const replayed: Result<Replayed, string> = replay(payload, evidence, judging);
  if (!replayed.ok) return failure(io, plain(`${known.id}: ${replayed.error}`));
  const id = known.anomaly?.id ?? known.id;
  io.out(io.json ? JSON.stringify({ id, ...replayed.value }) : textOf(id, replayed.value));
  return replayed.value.same ? EXIT.ok : EXIT.failure;
};
