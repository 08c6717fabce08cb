/** What the chain records about a committed anomaly: its content, its evidence and the resulting policy. */
import { fromHex } from '#proto/bytes.ts';
import { blockOf, type CommittedBlock, decodeCommittedList } from '#proto/consensus/committed.ts';
import type { Transaction } from '#proto/consensus/transaction.ts';
import { type JsonObject, parseJsonObject } from '#proto/json.ts';
import { decodeState, evidenceKey, policyKey } from '#proto/state.ts';
import { messageId } from '#proto/wire/ai-signature.ts';
import type { AnomalyOnChain } from '../views.ts';
import { damagedBlock, damagedValue, executorOf } from './chain.ts';
import { type Answers, type Context, silenceOf, type Want } from './composer.ts';

/** A value, or the reason why it cannot be shown. */
type Found<T> = { readonly value: T } | { readonly missing: string };
type Wants = { readonly wants: readonly Want[] };

const HASH = /^[0-9a-f]{64}$/;

const committedAt = (
  height: number,
  read: Answers['read'] & object,
  c: Context,
): Found<CommittedBlock> => {
  if (!read.ok) return { missing: silenceOf(executorOf(c), read.error, c) };
  const [value] = decodeCommittedList(read.value.blocks);
  if (value !== undefined) return { value };
  if (height <= read.value.head) return { missing: damagedBlock(height, c) };
  return { missing: `${c.config.from} does not have block ${height}` };
};

/** Finds the transaction with this id. A leader may repeat it in a later block, where it has no effect. */
const transactionOf = (committed: CommittedBlock, id: string): Transaction | undefined =>
  blockOf(committed).txs[committed.receipts.findIndex((one) => one.id === id)];

const contentOf = (bytes: Uint8Array, what: string): Found<JsonObject> => {
  const parsed = parseJsonObject(bytes);
  return parsed.ok ? parsed : { missing: `${what} is no JSON object: ${parsed.error}` };
};

/** The id of the evidence is derived from its hash and its sender. The state records which block contains it. */
const evidenceOf = (
  producerId: Uint8Array,
  payload: JsonObject,
  anomalyBlock: { readonly height: number; readonly committed: CommittedBlock },
  have: Answers,
  c: Context,
): Found<JsonObject> | Wants => {
  const { evidence_hash: hash } = payload;
  if (typeof hash !== 'string' || !HASH.test(hash)) {
    return { missing: 'the detector names no evidence' };
  }
  const id = messageId(producerId, fromHex(hash), c.crypto);
  const key = evidenceKey(id);
  const state = have.states.get(key);
  if (state === undefined) return { wants: [{ part: 'state', key, height: 0 }] };
  if (!state.ok) return { missing: silenceOf(executorOf(c), state.error, c) };
  if (state.value.damaged) return { missing: damagedValue(key, c) };
  if (!state.value.found) {
    return {
      missing: 'the evidence is not committed yet, or so old that the state has forgotten it',
    };
  }
  const { height } = decodeState(key, state.value.value);
  let block: Found<CommittedBlock> = { value: anomalyBlock.committed };
  if (height !== anomalyBlock.height) {
    const { evidenceBlock } = have;
    if (evidenceBlock === undefined) {
      return { wants: [{ part: 'evidenceBlock', from: height, limit: 1 }] };
    }
    block = committedAt(height, evidenceBlock, c);
  }
  if ('missing' in block) return block;
  const { evidenceContent } = have;
  const message = transactionOf(block.value, id);
  if (message !== undefined && evidenceContent === undefined) {
    return { wants: [{ part: 'evidenceContent', bytes: message.bytes }] };
  }
  const opened = evidenceContent?.ok ? evidenceContent.value : undefined;
  return opened === undefined
    ? { missing: `block ${height} does not show the evidence ${id}` }
    : contentOf(opened.content, 'the evidence');
};

const policyOf = ({ policies }: CommittedBlock, id: string): AnomalyOnChain['policy'] => {
  const key = policyKey(id);
  const written = policies.find((one) => one.key === key);
  if (written === undefined) return null;
  const { action, targets, offence, committedMs, expiresMs } = decodeState(key, written.value);
  return { id, action, targets, offence, committedMs, expiresMs };
};

/** Returns what the chain records about the anomaly, or the queries that must be answered first. */
export const onChain = (
  id: string,
  height: number,
  have: Answers,
  c: Context,
): AnomalyOnChain | Wants => {
  if (have.read === undefined) return { wants: [{ part: 'read', from: height, limit: 1 }] };
  const nothing = {
    ...{ height, committedMs: null, payload: null, evidence: null, policy: null, suppressed: '' },
  };
  const block = committedAt(height, have.read, c);
  if ('missing' in block) return { ...nothing, missing: [block.missing] };
  const committed = block.value;
  const receipt = committed.receipts.find((one) => one.id === id);
  const message = transactionOf(committed, id);
  const { anomalyContent } = have;
  if (message !== undefined && anomalyContent === undefined) {
    return { wants: [{ part: 'anomalyContent', bytes: message.bytes }] };
  }
  const opened = anomalyContent?.ok ? anomalyContent.value : undefined;
  if (receipt === undefined || opened === undefined) {
    return { ...nothing, missing: [`block ${height} does not show the anomaly`] };
  }
  const { policyId, suppressed } = receipt;
  const facts = {
    ...{ height, committedMs: blockOf(committed).header.timeMs, suppressed },
    policy: policyOf(committed, policyId),
  };
  const payload = contentOf(opened.content, 'the content of the anomaly');
  if ('missing' in payload) {
    return { ...facts, payload: null, evidence: null, missing: [payload.missing] };
  }
  const at = { height, committed };
  const evidence = evidenceOf(opened.producerId, payload.value, at, have, c);
  if ('wants' in evidence) return evidence;
  const isThere = 'value' in evidence;
  return {
    ...facts,
    payload: payload.value,
    evidence: isThere ? evidence.value : null,
    missing: isThere ? [] : [evidence.missing],
  };
};
