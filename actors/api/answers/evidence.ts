/** The evidence on the chain: the data behind detections, and proofs of validators' misbehaviour. */
import { blockOf, decodeCommittedList } from '#proto/consensus/committed.ts';
import { parseJsonObject } from '#proto/json.ts';
import { evidenceKey } from '#proto/state.ts';
import type { RequestOf } from '../requests/request.ts';
import type { EvidenceList } from '../views.ts';
import { damagedBlock, damagedValue, executorOf } from './chain.ts';
import {
  type Answers,
  type Context,
  give,
  jsonOf,
  type Outcome,
  refuse,
  silent,
  want,
} from './composer.ts';
import { provenIn } from './proven-state.ts';

export const composeEvidenceList = (
  { limit, before }: RequestOf<'evidenceList'>,
  { evidence }: Answers,
  c: Context,
): Outcome => {
  if (evidence === undefined) return want({ part: 'evidence', limit, before });
  if (!evidence.ok) return silent(executorOf(c), evidence.error, c);
  const list = jsonOf<EvidenceList['evidence']>(evidence.value.json);
  const { damaged } = evidence.value;
  if (damaged !== undefined && list.length === 0) {
    return refuse('unavailable', damagedValue(damaged, c));
  }
  const last = list.length < limit && damaged === undefined ? undefined : list.at(-1);
  const place = last && `${last.committedMs}.${encodeURIComponent(last.id)}`;
  const next = place === undefined ? null : `/api/v1/evidence?limit=${limit}&before=${place}`;
  return give({ evidence: list, next });
};

/** The content is read from the block, because the state holds only its hash. */
export const composeEvidence = (id: string, have: Answers, c: Context): Outcome => {
  const proven = provenIn(evidenceKey(id), have, c);
  if (proven === undefined) {
    return refuse('not-found', `the state has no evidence ${id}; see /api/v1/evidence`);
  }
  if (!('proof' in proven)) return proven;
  const { contentHash: _, ...facts } = proven.state;
  const { read, evidenceContent } = have;
  if (read === undefined) return want({ part: 'read', from: facts.height, limit: 1 });
  if (!read.ok) return silent(executorOf(c), read.error, c);
  const [block] = decodeCommittedList(read.value.blocks);
  if (block === undefined && facts.type !== 'misbehaviour') {
    return refuse('unavailable', damagedBlock(facts.height, c));
  }
  const message = block && blockOf(block).txs[block.receipts.findIndex((one) => one.id === id)];
  if (message?.kind === 'evidence' && evidenceContent === undefined) {
    return want({ part: 'evidenceContent', bytes: message.bytes });
  }
  const opened = evidenceContent?.ok ? evidenceContent.value : undefined;
  const content = opened && parseJsonObject(opened.content);
  return give({ id, ...facts, content: content?.ok ? content.value : null, proof: proven.proof });
};
