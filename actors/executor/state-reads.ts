/**
 * Reads single keys of the state with their proofs. The trees of recent versions are in memory.
 * Values, and the undo rows that lead to older versions, are on disk.
 */
import { encodeProof, type MerkleProof } from '#proto/merkle.ts';
import { prove, rootOf, type Tree, update, valueHashOf } from '#proto/merkle-tree.ts';
import { EMPTY_ROOT } from '#proto/pair-hash.ts';
import type { Ask, Chain, Lookup, OlderVersion } from './chain.ts';
import type { Fx, Self } from './messages.ts';

const NOTHING = new Uint8Array(0);
/** The limit on waiting queries for older versions. Dispatch sends many when it has fallen behind. */
const OLDER_MAX = 256;

type StateAsk = Ask<'state'>;

const answerNone = ({ replyTo, height }: StateAsk, fx: Fx): void =>
  fx.reply(replyTo, { found: false, value: NOTHING, proof: NOTHING, height, root: EMPTY_ROOT });

const lookUp = (chain: Chain, ask: StateAsk, height: number, tree: Tree): Lookup => {
  const { crypto } = chain.ledger.rules;
  const proof: MerkleProof = prove(tree, ask.key, crypto);
  const answer = { height, proof: encodeProof(proof), root: rootOf(tree) };
  return { ask, answer, hash: valueHashOf(tree, ask.key, crypto) };
};

const answerWith = ({ ask, answer, hash }: Lookup, fx: Fx): void => {
  if (hash === null) return fx.reply(ask.replyTo, { ...answer, found: false, value: NOTHING });
  fx.io('value', { ask, hash, answer });
};

export const answerState = (chain: Chain, ask: StateAsk, fx: Fx): void => {
  const { recent, head, horizonBlocks } = chain.ledger;
  const headHeight = head.header.height;
  const height = ask.height === 0 ? headHeight : ask.height;
  const known = recent.get(height);
  if (known !== undefined) return answerWith(lookUp(chain, ask, height, known.tree), fx);
  if (height > headHeight || height <= headHeight - horizonBlocks || height < 1) {
    return answerNone({ ...ask, height }, fx);
  }
  const waiting = chain.older.flatMap((one) => one.asks).length;
  if (waiting >= OLDER_MAX) return answerNone({ ...ask, height }, fx);
  const same = unreached(chain).find((one) => one.height === height);
  if (same !== undefined) {
    same.asks.push(ask);
    return;
  }
  chain.older.push({ height, asks: [ask], at: 0, tree: null, lookups: undefined });
  if (chain.older.length === 1) beginOlder(chain, fx);
};

/**
 * Answers in the order of the queue as far as the answers are there. For the next version it rolls back from the oldest one in
 * memory, a few blocks in each step, so that consensus is not held up.
 */
const beginOlder = (chain: Chain, fx: Fx): void => {
  while (chain.older[0]?.lookups !== undefined) {
    for (const lookup of chain.older[0].lookups) answerWith(lookup, fx);
    chain.older.shift();
  }
  const next = chain.older[0];
  if (next === undefined) return;
  for (const [height, { tree }] of chain.ledger.recent) {
    if (height < next.height) continue;
    next.at = height;
    next.tree = tree;
    break;
  }
  goDown(chain, next, fx);
};

const unreached = ({ older }: Chain): readonly OlderVersion[] =>
  older.filter(({ lookups }) => lookups === undefined);

/** Stops at every version that is asked for, because a way down for each would cost the square of their number. */
const goDown = (chain: Chain, older: OlderVersion, fx: Fx): void => {
  const { at, tree } = older;
  let to = older.height;
  for (const one of unreached(chain)) {
    if (one.height === at) one.lookups = one.asks.map((ask) => lookUp(chain, ask, at, tree));
    if (one.height < at) to = Math.max(to, one.height);
  }
  if (at > older.height) return fx.io('undo', { from: at, to });
  beginOlder(chain, fx);
};

/** Applies the undo rows of the blocks above `message.height` to the version that is being rebuilt. */
export const undone = (chain: Chain, message: Extract<Self, { kind: 'undone' }>, fx: Fx): void => {
  const [older] = chain.older;
  if (older === undefined) throw new Error('a version that nobody has asked for');
  if (message.height === older.at) {
    // The undo rows are gone: the versions below are outside the horizon, or the horizon was shorter when their blocks were written.
    for (const one of unreached(chain).filter(({ height }) => height < older.at)) {
      const answer = { height: one.height, proof: NOTHING, root: EMPTY_ROOT };
      one.lookups = one.asks.map((ask) => ({ ask, answer, hash: null }));
    }
    return beginOlder(chain, fx);
  }
  older.tree = update(older.tree, message.changes, chain.ledger.rules.crypto);
  older.at = message.height;
  goDown(chain, older, fx);
};

/** Answers a state query. `value` is undefined if its version has left the horizon in the meantime. */
export const valueRead = (message: Extract<Self, { kind: 'valueRead' }>, fx: Fx): void => {
  const { job, value } = message;
  if (value === undefined) return answerNone({ ...job.ask, height: job.answer.height }, fx);
  fx.reply(job.ask.replyTo, { ...job.answer, found: true, value });
};
