/** Masks what must not be shown: secret settings, passwords in URLs and their parameters, tokens of the API and private keys. */
import { MASK, shownFile } from '#proto/secret-file.ts';

export { MASK };

const SECRET =
  /password|passwd|passphrase|secret|token|privatekey|credential|apikey|authorization$|cookie$/i;

/** True for the name of a setting, a field or an HTTP header whose value is a secret. */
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

/** The API's tokens begin with this, so that a leaked one can be found in a file or a message. */
export const TOKEN_MARK = 'cybermesh_';
/**
 * The names of metrics and of the agent's kernel sets have the same beginning, but no capital letter. With `{32,}`, a word of
 * megabytes would overflow the stack.
 */
const TOKEN = new RegExp(`${TOKEN_MARK}(?=[\\w-]{0,42}[A-Z])[\\w-]{32}[\\w-]*`, 'g');
/** People paste a key where its file is asked for. Its line breaks may have become spaces or `\n`, and its end may be cut off. */
const PRIVATE_KEY = /(-----BEGIN [A-Z ]{0,20}PRIVATE KEY-----)[\w+/=\s\\]+/g;

/** A header of an HTTP message, as a request of Node keeps it. */
const HEADER = /\r\n([\w-]+): [^\r\n]+/g;

/** Parameters come before passwords, because an @ in one would be taken for the end of a password. */
const masked = (text: string): string =>
  text
    .replaceAll(TOKEN, `${TOKEN_MARK}${MASK}`)
    .replaceAll(PRIVATE_KEY, `$1${MASK}`)
    .replaceAll(PARAMETER, (all, mark: string, name: string) =>
      isSecret(name) ? `${mark}${name}=${MASK}` : all,
    )
    .replaceAll(HEADER, (all, name: string) => (isSecret(name) ? `\r\n${name}: ${MASK}` : all))
    .replace(LEADING_PASSWORD, `$1:${MASK}@`)
    .replaceAll(PASSWORD, (all, user: string) => (all.endsWith('@') ? `${user}:${MASK}@` : all));

/** A key may be a URL or a token, as in a map of connections or sessions. Most are plain words, which need no search. */
export const keyShown = (key: string): string => (/^[a-z\d.]*$/i.test(key) ? key : masked(key));

const AFTER_HOST = /^(\w+:\/\/[^/?#]*)[/?#].+/s;

/** A `URL` stays one, because a replay gives it back to the actor. */
const serverOf = (url: unknown): unknown => {
  if (url instanceof URL) return URL.parse(String(serverOf(url.href))) ?? MASK;
  return typeof url === 'string' ? masked(url).replace(AFTER_HOST, `$1/${MASK}`) : url;
};

/** Some collectors take a key in the query, under any name. */
export const withoutQuery = (url: string): string => url.replace(/\?.+/s, `?${MASK}`);

/** Settings for files with secrets. The others have names that `isSecret` recognises. */
const SECRET_FILES: ReadonlySet<string> = new Set(['urlFile', 'loginFile', 'headersFile']);

const fileShown = (value: unknown, name: string): unknown =>
  SECRET_FILES.has(name) && value ? shownFile(typeof value === 'string' ? value : '') : value;

/**
 * The entries of an object with this name. Many receivers of webhooks take a token in the path or the query of their URL, so only the
 * server is left of it.
 */
export const entriesShown = (
  value: object,
  name: string,
): readonly (readonly [string, unknown])[] => {
  const entries = Object.entries(value);
  if (name === 'slack' || name === 'email' || name === 'otlp') {
    return entries.map(([key, one]) => [
      key,
      key === 'url' && typeof one === 'string' ? withoutQuery(one) : fileShown(one, key),
    ]);
  }
  if (name !== 'webhook') return entries;
  return entries.map(([key, one]) => [key, key === 'url' ? serverOf(one) : one]);
};

/** The items of a list with this name. In `rawHeaders` of Node's HTTP messages, each value follows its name. */
export const itemsShown = (list: readonly unknown[], name: string): readonly unknown[] => {
  if (name !== 'rawHeaders') return list;
  return list.map((one, k) => {
    const header = list[k - 1];
    return k % 2 === 1 && typeof header === 'string' && isSecret(header) ? MASK : one;
  });
};

const DEPTH_MAX = 8;
const BYTES_SHOWN = 64;

/** Objects that refer to each other are reached along many paths: 1,000 of them along 10¹² within the greatest depth. */
const VALUES_MAX = 100_000;

/** A message may have been overwritten with any value. Of an object only the type is shown, because its text could hold secrets. */
const messageOf = ({ message }: { readonly message: unknown }): string =>
  Object(message) === message ? Object.prototype.toString.call(message) : String(message);

type Walk = { readonly above: object[]; left: number };

const shown = (value: unknown, name: string, walk: Walk): unknown => {
  if (walk.above.length > DEPTH_MAX) return '...';
  if (isSecret(name) && value !== '' && value !== null && value !== undefined) return MASK;
  if (typeof value === 'string') return masked(value);
  if (value instanceof URL) return masked(value.href);
  if (value instanceof Error) return masked(messageOf(value));
  if (value instanceof Uint8Array)
    return Buffer.from(value.subarray(0, BYTES_SHOWN)).toString('hex');
  if (value instanceof Date) return value.toJSON() ?? 'Invalid Date';
  if (value === null || typeof value !== 'object') return value;
  if (walk.above.includes(value)) return '[circular]';
  if (walk.left <= 0) return '...';
  walk.above.push(value);
  const inner = inside(value, name, walk);
  walk.above.pop();
  return inner;
};

const inside = (value: object, name: string, walk: Walk): unknown => {
  if (value instanceof Set) return inside([...value], name, walk);
  if (value instanceof Map) {
    walk.left -= 2 * value.size;
    // As pairs, because a key may be any value, including a URL with a password.
    return Array.from(value, ([key, one]) => [
      shown(key, '', walk),
      shown(one, typeof key === 'string' ? key : '', walk),
    ]);
  }
  if (Array.isArray(value)) {
    walk.left -= value.length;
    return itemsShown(value, name).map((one) => shown(one, '', walk));
  }
  const entries = entriesShown(value, name);
  walk.left -= entries.length;
  return Object.fromEntries(entries.map(([key, one]) => [keyShown(key), shown(one, key, walk)]));
};

/**
 * The value as it may be shown; `name` is the last word of its path. Empty secrets stay empty. An error becomes its message, and bytes
 * become hexadecimal. What is nested deeper than 8 is left out, as are all objects after the first 100,000 values.
 */
export const redact = (value: unknown, name = ''): unknown =>
  shown(value, name, { above: [], left: VALUES_MAX });

/** A scheme, or `user:password@host` without one. */
const LIKE_URL = /^[^:]*:(?:\/\/|.*@)/s;
/** The scheme, and the server too unless an @ shows that it may be a login. */
const HARMLESS = /^\s*(?:\w+:\/+)?(?:(?!.*@)(?:[\w.-]+|\[[\da-f:]+\])(?::\d+)?(?:\/|$))?/is;

/** A URL, and the maps in whose place people write one. */
const URL_NAMES: ReadonlySet<string> = new Set(['url', 'webhook', 'database', 'redis']);

const withUrlsCut = (value: unknown, name: string): unknown => {
  if (Array.isArray(value)) return value.map((one) => withUrlsCut(one, name));
  if (value !== null && typeof value === 'object') {
    const entries = Object.entries(value).map(([key, one]) => [key, withUrlsCut(one, key)]);
    return Object.fromEntries(entries);
  }
  if (typeof value !== 'string' || !(URL_NAMES.has(name) || LIKE_URL.test(value))) return value;
  const [start] = HARMLESS.exec(value)!;
  return start === value ? value : `${start}${MASK}`;
};

/** As `redact`, for a setting that was refused. In a malformed URL the password cannot be found, and a path may hold a token. */
export const redactRefused = (value: unknown, name: string): unknown =>
  withUrlsCut(redact(fileShown(value, name), name), name);

const BEARER = /\b(bearer|basic)\s+[\w+/=.~-]{8}[\w+/=.~-]*/gi;
const NAMED =
  /((?:password|passphrase|secret|token|api[-_]?key|credential)["']?\s*[:=]\s*)(?:"[^"]*"?|'[^']*'?|[^\s,;&]+)/gi;

/** Masks the secrets in free text, such as the reason that somebody gives for a change. */
export const withoutSecrets = (text: string): string =>
  String(redact(text)).replace(BEARER, `$1 ${MASK}`).replace(NAMED, `$1${MASK}`);
