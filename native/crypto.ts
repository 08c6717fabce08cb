import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  type KeyObject,
  sign as signWith,
  verify as verifyWith,
} from 'node:crypto';
import {
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { equal } from '#proto/bytes.ts';
import type { Crypto, KeyPair, SignatureClaim } from '#proto/crypto.ts';
import { MASK } from '#proto/secret-file.ts';
import { diskFault, syncFolderOf } from './disk.ts';
import { makeFolder } from './folders.ts';
import { type NamedFile, readNamed, readWithMode } from './named-read.ts';

/** The DER prefixes of the 32 raw bytes of an Ed25519 key (RFC 8410). */
const SPKI_PREFIX = Buffer.from('302a300506032b6570032100', 'hex');
const PKCS8_PREFIX = Buffer.from('302e020100300506032b657004220420', 'hex');
const KEY_BYTES = 32;
const SIGNATURE_BYTES = 64;
/** Validators, producers and agents together have far fewer keys. A flood of unknown keys only causes evictions. */
const KEY_CACHE_MAX = 1024;

const cache = new Map<string, KeyObject>();

const textOf = (raw: Uint8Array): string =>
  Buffer.from(raw.buffer, raw.byteOffset, raw.length).toString('latin1');

/** Parsed keys are cached, because parsing DER costs more than a lookup. The oldest key is evicted first. */
const publicKeyOf = (raw: Uint8Array): KeyObject => {
  const name = textOf(raw);
  const known = cache.get(name);
  if (known !== undefined) return known;
  const key = createPublicKey({
    key: Buffer.concat([SPKI_PREFIX, raw]),
    format: 'der',
    type: 'spki',
  });
  if (cache.size >= KEY_CACHE_MAX) cache.delete(cache.keys().next().value!);
  cache.set(name, key);
  return key;
};

/**
 * Caches valid signatures with their key and message, and evicts the oldest first. The actors of a thread see the same signatures
 * repeatedly: each validator reads the same records, and a vote reappears in certificates and proofs. Comparing the bytes is much
 * cheaper than verifying again.
 */
const proven = new Map<string, { readonly publicKey: Uint8Array; readonly message: Uint8Array }>();
const PROVEN_MAX = 2048;
/** Larger messages are not cached, because the cache keeps a copy of each. */
const PROVEN_BYTES_MAX = 4096;

const prove = (name: string, publicKey: Uint8Array, message: Uint8Array): void => {
  if (message.length > PROVEN_BYTES_MAX) return;
  if (proven.size >= PROVEN_MAX) proven.delete(proven.keys().next().value!);
  // The bytes are copied, because the caller's may be reused or be a view of a much larger buffer.
  proven.set(name, { publicKey: new Uint8Array(publicKey), message: new Uint8Array(message) });
};

const verify = (publicKey: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean => {
  if (publicKey.length !== KEY_BYTES || signature.length !== SIGNATURE_BYTES) return false;
  const name = textOf(signature);
  const known = proven.get(name);
  if (known !== undefined && equal(known.message, message) && equal(known.publicKey, publicKey)) {
    return true;
  }
  try {
    const holds = verifyWith(null, message, publicKeyOf(publicKey), signature);
    if (holds) prove(name, publicKey, message);
    return holds;
  } catch {
    return false; // OpenSSL throws if the bytes are not a point on the curve
  }
};

/** Validators always verify with OpenSSL: libraries disagree on mixed-order points, and replicas must agree. */
export const crypto: Crypto = {
  sha256: (bytes) => {
    // The digest is requested as a Latin-1 string, because allocating and freeing a Buffer takes five times as long.
    const text = hash('sha256', bytes, 'binary');
    const digest = new Uint8Array(text.length);
    for (let i = 0; i < digest.length; i += 1) digest[i] = text.charCodeAt(i);
    return digest;
  },
  verify,
};

/** One answer for each claim, in order. */
export const verifyBatch = (claims: readonly SignatureClaim[]): boolean[] =>
  claims.map((claim) => verify(claim.publicKey, claim.message, claim.signature));

export type KeyFileErrorCode = 'unreadable' | 'too-open' | 'not-ed25519' | 'exists';

/** The message names the file and the reason, and never contains the file's content. */
export class KeyFileError extends Error {
  readonly code: KeyFileErrorCode;
  readonly path: string;
  constructor(code: KeyFileErrorCode, path: string, reason: string) {
    super(`key file ${path}: ${reason}`);
    this.name = 'KeyFileError';
    this.code = code;
    this.path = path;
  }
}

/** Reads the 32-byte seed of a key file, for a library that does its own Ed25519. Throws
 * KeyFileError. */
export const readSeed = (path: string): Uint8Array => {
  const { d } = readKeyObject(path).export({ format: 'jwk' });
  return Uint8Array.from(Buffer.from(String(d), 'base64url'));
};

const keyPairOf = (privateKey: KeyObject): KeyPair => {
  const spki = createPublicKey(privateKey).export({ format: 'der', type: 'spki' });
  return {
    publicKey: Uint8Array.from(spki.subarray(SPKI_PREFIX.length)),
    sign: (message) => new Uint8Array(signWith(null, message, privateKey)),
  };
};

/** Reads PKCS#8 PEM. Throws KeyFileError where the file cannot be read, is open to others than its
 * owner (mode beyond 0600) or holds no Ed25519 key. */
export const readPrivateKey = (path: string): KeyPair => keyPairOf(readKeyObject(path));

const readKeyObject = (path: string): KeyObject => {
  let file: NamedFile;
  try {
    file = readWithMode(path);
  } catch (cause) {
    throw new KeyFileError('unreadable', path, inWords(errorCode(cause)));
  }
  if ((file.mode & 0o077) !== 0) {
    const text = file.mode.toString(8).padStart(4, '0');
    throw new KeyFileError('too-open', path, `mode ${text} lets others read it; chmod 0600`);
  }
  let key: KeyObject;
  try {
    key = createPrivateKey(file.bytes);
  } catch {
    throw new KeyFileError('not-ed25519', path, 'no PKCS#8 PEM private key');
  }
  if (key.asymmetricKeyType !== 'ed25519') {
    throw new KeyFileError('not-ed25519', path, `holds a key of type ${key.asymmetricKeyType}`);
  }
  return key;
};

/** The start of a PEM text, also in base64, as secret stores hold it. */
const PEM_START = /-----BEGIN |LS0tLS1CRUdJTi/;

/** Creates a key: PKCS#8 PEM at `path`, mode 0600, and SPKI PEM beside it (`v1.pem` ->
 * `v1.pub.pem`). Both are on disk when this returns. Never overwrites: a lost key is a lost
 * validator. Throws KeyFileError. */
export const writeKeyPair = (path: string): KeyPair => {
  // The name of the file would show the key to everybody who can list the folder.
  if (PEM_START.test(path)) {
    throw new KeyFileError(
      'unreadable',
      MASK,
      'a key was given in place of its file; save it with mode 0600 and give its path',
    );
  }
  if (existsSync(path)) throw existing(path);
  const { privateKey, publicKey } = generateKeyPairSync('ed25519');
  // The private key is written last, so if it exists after a crash, the public key exists too.
  writeNew(publicPathOf(path), publicKey.export({ format: 'pem', type: 'spki' }).toString());
  writeNew(path, privateKey.export({ format: 'pem', type: 'pkcs8' }).toString());
  return keyPairOf(privateKey);
};

const publicPathOf = (path: string): string => path.replace(/(?:\.pem)?$/, '.pub.pem');

/**
 * After a power failure a new file may have its size but not its content, which then reads as zeros. A device such as /dev/null
 * is empty too, and must not be deleted.
 */
const isBlank = (path: string): boolean => {
  try {
    return statSync(path).isFile() && readNamed(path).every((byte) => byte === 0);
  } catch {
    return false; // Reading the key reports why.
  }
};

/** Cleans up after a crash during key generation: removes both files if the private key is missing or blank. */
const clearHalfKey = (path: string): void => {
  if (existsSync(path) && !isBlank(path)) return;
  for (const half of [path, publicPathOf(path)]) rmSync(half, { force: true });
};

const linkTarget = (path: string): string | undefined => {
  try {
    return readlinkSync(path);
  } catch {
    return undefined; // It is no link. Reading or writing the key reports any other fault.
  }
};

/** Reads the key from the file, or creates it if there is none. A link is never replaced: its secret may not be mounted yet. */
export const keyPairIn = (path: string): KeyPair => {
  const target = linkTarget(path);
  if (target === undefined) clearHalfKey(path);
  else if (!existsSync(path))
    throw new KeyFileError('unreadable', path, `it is a link to ${target}, which cannot be found`);
  return existsSync(path) ? readPrivateKey(path) : writeKeyPair(path);
};

const existing = (path: string): KeyFileError =>
  new KeyFileError('exists', path, 'it exists, and is never overwritten');

const writeNew = (path: string, pem: string): void => {
  let file: number;
  try {
    const folder = dirname(path);
    if (!existsSync(folder)) makeFolder(folder);
    file = openSync(path, 'wx', 0o600);
  } catch (cause) {
    const code = errorCode(cause);
    throw code === 'EEXIST' ? existing(path) : new KeyFileError('unreadable', path, inWords(code));
  }
  try {
    writeFileSync(file, pem);
    fsyncSync(file);
    syncFolderOf(path);
  } catch (cause) {
    // A partial key file would be rejected forever, because key files are never overwritten.
    rmSync(path, { force: true });
    throw diskFault(cause, path);
  } finally {
    closeSync(file);
  }
};

/** Derives a key from its 32-byte seed (RFC 8032), for reproducible simulations and tests. */
export const keyPairFromSeed = (seed: Uint8Array): KeyPair =>
  keyPairOf(
    createPrivateKey({ key: Buffer.concat([PKCS8_PREFIX, seed]), format: 'der', type: 'pkcs8' }),
  );

const WORDS: { readonly [code: string]: string } = {
  ENOENT: 'there is no such file',
  ENOTDIR: 'its folder is no folder',
  EISDIR: 'it is a folder',
  EACCES: 'permission denied',
};
const inWords = (code: string): string => WORDS[code] ?? code;

const errorCode = (cause: unknown): string =>
  cause instanceof Error && 'code' in cause ? String(cause.code) : String(cause);
