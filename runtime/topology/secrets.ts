/** Masks what must not be shown: secret settings, and passwords in URLs and their parameters. */

const SECRET = /password|passphrase|secret|token|privatekey|credential|apikey/i;
export const MASK = '***';

/** True for the name of a setting whose value is a secret. */
export const isSecret = (name: string): boolean => SECRET.test(name.replaceAll(/[-_]/g, ''));

/**
 * A password in a URL ends at the last @ before the path, because clients accept passwords with an @ or a space. Clients reject a
 * password with a slash and quote the URL in the error, so such a password is masked at least up to the first @. If no @ follows, the
 * last alternative skips to the last URL in the word. Searching again from each URL would take quadratic time on untrusted text.
 */
const PASSWORD = /(:\/\/[^\s:/?#]*):(?:[^\n/?#]*@|[^\s@]*@(?:[^\s/?#]*@)?|[^\s@]*(?=:\/\/))/g;
/** `?password=...`, which `pg` reads as well. */
const PARAMETER = /([?&])([^\s?&=#]+)=[^\s&#]+/g;

/** A setting is one URL, so its password is masked up to the last @, whatever it contains. */
const LEADING_PASSWORD = /^(\w+:\/\/[^\s:/?#]*):\S*@/;

/** Parameters come first, because an @ in one would be taken for the end of a password. */
const masked = (text: string): string =>
  text
    .replaceAll(PARAMETER, (all, mark: string, name: string) =>
      isSecret(name) ? `${mark}${name}=${MASK}` : all,
    )
    .replace(LEADING_PASSWORD, `$1:${MASK}@`)
    .replaceAll(PASSWORD, (all, user: string) => (all.endsWith('@') ? `${user}:${MASK}@` : all));

const AFTER_HOST = /^(\w+:\/\/[^/?#]*)[/?#].+/s;

/**
 * The entries of an object with this name. Many receivers of webhooks take a token in the path or the query of their URL, so only the
 * server is left of it.
 */
export const entriesShown = (
  value: object,
  name: string,
): readonly (readonly [string, unknown])[] => {
  const entries = Object.entries(value);
  if (name !== 'webhook') return entries;
  return entries.map(([key, one]) =>
    key === 'url' && typeof one === 'string'
      ? [key, masked(one).replace(AFTER_HOST, `$1/${MASK}`)]
      : [key, one],
  );
};

const DEPTH_MAX = 8;
const BYTES_SHOWN = 64;

/**
 * The value as it may be shown; `name` is the last word of its path. Empty secrets stay empty. An error
 * becomes its message, bytes become hexadecimal, what is nested deeper than 8 is left out.
 */
export const redact = (value: unknown, name = '', depth = 0): unknown => {
  if (depth > DEPTH_MAX) return '...';
  if (isSecret(name) && value !== '' && value !== null && value !== undefined) return MASK;
  if (typeof value === 'string') return masked(value);
  if (value instanceof Error) return masked(value.message);
  if (value instanceof Uint8Array)
    return Buffer.from(value.subarray(0, BYTES_SHOWN)).toString('hex');
  if (Array.isArray(value)) return value.map((one) => redact(one, '', depth + 1));
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(
    entriesShown(value, name).map(([key, one]) => [key, redact(one, key, depth + 1)]),
  );
};

const BEARER = /\b(bearer|basic)\s+[\w+/=.~-]{8,}/gi;
const NAMED =
  /((?:password|passphrase|secret|token|api[-_]?key|credential)["']?\s*[:=]\s*)(?:"[^"]*"?|'[^']*'?|[^\s,;&]+)/gi;

/** Masks the secrets in free text, such as the reason that somebody gives for a change. */
export const withoutSecrets = (text: string): string =>
  String(redact(text)).replace(BEARER, `$1 ${MASK}`).replace(NAMED, `$1${MASK}`);
