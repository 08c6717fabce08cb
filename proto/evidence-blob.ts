/**
 * The content of an EvidenceEvent is UTF-8 JSON, which we write in canonical form. It holds what a third party needs to check the
 * claim. It also repeats the envelope's evidence_type, refs and custody, because the signature covers them only through the hash of
 * this blob.
 */
import { hex } from './bytes.ts';
import { parseIp } from './ip.ts';
import { canonicalJsonBytes, isJsonObject, type JsonObject, parseJsonObject } from './json.ts';
import type { CustodyEntry } from './wire/evidence.ts';

/** A custody entry as stored in the blob, with bytes as lower-case hex. */
export type CustodyRecord = {
  readonly ref_hash: string;
  readonly actor_id: string;
  /** Unix seconds. */
  readonly ts: number;
  readonly signature: string;
};

export type EvidenceHeading = {
  readonly evidenceType: string;
  readonly refs: readonly Uint8Array[];
  readonly coc: readonly CustodyEntry[];
};

/** The fields of the blob that must equal the envelope. */
export const evidenceHeading = (heading: EvidenceHeading): JsonObject => ({
  evidence_type: heading.evidenceType,
  refs: heading.refs.map(hex),
  coc: heading.coc.map(custodyRecord),
});

/** The bytes to hash and sign. `facts` must not use the names of the heading. */
export const encodeEvidenceBlob = (heading: EvidenceHeading, facts: JsonObject): Uint8Array =>
  canonicalJsonBytes({ ...facts, ...evidenceHeading(heading) });

/**
 * Returns the source address of the blob's flow or window (`subject`). Returns '' if the subject is a target, which may have many
 * attackers, or if the blob of another implementation names no source.
 */
export const sourceIn = (blob: Uint8Array): string => {
  const parsed = parseJsonObject(blob);
  const subject = parsed.ok ? parsed.value.subject : undefined;
  if (!isJsonObject(subject)) return '';
  const source = subject.side === 'source' ? subject.address : subject.source;
  return typeof source === 'string' && parseIp(source) !== undefined ? source : '';
};

const custodyRecord = (entry: CustodyEntry): CustodyRecord => ({
  ref_hash: hex(entry.refHash),
  actor_id: hex(entry.actorId),
  ts: entry.ts,
  signature: hex(entry.signature),
});
