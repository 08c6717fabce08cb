/** Cryptography for the domain code in a browser, where `node:crypto` is not available. */
import { hashes, verify } from '@noble/ed25519';
import { sha256, sha512 } from '@noble/hashes/sha2.js';
import type { Crypto } from '#proto/crypto.ts';

hashes.sha512 = sha512;

export const crypto: Crypto = {
  sha256: (bytes) => sha256(bytes),
  verify: (publicKey, message, signature) => {
    try {
      // Verify by the rules of RFC 8032, as Node does.
      return verify(signature, message, publicKey, { zip215: false });
    } catch {
      return false; // The key or signature has the wrong length, or is not a point on the curve.
    }
  },
};
