/** Collects what the API of a running node knows about an incident. */
import { z } from 'zod';
import type { PolicyRule } from '#proto/policy.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { firstOf } from '#proto/text.ts';
import {
  anomalySchema,
  enforcementSchema,
  type Known,
  type KnownAnomaly,
  type KnownPolicy,
  policySchema,
} from './known.ts';
import { candidatesFor, isOfRule, policyList, repeatedRule } from './standing-policy.ts';

/** Sends one `GET` under /api/v1, and returns the status and the JSON body. Rejects if the node does not respond. */
export type Get = (path: string) => Promise<{ readonly status: number; readonly body: unknown }>;

/** How many of the newest entries are searched for an id prefix. */
const LISTS = [
  { name: 'anomalies', limit: 500, pages: 20 },
  { name: 'policies', limit: 200, pages: 10 },
] as const;
const SHOWN = 5;

const problem = z.object({ detail: z.string() });
const page = z.object({ next: z.string().nullable() });
const listed = z.array(z.object({ id: z.string(), anomaly: z.string().optional() }));

/** Fetches one resource; undefined if it does not exist. An error says why the node cannot provide it. */
const one = async <T>(
  get: Get,
  path: string,
  schema: z.ZodType<T>,
): Promise<Result<T | undefined, string>> => {
  const { status, body } = await get(path);
  if (status === 404) return ok(undefined);
  if (status !== 200) return err(problem.safeParse(body).data?.detail ?? `status ${status}`);
  const parsed = schema.safeParse(body);
  return parsed.success ? ok(parsed.data) : err("the node's response has an unknown format");
};

const anomalyOf = (get: Get, id: string) =>
  one(get, `/anomalies/${encodeURIComponent(id)}`, anomalySchema);
const policyOf = (get: Get, id: string) =>
  one(get, `/policies/${encodeURIComponent(id)}`, policySchema);

type Search = { readonly ids: readonly string[]; readonly listsAnomalies: boolean };

/** The ids with this prefix among the newest entries of each list. A validator lists no anomalies, but its policies name theirs. */
const beginningWith = async (get: Get, start: string): Promise<Search> => {
  const found = new Set<string>();
  let listsAnomalies = false;
  for (const { name, limit, pages } of LISTS) {
    let next: string | null = `/${name}?limit=${limit}`;
    for (let k = 0; next !== null && k < pages; k++) {
      const { status, body } = await get(next);
      const ids = listed.safeParse((body as { readonly [list: string]: unknown } | null)?.[name]);
      if (status !== 200 || !ids.success) break; // The node may still have the other list.
      listsAnomalies ||= name === 'anomalies';
      const named = ids.data.flatMap(({ id, anomaly }) => (anomaly ? [id, anomaly] : [id]));
      for (const id of named) if (id.startsWith(start)) found.add(id);
      next = page.safeParse(body).data?.next?.replace('/api/v1', '') ?? null;
    }
  }
  return { ids: [...found], listsAnomalies };
};

type Found = {
  readonly anomaly: KnownAnomaly | undefined;
  readonly policy: KnownPolicy | undefined;
  readonly missing: readonly string[];
};

/** Returns the value of an answer, or records its error in `missing`. */
const told = <T>(
  missing: string[],
  what: string,
  answer: Result<T | undefined, string>,
): T | undefined => {
  if (answer.ok) return answer.value;
  missing.push(`${what}: ${answer.error}`);
  return undefined;
};

const STANDING = 'which policy was already in force';

/** Finds the existing policy with the action and target of `rule`, because of which no new policy was created. */
const withStanding = async (get: Get, anomaly: KnownAnomaly, rule: PolicyRule): Promise<Found> => {
  const missing: string[] = [];
  const search = encodeURIComponent([rule.action, ...(rule.target.ips ?? [])].join(' '));
  const path = `/policies?search=${search}&limit=${LISTS[1].limit}`;
  const list = told(missing, STANDING, await one(get, path, policyList)) ?? { policies: [] };
  for (const id of candidatesFor(rule, anomaly.chain?.committedMs ?? 0, list)) {
    const policy = told(missing, STANDING, await policyOf(get, id));
    if (policy !== undefined && isOfRule(rule, policy)) return { anomaly, policy, missing: [] };
    if (missing.length > 0) break;
  }
  if (missing.length === 0) missing.push(`${STANDING}: expired policies are not kept`);
  return { anomaly, policy: undefined, missing };
};

/** Finds the policy that was created for an anomaly, or that already covered it. */
const withPolicy = async (get: Get, anomaly: KnownAnomaly): Promise<Found> => {
  const rule = repeatedRule(anomaly);
  if (rule !== undefined) return withStanding(get, anomaly, rule);
  const id = anomaly.chain?.policy?.id;
  if (id === undefined) return { anomaly, policy: undefined, missing: [] };
  const missing: string[] = [];
  const policy = told(missing, 'what became of the policy', await policyOf(get, id));
  if (policy === undefined && missing.length === 0) {
    missing.push('what became of the policy: expired policies are not kept');
  }
  return { anomaly, policy, missing };
};

/** Finds the anomaly behind a policy. An operator's policy has none. */
const withAnomaly = async (get: Get, policy: KnownPolicy): Promise<Found> => {
  if (policy.anomaly === '') return { anomaly: undefined, policy, missing: [] };
  const missing: string[] = [];
  const anomaly = told(missing, 'the anomaly behind it', await anomalyOf(get, policy.anomaly));
  if (anomaly === undefined && missing.length === 0) {
    missing.push(`the anomaly behind it, ${policy.anomaly}: this node does not know it`);
  }
  return { anomaly, policy, missing };
};

/** Finds the anomaly or policy with exactly this id, together with its related policy or anomaly. */
const exactly = async (get: Get, id: string): Promise<Found> => {
  const missing: string[] = [];
  const anomaly = told(missing, 'anomalies', await anomalyOf(get, id));
  if (anomaly !== undefined) return withPolicy(get, anomaly);
  const policy = told(missing, 'policies', await policyOf(get, id));
  return policy === undefined ? { anomaly, policy, missing } : withAnomaly(get, policy);
};

const genesisView = z.object({ genesis: z.object({ neverBlock: z.array(z.string()) }) });

/** Fetches the networks that cannot be blocked. They do not matter while a drop is in force, because no block is suggested then. */
const protectedNetworks = async (
  get: Get,
  { anomaly, policy }: Found,
): Promise<Pick<Known, 'neverBlock' | 'allowed'>> => {
  if (!anomaly?.srcIp || (policy?.active === true && policy.action !== 'rate_limit')) return {};
  const [chain, list] = await Promise.all([
    one(get, '/genesis', genesisView),
    one(get, `/policies?search=allow&limit=${LISTS[1].limit}`, policyList),
  ]);
  return {
    neverBlock: chain.ok ? chain.value?.genesis.neverBlock : undefined,
    allowed: (list.ok ? list.value?.policies : undefined)
      ?.filter(({ action, active }) => action === 'allow' && active)
      .flatMap(({ targets }) => targets),
  };
};

const isFound = ({ anomaly, policy }: Found): boolean =>
  anomaly !== undefined || policy !== undefined;

/** `word` is an id or a unique prefix of one. */
export const gather = async (
  get: Get,
  word: string,
  atMs: number,
): Promise<Result<Known, string>> => {
  let id = word;
  let found = await exactly(get, id);
  if (!isFound(found)) {
    const { ids, listsAnomalies } = await beginningWith(get, word);
    const [only, ...others] = ids;
    if (only === undefined) {
      const why = found.missing.length === 0 ? '' : ` (${found.missing.join('; ')})`;
      const remedy = listsAnomalies
        ? 'see decisions list, or /api/v1/anomalies'
        : "this node lists no anomalies, so give the whole id from the detector's log, or ask the detector";
      return err(
        `no anomaly or policy has the id ${word}, and no recent id begins with it${why}; ${remedy}`,
      );
    }
    if (others.length > 0) {
      return err(`${ids.length} ids begin with ${word}: ${firstOf(ids, SHOWN)}`);
    }
    id = only;
    found = await exactly(get, id);
    if (!isFound(found)) return err(`${id} cannot be read: ${found.missing.join('; ')}`);
  }
  const overview = z.object({ enforcement: enforcementSchema.nullable() });
  const agent = await one(get, '/dashboard/overview', overview);
  const enforcement = agent.ok ? (agent.value?.enforcement ?? undefined) : undefined;
  const silent =
    enforcement === undefined ? ['what the agent of this node does: no agent responds'] : [];
  const kind = found.anomaly?.id === id ? 'anomaly' : 'policy';
  const networks = await protectedNetworks(get, found);
  const missing = [...found.missing, ...silent];
  return ok({ ...found, ...networks, id, kind, atMs, enforcement, missing });
};
