/**
 * The cryptography that pure code may use; `native/crypto.ts` implements it with node:crypto. An implementation of it, or of `Sign`,
 * must not keep the bytes that it is given, because they may be lent (`concatLent`).
 */
export type Crypto = {
  /** 32 bytes. */
  sha256(bytes: Uint8Array): Uint8Array;
  /** Verifies Ed25519 (RFC 8032). Returns false instead of throwing if the key or signature has the wrong length. */
  verify(publicKey32: Uint8Array, message: Uint8Array, signature64: Uint8Array): boolean;
};

/** Returns the 64-byte Ed25519 signature of the whole message, without exposing the private key. */
export type Sign = (message: Uint8Array) => Uint8Array;

/** A signature to verify, as one item of a batch. */
export type SignatureClaim = {
  /** 32 bytes, raw. */
  readonly publicKey: Uint8Array;
  readonly message: Uint8Array;
  /** 64 bytes. */
  readonly signature: Uint8Array;
};

/** Returns 64 zero bytes instead of a signature. A replay uses it, because it has no private key. */
export const signNothing: Sign = () => new Uint8Array(64);

/** The raw 32-byte public key and the signing function. */
export type KeyPair = { readonly publicKey: Uint8Array; readonly sign: Sign };
