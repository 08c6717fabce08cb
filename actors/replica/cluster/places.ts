/** Finds where the processes of a cluster keep their data and serve their API, because `--set` may move both. */
import { err, ok, type Result } from '#proto/result.ts';
import { loadOptionsOf } from '#runtime/cli/options.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { formatProblem } from '#runtime/topology/problem.ts';
import { actorsOf } from '#runtime/topology/view.ts';
import { type ClusterSettings, genesisFileIn, type Member, planOf } from './plan.ts';
import { topologyFile } from './processes.ts';

export type MemberPlace = Pick<Member, 'dataDir' | 'apiPort' | 'apiHost'>;

/** The places must be known before keys, broker and database exist. None of these has a bearing on them. */
const NOT_YET = {
  brokers: ['127.0.0.1:9092'],
  database: 'postgres://cybermesh@localhost/postgres',
} as const;

/** Reads the topology as the process will read it, because a setting can be spelled in several ways. */
const placeOf = async (member: Member): Promise<Result<MemberPlace, string>> => {
  const { name, args } = member;
  const valuesOf = (flag: string): string[] => args.filter((_, at) => args[at - 1] === flag);
  const [source] = valuesOf('--source');
  const options = loadOptionsOf({
    set: valuesOf('--set'),
    ...(source !== undefined && { source }),
  });
  if (!options.ok) return options;
  const loaded = await loadTopology(topologyFile(member), options.value);
  if (!loaded.ok) return err(`${name}: ${loaded.error.map(formatProblem).join('\n')}`);
  const { view } = loaded.value;
  const api = actorsOf(view, 'api')[0]?.config as { host: string; port: number } | undefined;
  if (api === undefined) return ok({ dataDir: view.node.dataDir, apiPort: member.apiPort });
  return ok({ dataDir: view.node.dataDir, apiPort: api.port, apiHost: api.host });
};

/** Returns the places of the processes that have settings of their own, by name. The error is a message for the user. */
export const placesOf = async (
  settings: Omit<ClusterSettings, 'genesis' | keyof typeof NOT_YET>,
): Promise<Result<ReadonlyMap<string, MemberPlace>, string>> => {
  const places = new Map<string, MemberPlace>();
  // Settings are checked against the limits in the genesis file, if it exists already.
  const genesis = { file: genesisFileIn(settings.folder), sha256: '0'.repeat(64) };
  for (const member of planOf({ ...settings, ...NOT_YET, genesis })) {
    if (!settings.set.some((one) => one.member === member.name)) continue;
    const place = await placeOf(member);
    if (!place.ok) return place;
    places.set(member.name, place.value);
  }
  return ok(places);
};
