/**
 * The cryptography that pure code may use; `native/crypto.ts` implements it with node:crypto. An implementation of it, or of `Sign`,
 * must not keep the bytes that it is given, because they may be lent (`concatLent`).
 */
export type Crypto = {
  /** 32 bytes. */
  sha256(bytes: Uint8Array): Uint8Array;
  /** Ed25519 (RFC 8032). A key or signature of a wrong length is false, never a throw. */
  verify(publicKey32: Uint8Array, message: Uint8Array, signature64: Uint8Array): boolean;
};

/** Ed25519 over the whole message; 64 bytes. The key stays inside. */
export type Sign = (message: Uint8Array) => Uint8Array;

/** Something that claims to be signed: what a batch of verifications consists of. */
export type SignatureClaim = {
  /** 32 bytes, raw. */
  readonly publicKey: Uint8Array;
  readonly message: Uint8Array;
  /** 64 bytes. */
  readonly signature: Uint8Array;
};

/** For a replay, which has no private key: 64 zero bytes, a signature of nothing. */
export const signNothing: Sign = () => new Uint8Array(64);

/** The public half (32 bytes, raw) and the means to sign. */
export type KeyPair = { readonly publicKey: Uint8Array; readonly sign: Sign };
