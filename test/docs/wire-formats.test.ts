/** A detector and a reader of proofs that follow docs/wire-formats.md and use none of the product's encoders or checks. */
import { createHash, createPublicKey, generateKeyPairSync, sign, verify } from 'node:crypto';
import { decode, encode } from 'cborg';
import protobuf from 'protobufjs';
import { expect, test } from 'vitest';
import type { PolicyClaim } from '#proto/commit-proof.ts';
import { activeKey } from '#proto/state.ts';
import { buildOn, chainOf, get } from '#test/kit/chain/chain.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { FORGERIES, type Forgery, honest } from '#test/kit/chain/proof-forgeries.ts';
import { ROOT } from '#test/kit/node/processes.ts';
import { blocksOf, pageAt } from './pages.ts';

type Certificate = [number, number, Uint8Array, [Uint8Array, Uint8Array][]];

const page = pageAt('docs/wire-formats.md');
const genesis = testGenesis();

const joined = (...parts: (string | Uint8Array)[]) =>
  Buffer.concat(parts.map((part) => Buffer.from(part)));
const sha256 = (...parts: (string | Uint8Array)[]) =>
  createHash('sha256')
    .update(joined(...parts))
    .digest();
const bigEndian = (value: number, bytes: number) =>
  Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');

const HEADER_FIELDS = /^\| header \| `\[(.+)\]`/m.exec(page.text)![1]!.split(', ');
const field = <T = number>(header: unknown[], name: string) =>
  header[HEADER_FIELDS.indexOf(name)] as T;
const hashOf = (header: unknown[]) => sha256('CONSENSUS_BLOCK_V1', encode(header));

const isOurs = (header: unknown[]) =>
  header.length === HEADER_FIELDS.length &&
  field(header, 'version') === 1 &&
  field<string>(header, 'chainId') === genesis.chainId &&
  field(header, 'epoch') === 0;

const isAbout = ([epoch, view, hash]: Certificate, header: unknown[]) =>
  epoch === field(header, 'epoch') && view === field(header, 'view') && hashOf(header).equals(hash);

const weightOf = (validators: typeof genesis.validators) =>
  validators.reduce((sum, { weight }) => sum + weight, 0);

const hasQuorum = ([epoch, view, hash, votes]: Certificate) => {
  const signed = joined('CONSENSUS_VOTE_V1', encode([genesis.chainId, epoch, view, hash]));
  const signers = genesis.validators.filter(({ publicKey }) => {
    const raw = Buffer.from(publicKey, 'hex');
    const jwk = { kty: 'OKP', crv: 'Ed25519', x: raw.toString('base64url') };
    const key = createPublicKey({ key: jwk, format: 'jwk' });
    return votes.some(
      ([id, signature]) => sha256(raw).equals(id) && verify(null, signed, key, signature),
    );
  });
  return (
    signers.length === votes.length && 3 * weightOf(signers) > 2 * weightOf(genesis.validators)
  );
};

const follows = (second: unknown[], first: unknown[]) =>
  hashOf(first).equals(field(second, 'parentHash')) &&
  field(second, 'parentView') === field(first, 'view') &&
  ['height', 'view'].every((name) => field(second, name) === field(first, name) + 1);

const rootOf = (key: string, value: Uint8Array, siblings: Uint8Array[]) =>
  siblings.reduceRight<Buffer>(
    (hash, given, n) => {
      const sibling = given.length === 0 ? new Uint8Array(32) : given;
      const isLeft = (sha256(key)[n >> 3]! & (0x80 >> (n % 8))) !== 0;
      return sha256('STATE_NODE_V1', ...(isLeft ? [sibling, hash] : [hash, sibling]));
    },
    sha256('STATE_LEAF_V1', sha256(key), sha256(value)),
  );

const isClaimed = (key: string, value: Uint8Array, { policyId, action, ruleData }: PolicyClaim) => {
  const { rule, status } = JSON.parse(joined(value).toString());
  const expected = ['remove', 'disable'].includes(action) ? 'removed' : 'active';
  return key === `policies/${policyId}` && joined(rule).equals(ruleData) && status === expected;
};

/** Whether the proof passes the page's six checks. */
const isProven = ({ bytes, claim }: Forgery) => {
  const [[first, ofFirst, second, ofSecond], key, value, path] = decode(bytes);
  return (
    value instanceof Uint8Array &&
    [first, second].every(isOurs) &&
    isAbout(ofFirst, first) &&
    isAbout(ofSecond, second) &&
    [ofFirst, ofSecond].every(hasQuorum) &&
    follows(second, first) &&
    rootOf(key, value, decode(path)[0]).equals(field(first, 'stateRoot')) &&
    isClaimed(key, value, claim)
  );
};

test('a reader that follows the page accepts a valid proof', () => {
  expect(isProven(honest)).toBe(true);
});

test.each(Object.entries(FORGERIES))('that reader refuses a forgery: %s', (_name, forgery) => {
  expect(isProven(forgery)).toBe(false);
});

const idOf = (producerId: Uint8Array, contentHash: Uint8Array) => {
  const id = sha256(producerId, contentHash).subarray(0, 16);
  id[6] = (id[6]! & 0x0f) | 0x40;
  id[8] = (id[8]! & 0x3f) | 0x80;
  return id.toString('hex').replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
};

/** Signs the payload as a new detector, and executes a block with it. */
const outcomeOf = (text: string) => {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const producerId = Buffer.from(publicKey.export({ format: 'jwk' }).x!, 'base64url');
  const { type, source, severity, confidence, model_version: modelVersion } = JSON.parse(text);
  const ts = genesis.timeMs / 1000;
  const nonce = joined(bigEndian(genesis.timeMs, 8), bigEndian(1, 4), bigEndian(1, 4));
  const contentHash = sha256(text);
  const signed = joined(
    'ai.anomaly.v1',
    bigEndian(ts, 8),
    bigEndian(32, 2),
    producerId,
    nonce,
    contentHash,
  );
  const bytes = protobuf
    .loadSync(`${ROOT}/proto/ai.proto`)
    .lookupType('AnomalyEvent')
    .encode({
      ...{ id: idOf(producerId, contentHash), type, source, severity, confidence, modelVersion },
      ...{ ts, contentHash, payload: joined(text), producerId, nonce },
      ...{ signature: sign(null, signed, privateKey), pubkey: producerId, alg: 'Ed25519' },
    })
    .finish();
  const detector = { name: source, publicKey: producerId.toString('hex'), quotaPerMinute: 1 };
  const chain = chainOf({ ...genesis, producers: [{ ...detector, role: 'detector' }] });
  const { header, tree } = buildOn(chain, chain.head, [{ kind: 'anomaly', bytes }]).version;
  return {
    committed: header.txCount,
    isDropped: get(tree, activeKey('203.0.113.9', 'drop')) !== null,
  };
};

const example = blocksOf(page).find(({ language }) => language === 'json')!.text;

test("a detector that follows the page gets the example's source dropped", () => {
  expect(outcomeOf(example)).toEqual({ committed: 1, isDropped: true });
});

test('a payload that lacks a required field is committed without a policy', () => {
  const partial = JSON.stringify({ ...JSON.parse(example), flows: undefined });
  expect(outcomeOf(partial)).toEqual({ committed: 1, isDropped: false });
});
