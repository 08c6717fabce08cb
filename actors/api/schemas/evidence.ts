/** Evidence on the chain: the data behind detections, and proofs of validators' misbehaviour. */
import { z } from 'zod';
import { stateProof } from './chain.ts';
import { count, hash, height, jsonObject, next, timeMs } from './values.ts';

const fields = {
  id: z.string(),
  type: z
    .string()
    .describe(
      'The type that the detector gave it, or misbehaviour for evidence against a validator',
    ),
  producer: hash.describe('The public key of the detector, or of the validator that misbehaved'),
  refs: count.describe('How many messages it refers to'),
  height: height.describe('The height of the block that contains it'),
  committedMs: timeMs,
};

export const evidenceList = z
  .strictObject({
    evidence: z
      .array(z.strictObject(fields).meta({ id: 'Evidence' }))
      .describe('Newest first; old evidence is deleted together with its anomalies'),
    next,
  })
  .meta({ id: 'EvidenceList' });

export const evidenceDetail = z
  .strictObject({
    ...fields,
    content: jsonObject
      .nullable()
      .describe('The content that the detector signed; null for misbehaviour'),
    proof: stateProof,
  })
  .meta({ id: 'EvidenceDetail' });
