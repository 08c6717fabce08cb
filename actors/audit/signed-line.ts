/** Lines of JSON that end with their own signature, which covers the exact text before it. */
import { fromHex, hex, utf8 } from '#proto/bytes.ts';
import type { Crypto, KeyPair } from '#proto/crypto.ts';
import { err, ok, type Result } from '#proto/result.ts';

/** A prefix of the signed bytes for domain separation, because the same key also signs other messages. */
export type Domain = 'audit.entry.v1' | 'audit.head.v1';

const SIGNED = /^(.*),"signature":"([0-9a-f]{128})"\}$/;
const KEY = /^[0-9a-f]{64}$/;

/** Returns the signed line, without a newline. */
export const signedLine = (domain: Domain, value: object, { publicKey, sign }: KeyPair): string => {
  const body = JSON.stringify({ ...value, key: hex(publicKey) }).slice(0, -1);
  return `${body},"signature":"${hex(sign(utf8(`${domain}${body}`)))}"}`;
};

const parsed = (text: string): { readonly key?: unknown } | undefined => {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
};

/** Verifies the signature and returns the parsed line. The caller must validate its content and its key. */
export const readSigned = <T extends { readonly key: string }>(
  domain: Domain,
  line: string,
  crypto: Crypto,
): Result<T, string> => {
  const [, body = '', signature = ''] = SIGNED.exec(line) ?? [];
  const value = parsed(`${body}}`);
  if (value === undefined) return err('is no entry');
  const { key } = value;
  if (typeof key !== 'string' || !KEY.test(key)) return err('names no key');
  const isSigned = crypto.verify(fromHex(key), utf8(`${domain}${body}`), fromHex(signature));
  return isSigned ? ok(value as T) : err('has a signature that does not fit');
};
