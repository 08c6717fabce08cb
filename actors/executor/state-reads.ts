/**
 * Reads single keys of the state with their proofs. The trees of recent versions are in memory.
 * Values, and the undo rows that lead to older versions, are on disk.
 */
import { equal, utf8 } from '#proto/bytes.ts';
import { encodeProof, type MerkleProof } from '#proto/merkle.ts';
import { prove, rootOf, type Tree, update, valueHashOf } from '#proto/merkle-tree.ts';
import { EMPTY_ROOT } from '#proto/pair-hash.ts';
import { decodeState, evidenceKey } from '#proto/state.ts';
import type {
  Ask,
  Chain,
  KeptEvidence,
  Lookup,
  OlderVersion,
  StateRow,
  ValueJob,
} from './chain.ts';
import { convictionOf } from './convictions.ts';
import type { Fx, Self } from './messages.ts';

const NOTHING = new Uint8Array(0);
/** The limit on waiting queries for older versions. Dispatch sends many when it has fallen behind. */
const OLDER_MAX = 256;

type StateAsk = Ask<'state'>;

const NONE = { found: false, value: NOTHING, proof: NOTHING, root: EMPTY_ROOT } as const;

const answerNone = ({ replyTo, height }: StateAsk, fx: Fx): void =>
  fx.reply(replyTo, { ...NONE, height });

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
  if (waiting >= OLDER_MAX) return fx.reply(ask.replyTo, { ...NONE, height, busy: true });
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

/** Whether the key's value at the head has this hash. The store delivers in order, so what it has read is of that version. */
const isAtHead = ({ ledger }: Chain, key: string, hash: Uint8Array): boolean => {
  const agreed = valueHashOf(ledger.head.tree, key, ledger.rules.crypto);
  return agreed !== null && equal(agreed, hash);
};

const reportDamage = (chain: Chain, key: string, fx: Fx): void => {
  if (key === chain.damagedKey) return;
  chain.damagedKey = key;
  fx.log('error', 'a stored value is not the one that was agreed on, and is not served', { key });
  fx.signal({ kind: 'fact', name: 'damaged_value', value: key });
};

export const answerDamaged = ({ ask, answer: { height } }: ValueJob, fx: Fx): void =>
  fx.reply(ask.replyTo, { ...NONE, height, damaged: true });

/** Answers with a list of records, and names the damaged row that it lacks, if there is one. */
const answerList = (
  chain: Chain,
  replyTo: Ask<'evidence' | 'convictions'>['replyTo'],
  list: readonly object[],
  bad: StateRow | undefined,
  fx: Fx,
): void => {
  if (bad !== undefined) reportDamage(chain, bad.key, fx);
  fx.reply(replyTo, { json: utf8(JSON.stringify(list)), ...(bad && { damaged: bad.key }) });
};

/** Answers a state query. `value` is undefined if it is damaged, or if its version has left the horizon in the meantime. */
export const valueRead = (
  chain: Chain,
  { job: { ask, hash, answer }, value }: Extract<Self, { kind: 'valueRead' }>,
  fx: Fx,
): void => {
  if (value !== undefined) return fx.reply(ask.replyTo, { ...answer, found: true, value });
  const { height } = answer;
  if (!isAtHead(chain, ask.key, hash)) return answerNone({ ...ask, height }, fx);
  reportDamage(chain, ask.key, fx);
  answerDamaged({ ask, hash, answer }, fx);
};

/** Answers with a page of evidence. Records are too many to be verified at the start, so each is verified here. */
export const evidenceRead = (
  chain: Chain,
  { replyTo, rows }: Extract<Self, { kind: 'evidenceRead' }>,
  fx: Fx,
): void => {
  const { crypto } = chain.ledger.rules;
  const bad = rows.find(({ key, value }) => !isAtHead(chain, key, crypto.sha256(value)));
  const sound = bad === undefined ? rows : rows.slice(0, rows.indexOf(bad));
  const evidence = sound.map(({ key, value }): KeptEvidence => {
    const { contentHash: _, ...facts } = decodeState(evidenceKey(''), value);
    return { id: key.slice(evidenceKey('').length), ...facts };
  });
  answerList(chain, replyTo, evidence, bad, fx);
};

/** Answers with the newest convictions whose records are the ones that were agreed on. */
export const convictionsRead = (
  chain: Chain,
  { ask, rows }: Extract<Self, { kind: 'convictionsRead' }>,
  fx: Fx,
): void => {
  const { crypto, committee } = chain.ledger.rules;
  const sound = rows.filter(({ key, value }) => isAtHead(chain, key, crypto.sha256(value)));
  const convictions = sound
    .flatMap(({ key, value }) => convictionOf(key, value, committee) ?? [])
    .sort((a, b) => b.committedMs - a.committedMs);
  const bad = rows.find((row) => !sound.includes(row));
  answerList(chain, ask.replyTo, convictions.slice(0, ask.limit), bad, fx);
};
