/** Password hashes: scrypt with its parameters, in the PHC string format. */
import { randomBytes, type ScryptOptions, scrypt, timingSafeEqual } from 'node:crypto';
import { utf8Bytes } from '#proto/bytes.ts';
import { err, ok, type Result } from '#proto/result.ts';

/** One of the equivalent settings in OWASP's Password Storage Cheat Sheet. Each check takes 32 MiB. */
const [LOG_N, R, P] = [15, 8, 3];
const HASH_BYTES = 32;
const SALT_BYTES = 16;
const CHARACTERS_MIN = 12;
const PASSWORD_BYTES_MAX = 1024;

export const KEPT_PASSWORD =
  /^\$scrypt\$ln=(\d{1,2}),r=(\d{1,2}),p=(\d{1,2})\$([\w+/]{22})\$([\w+/]{43})$/;

const derive = (password: string, salt: Buffer, options: ScryptOptions): Promise<Buffer> =>
  new Promise((resolve, reject) => {
    const maxmem = 256 * options.N! * options.r!;
    // Keyboards compose the same characters in different ways.
    const text = password.normalize('NFC');
    scrypt(text, salt, HASH_BYTES, { ...options, maxmem }, (fault, key) =>
      fault === null ? resolve(key) : reject(fault),
    );
  });

const plain = (bytes: Buffer): string => bytes.toString('base64').replace(/=+$/, '');

/** Checks that the text is acceptable as a new password. */
export const readPassword = (text: string): Result<string, string> => {
  if ([...text].length < CHARACTERS_MIN) {
    return err(`a password has at least ${CHARACTERS_MIN} characters`);
  }
  return utf8Bytes(text) > PASSWORD_BYTES_MAX
    ? err(`a password has at most ${PASSWORD_BYTES_MAX} bytes`)
    : ok(text);
};

export const keepPassword = async (password: string): Promise<string> => {
  const salt = randomBytes(SALT_BYTES);
  const hash = await derive(password, salt, { N: 2 ** LOG_N, r: R, p: P });
  return `$scrypt$ln=${LOG_N},r=${R},p=${P}$${plain(salt)}$${plain(hash)}`;
};

/** A dummy hash for unknown users, so that their check takes as long as that of a real user. */
export const NOBODY = `$scrypt$ln=${LOG_N},r=${R},p=${P}$${'A'.repeat(22)}$${'A'.repeat(43)}`;

export const isPassword = async (shown: string, kept: string): Promise<boolean> => {
  const [, ln, r, p, salt = '', hash = ''] = KEPT_PASSWORD.exec(kept) ?? [];
  const options = { N: 2 ** Number(ln), r: Number(r), p: Number(p) };
  const derived = await derive(shown, Buffer.from(salt, 'base64'), options);
  return timingSafeEqual(derived, Buffer.from(hash, 'base64'));
};
