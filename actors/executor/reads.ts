/** Answers queries about the chain's head, blocks and policies. */
import { encodeContext } from '#proto/chain-context.ts';
import { encodeCommittedList } from '#proto/consensus/committed.ts';
import { hashBytes } from '#proto/consensus/shape.ts';
import { CROWDED_MS } from '#proto/long-poll.ts';
import { policyKey, TOTALS_KEY, validatorKey } from '#proto/state.ts';
import type { Ask, Chain, ReadJob, StateRow } from './chain.ts';
import type { Ledger } from './ledger.ts';
import type { Fx, Self } from './messages.ts';
import { policiesOn } from './policy-index.ts';

const NO_BLOCKS = encodeCommittedList([]);
const WAIT_MS_MAX = 60_000;

/** Returns the head's values of these keys, up to the first that does not fit. Records are not among them, since they are on disk. */
const entriesOf = (
  { values }: Ledger,
  keys: readonly string[],
  bytesMax = Number.POSITIVE_INFINITY,
): readonly StateRow[] => {
  const entries: StateRow[] = [];
  let bytes = 0;
  for (const key of keys) {
    const value = values.get(key);
    if (value === undefined) continue;
    bytes += value.length;
    if (bytes > bytesMax) break;
    entries.push({ key, value });
  }
  return entries;
};

export const answerHead = (
  { ledger }: Chain,
  { replyTo, withValidators }: Ask<'head'>,
  fx: Fx,
): void => {
  const { header, hash } = ledger.head;
  const head = {
    height: header.height,
    hash: hashBytes(hash),
    stateRoot: hashBytes(header.stateRoot),
    proof: ledger.proof,
  };
  if (withValidators !== true) return fx.reply(replyTo, head);
  const keys = ledger.rules.committee.validators.map(({ id }) => validatorKey(id));
  fx.reply(replyTo, { ...head, values: entriesOf(ledger, keys) });
};

export const answerPolicies = (
  { ledger }: Chain,
  { replyTo, valueBytesMax, ...page }: Ask<'policies'>,
  fx: Fx,
): void => {
  const { height } = ledger.head.header;
  const ids = policiesOn(ledger.policies, page);
  if (valueBytesMax === undefined) return fx.reply(replyTo, { ids, height });
  const values = entriesOf(ledger, [TOTALS_KEY, ...ids.map(policyKey)], valueBytesMax);
  fx.reply(replyTo, { ids, height, values });
};

export const answerContext = ({ ledger }: Chain, { replyTo }: Ask<'context'>, fx: Fx): void => {
  const { chainId, validators, producers, parameters, neverBlock } = ledger.rules.genesis;
  const { height, timeMs } = ledger.head.header;
  const context = { chainId, validators, producers, parameters, neverBlock };
  fx.reply(replyTo, { bytes: encodeContext({ ...context, height, headTimeMs: timeMs }) });
};

const dueKey = (id: number): string => `read-${id}`;

export const answerRead = (chain: Chain, message: Ask<'read'>, fx: Fx): void => {
  const { fromHeight, maxBlocks, maxBytes, waitMs, gatherMs = 0, replyTo } = message;
  const job = { fromHeight: Math.max(1, fromHeight), maxBlocks, maxBytes, waitMs, replyTo };
  const there = chain.ledger.head.header.height + 1 - job.fromHeight;
  if (gatherMs === 0 || there >= maxBlocks || isFull(chain)) return readOrWait(chain, job, fx);
  const id = keep(chain, { ...job, gathers: true });
  fx.after(Math.min(gatherMs, WAIT_MS_MAX), { kind: 'readDue', id }, dueKey(id));
};

const isFull = ({ reads, config }: Chain): boolean => reads.size >= config.readsMax;

const keep = (chain: Chain, job: ReadJob): number => {
  const id = chain.nextRead++;
  chain.reads.set(id, job);
  return id;
};

export const readOrWait = (chain: Chain, job: ReadJob, fx: Fx): void => {
  if (job.fromHeight <= chain.ledger.head.header.height) return fx.io('read', job);
  wait(chain, job, fx);
};

const wait = (chain: Chain, job: ReadJob, fx: Fx): void => {
  if (job.waitMs === 0) return answerNone(chain, job, fx);
  if (isFull(chain)) {
    const last = { ...job, waitMs: 0 };
    return fx.after(Math.min(job.waitMs, CROWDED_MS), { kind: 'readAgain', job: last });
  }
  const id = keep(chain, job);
  fx.after(Math.min(job.waitMs, WAIT_MS_MAX), { kind: 'readDue', id }, dueKey(id));
};

/** A read that begins at a damaged block waits and gets no blocks, as if that block did not exist yet. */
export const readDone = (
  chain: Chain,
  message: Extract<Self, { kind: 'readDone' }>,
  fx: Fx,
): void => {
  const { job, blocks, damage } = message;
  if (damage !== null && damage.height !== chain.damaged) {
    chain.damaged = damage.height;
    const text = 'a stored block is not the one that was agreed on, and is not served';
    fx.log('error', text, { height: damage.height, reason: damage.reason });
    fx.signal({ kind: 'fact', name: 'damaged_block', value: String(damage.height) });
  }
  if (damage?.height === job.fromHeight) return wait(chain, job, fx);
  fx.reply(job.replyTo, { blocks, head: chain.ledger.head.header.height });
};

const answerNone = ({ ledger }: Chain, { replyTo }: ReadJob, fx: Fx): void =>
  fx.reply(replyTo, { blocks: NO_BLOCKS, head: ledger.head.header.height });

export const readDue = (chain: Chain, id: number, fx: Fx): void => {
  const job = chain.reads.get(id);
  if (job === undefined) return;
  chain.reads.delete(id);
  if (job.gathers !== true) return answerNone(chain, job, fx);
  const { gathers: _, ...gathered } = job;
  readOrWait(chain, gathered, fx);
};

/** Serves the waiting long polls after the head has moved. */
export const serveReads = (chain: Chain, fx: Fx): void => {
  for (const [id, job] of chain.reads) {
    if (job.gathers === true || job.fromHeight > chain.ledger.head.header.height) continue;
    chain.reads.delete(id);
    fx.cancel(dueKey(id));
    fx.io('read', job);
  }
};
