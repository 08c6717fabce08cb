/**
 * Measures what happens to a host that an operator allows. Detectors do not know about allowances,
 * so their reports are executed on a new blockchain and passed to an agent with a no-op firewall,
 * all in capture time.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { allowance } from '#actors/enforcer/decisions/rule.ts';
import type { PolicyView } from '#actors/enforcer/policies/registry.ts';
import type { Transaction } from '#proto/consensus/transaction.ts';
import { provenBlock, updateOf } from '#test/actors/enforcer/policies.ts';
import { type Agent, agentIn } from '#test/integration/firewall/agent.ts';
import { buildOn, chainOf, commitTo, type TestChain } from '#test/kit/chain/chain.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { writeKeyFile } from '#test/kit/chain/key-files.ts';
import { anomalyTx, policyTx } from '#test/kit/chain/messages.ts';
import type { Allowed } from '#test/lab/allowed-scanner.ts';
import type { Told } from '../chain.ts';

/** The duration in the allow command that `judge ... expected` suggests. */
const WEEK_S = 604_800;
const ENFORCER_SEED = 13;
const POLICIES_MAX = 1_000;

/** How many incidents the host had, and in how many it was under a drop or a rate limit. */
export type Counts = { readonly reported: number; readonly blocked: number };

export type Course = {
  readonly before: Counts;
  /** A block was in force when the allowance came, and none right after it. */
  readonly isLifted: boolean;
  readonly after: Counts;
};

type Site = { readonly chain: TestChain; readonly agent: Agent };

/** Commits `tx` in a new block. The agent's clock advances to the block's time. */
const commit = async ({ chain, agent }: Site, tx: Transaction, atMs: number): Promise<void> => {
  const draft = { timeMs: Math.max(atMs, chain.head.header.timeMs + 1) };
  const { version, refused } = buildOn(chain, chain.head, [tx], draft);
  if (refused[0] !== undefined) throw new Error(`validators refuse it: ${refused[0].reason}`);
  if (version.policies.length === 0) return commitTo(chain, version);
  await agent.receive(updateOf(provenBlock(chain, tx, draft)));
};

const isBlocked = async ({ agent }: Site, address: string, nowMs: number): Promise<boolean> => {
  await agent.tell({ kind: 'list', activeOnly: false, limit: POLICIES_MAX, replyTo: 0 as never });
  const [answer] = agent.replies() as readonly { readonly policies: Uint8Array }[];
  const views: readonly PolicyView[] = JSON.parse(new TextDecoder().decode(answer?.policies));
  return views
    .filter(({ status, expiresMs }) => status === 'applied' && expiresMs > nowMs)
    .some(({ action, targets }) => action !== 'allow' && targets.includes(address));
};

const msOf = (us: number): number => Math.round(us / 1000);

const countsOf = async (site: Site, told: readonly Told[], address: string): Promise<Counts> => {
  const [reported, blocked] = [new Set<string>(), new Set<string>()];
  for (const [counter, { id, payload, readUs }] of told.entries()) {
    const tsMs = msOf(readUs);
    await commit(site, anomalyTx(payload, { tsMs, counter }), tsMs);
    if (payload.src_ip !== address) continue;
    const incident = payload.previous || id;
    reported.add(incident);
    if (await isBlocked(site, address, tsMs)) blocked.add(incident);
  }
  return { reported: reported.size, blocked: blocked.size };
};

/** `word` is the operator's argument to `decisions allow`. */
export const courseOf = async (
  told: readonly Told[],
  { address, atUs }: Allowed,
  word: string = address,
): Promise<Course> => {
  const rule = allowance([word], { policyId: 'op-lab', request: 'request:lab', ttlS: WEEK_S });
  if (!rule.ok) throw new Error(rule.error);
  const genesis = { ...testGenesis(), timeMs: msOf(Math.min(told[0]?.readUs ?? atUs, atUs)) };
  const chain = chainOf(genesis);
  const dataDir = mkdtempSync(path.join(tmpdir(), 'cybermesh-lab-'));
  let agent: Agent | undefined;
  try {
    agent = await agentIn({
      ...{ dataDir, genesis, keyFile: writeKeyFile(dataDir, 'enforcer', ENFORCER_SEED) },
      ...{ netns: '', now: () => chain.head.header.timeMs, settings: { backend: 'noop' } },
    });
    const site = { chain, agent };
    const earlier = told.filter(({ readUs }) => readUs < atUs);
    const before = await countsOf(site, earlier, address);
    const tsMs = msOf(atUs);
    const wasBlocked = await isBlocked(site, address, tsMs);
    await commit(site, policyTx(rule.value, { tsMs }), tsMs);
    const isLifted = wasBlocked && !(await isBlocked(site, address, tsMs));
    return { before, isLifted, after: await countsOf(site, told.slice(earlier.length), address) };
  } finally {
    await agent?.close();
    rmSync(dataDir, { recursive: true });
  }
};
