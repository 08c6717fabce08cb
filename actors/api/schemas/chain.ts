/** Blocks, the state and what proves them. */
import { z } from 'zod';
import {
  anyJson,
  cbor,
  cborFields,
  count,
  hash,
  height,
  jsonObject,
  next,
  timeMs,
} from './values.ts';

export const blockSummary = z
  .strictObject({
    height,
    hash,
    view: count,
    proposerId: z.string(),
    timeMs,
    txCount: count,
    payloadBytes: count,
    stateRoot: hash,
  })
  .meta({ id: 'BlockSummary' });

export const blockPage = z
  .strictObject({
    blocks: z.array(blockSummary).describe('In ascending order of height'),
    head: height.describe('The height of the newest committed block'),
    next,
  })
  .meta({ id: 'BlockPage' });

const header = z
  .strictObject({
    version: count,
    chainId: z.string(),
    epoch: count,
    height,
    view: count,
    parentHash: hash,
    parentView: count,
    txRoot: hash,
    stateRoot: hash,
    proposerId: z.string(),
    timeMs,
    txCount: count,
    payloadBytes: count,
  })
  .meta({ id: 'Header' });

export const anchor = z
  .strictObject({
    ...cborFields,
    anchorHeight: height.describe(
      'The height of the anchor, which is the proven block or a descendant of it',
    ),
    anchorHash: hash,
    signers: z
      .array(z.string())
      .describe('The validators that signed the quorum certificate of the anchor'),
  })
  .meta({
    id: 'Anchor',
    description: 'The proof that a block is final: [header b0, QC b0, header b1, QC b1] in CBOR',
  });

export const block = z
  .strictObject({
    hash,
    header,
    transactions: z
      .array(z.strictObject({ id: hash, kind: z.string(), bytes: count }))
      .describe("In block order; the header's txRoot is computed from their ids"),
    receipts: z
      .array(
        z.strictObject({
          txId: hash,
          id: z.string().describe('The id of the anomaly, evidence or policy'),
          status: z.string(),
          policyId: z.string().describe("The id of the resulting policy, or ''"),
          suppressed: z.string().describe("The code that says why no policy was derived, or ''"),
        }),
      )
      .describe('The result of each transaction, in block order'),
    policies: z.array(z.string()).describe('The ids of the policies that the block wrote'),
    proof: anchor,
  })
  .meta({ id: 'Block' });

export const stateRoot = z
  .strictObject({
    height,
    blockHash: hash,
    root: hash,
    proof: anchor.nullable().describe('Null for the genesis block, which is not signed'),
  })
  .meta({ id: 'StateRoot' });

export const merkleProof = z
  .strictObject({
    siblings: z.array(z.string()).describe("The sibling hashes; '' stands for an empty subtree"),
    other: z.strictObject({ path: hash, valueHash: hash }).nullable(),
  })
  .meta({ id: 'MerkleProof' });

/** The proof that a value is in the state of a certified block. */
export const stateProof = z.strictObject({
  key: z.string(),
  valueHex: z.string(),
  merkle: merkleProof,
  anchor,
  commitProof: cbor.describe(
    'The complete proof, which can be verified offline with the genesis file',
  ),
});

export const stateValue = z
  .strictObject({
    key: z.string(),
    height,
    root: hash,
    value: anyJson.describe('The decoded value, or null if it is not JSON'),
    valueHex: z.string().describe('The exact bytes that the proof covers, in hex'),
    proof: merkleProof,
  })
  .meta({ id: 'StateValue' });

export const genesis = z
  .strictObject({
    sha256: hash.describe('The genesis hash that this node has pinned'),
    genesis: jsonObject.describe('The document that `node runtime genesis` created'),
  })
  .meta({ id: 'Genesis' });
