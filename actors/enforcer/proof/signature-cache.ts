/**
 * Remembers signatures that were found valid, so that none is verified twice. Each validator proves the policies of a
 * block with a quorum of its own, but the quorums share most votes: a certificate that `proto/known-anchors.ts` has
 * not seen as a whole consists mostly of signatures that are known here.
 */
import { hex } from '#proto/bytes.ts';
import type { Crypto } from '#proto/crypto.ts';

/** Enough for about twenty blocks, each with two certificates from a hundred validators. */
const REMEMBERED_MAX = 4096;

/** Only valid signatures are cached, keyed by public key, signature and message hash. Pure except for the cache. */
export const withSignatureCache = (crypto: Crypto): Crypto => {
  const good = new Set<string>();
  return {
    ...crypto,
    verify: (publicKey, message, signature) => {
      const name = `${hex(publicKey)} ${hex(signature)} ${hex(crypto.sha256(message))}`;
      if (good.has(name)) return true;
      if (!crypto.verify(publicKey, message, signature)) return false;
      if (good.size >= REMEMBERED_MAX) good.delete(good.values().next().value!);
      good.add(name);
      return true;
    },
  };
};
