/**
 * Connection settings for PostgreSQL and CockroachDB, and the cause and remedy for each of their errors. No text from here contains
 * a password.
 */

import { inspect } from 'node:util';
import type pg from 'pg';
import { cannotBeRead } from '#proto/secret-file.ts';
import { textOf } from '#proto/text.ts';
import { neverEmpty, trustIn } from './authorities.ts';
import { CERTIFICATE_REMEDIES, isOfOwnKey, KEY_PAIR_RULE } from './certificate-faults.ts';
import { readNamed } from './named-read.ts';

export type ServerPlace = {
  /** postgres://user@host:port/database?sslmode=verify-full&sslrootcert=/path */
  readonly url: string;
  /** A file whose first line is the password. It overrides a password in the URL. Without either, PGPASSWORD is used. */
  readonly passwordFile?: string | undefined;
};

/** Returns the first line of the file. An error has the code of the failed read. */
export const passwordIn = (file: string): string => {
  try {
    return textOf(readNamed(file)).split('\n', 1)[0]!;
  } catch (fault) {
    const { code } = fault as NodeJS.ErrnoException;
    throw Object.assign(new Error(`the password file ${cannotBeRead(file, fault)}`), { code });
  }
};

const STAND_IN = 'no-host.invalid/';

/** `pg` accepts a user without a host, as in postgres://user@/database?host=/socket. `URL` needs a stand-in for the host there. */
export const withHost = (url: string): string =>
  url.replace(/^(\w+:\/\/[^/?#]*@)\//, `$1${STAND_IN}`);

/**
 * Returns the settings for one connection. The password file is read now, and the certificates named in the URL are read when
 * connecting, so changing these files needs no restart. Throws if the password file cannot be read.
 */
export const connectionTo = ({ url, passwordFile }: ServerPlace): pg.ClientConfig => {
  if (passwordFile === undefined) return { connectionString: url };
  const full = new URL(withHost(url));
  full.password = '';
  full.searchParams.set('password', passwordIn(passwordFile));
  return { connectionString: full.href.replace(STAND_IN, '/') };
};

/** Call this before connecting. `pg` replaces any TLS options that it is given with those of the URL, so they are amended afterwards. */
export const trustAuthorities = ({ ssl }: { readonly ssl: pg.ClientConfig['ssl'] }): void => {
  if (typeof ssl === 'object') Object.assign(ssl, trustIn(neverEmpty(ssl.ca)));
};

const HOSTS = /^(\w+:\/\/(?:[^/?#]*@)?)([^/?#]*)(.*)$/;

/** Splits libpq's multi-host form, `postgres://user@a:5432,b:5432/database`, into one URL for each host. */
export const serversOf = (url: string): readonly string[] => {
  const [, before = '', hosts = url, after = ''] = HOSTS.exec(url) ?? [];
  return hosts.split(',').map((host) => `${before}${host}${after}`);
};

/** A password with an unencoded /, ? or # can leave a valid URL, in which parts of the password stand for the host and the database. */
export const hasStrayAt = (url: string): boolean => {
  if (!URL.canParse(url)) return false;
  const { pathname, searchParams, hash } = new URL(url);
  return [pathname, ...searchParams.keys(), hash].some((part) => part.includes('@'));
};

/** Returns user@host:port/database, without the parts that the URL lacks. */
export const placeOf = (url: string): string => {
  if (!URL.canParse(url) || hasStrayAt(url)) return 'the database';
  const { username, hostname, port, pathname, searchParams } = new URL(url);
  const host = searchParams.get('host') ?? hostname;
  const user = username === '' ? '' : `${username}@`;
  const at = host === '' ? '' : `${host}:${port || (searchParams.get('port') ?? '5432')}`;
  return `${user}${at}${pathname}`;
};

/** Remedies by Node error code or SQLSTATE. */
export type Remedies = { readonly [code: string]: string };

export const ENCODE = 'percent-encode the special characters of a password';

export const USE_UTF8 = 'use a database that was made with `createdb -E UTF8 -T template0`';

const REMEDIES: Remedies = {
  ERR_INVALID_URL: `check host and port, and ${ENCODE}; only database.url may list several hosts`,
  ECONNREFUSED: 'nobody listens there: start the server, or correct host and port of the URL',
  ENOENT: 'a file is missing: the password file, a certificate, or the socket of the server',
  EISDIR: 'a folder is named in place of a file: the password file or a certificate',
  EACCES: 'a file may not be read by this user: the password file, a certificate, or the socket',
  ENOTFOUND: 'the name of the host is not known: correct the URL, or the DNS',
  EAI_AGAIN: 'the name of the host cannot be looked up now: look at the DNS',
  EHOSTUNREACH: 'there is no route to the host: check routes and firewalls',
  ENETUNREACH: 'there is no route to the host: check routes and firewalls',
  ETIMEDOUT: 'the server does not answer: look at host, port and firewalls',
  ECONNRESET: 'the connection was cut: the server went away',
  EPIPE: 'the connection was cut: the server went away',
  '22P05': `its encoding lacks a character: ${USE_UTF8}`,
  '28P01': 'the password is refused: correct it in passwordFile or PGPASSWORD',
  '28000': 'the server does not admit this user: check its pg_hba.conf and the user name',
  '3D000': 'the database does not exist: make it with createdb, or correct the URL',
  '3F000': 'this user has no schema for its tables: create one, or grant USAGE and CREATE on it',
  '42P01': 'the table does not exist: correct its name, or create it',
  '42703': 'a column does not exist: correct its name',
  '42501': 'the user lacks a right: grant CREATE on the schema and all rights on its tables',
  '25006': 'the database is read-only: give the URL of the primary, or let it be written to',
  '53100': 'the disk of the server is full: make room',
  '53300': 'the server has no connection left: raise max_connections, or use fewer',
  '55P03':
    'another session uses the table, such as a long query or a backup: wait for it, or end it',
  '57P01': 'the server was stopped: start it',
  '57P03': 'the server is starting or stopping: it will be tried again',
  '57014': 'a statement took too long: look at the load of the server',
  DEPTH_ZERO_SELF_SIGNED_CERT: 'its certificate is not trusted: name its authority in sslrootcert',
  SELF_SIGNED_CERT_IN_CHAIN: 'its certificate is not trusted: name its authority in sslrootcert',
  UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    'its certificate is not trusted: name its authority in sslrootcert',
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    'its certificate is not trusted: name its authority in sslrootcert',
  ...CERTIFICATE_REMEDIES,
};

const REBUILD =
  'its files are damaged: stop the node, and rebuild it from the chain with the command `rebuild-sql <topology>`';

/** The codes of a missing file, of damaged data and of a damaged index. A server's files are its administrator's to repair. */
const EMBEDDED_REMEDIES: Remedies = { '58P01': REBUILD, XX001: REBUILD, XX002: REBUILD };

const WORDS: readonly (readonly [RegExp, string])[] = [
  [/hot standby/i, 'it is a standby: give the URL of the primary, or promote it'],
  [
    /unsupported startup parameter(: | in )options/i,
    'PgBouncer does not pass these on: remove `options` from the URL or PGOPTIONS, and set them for this user with ALTER ROLE',
  ],
  [
    /unsupported startup parameter/i,
    'PgBouncer needs `ignore_startup_parameters = statement_timeout, idle_in_transaction_session_timeout`; then set both timeouts for this user with ALTER ROLE',
  ],
  [
    /no unique or exclusion constraint/i,
    'a table lacks its primary key: finish or repeat the restore of the database',
  ],
  [/timeout/i, 'the server does not answer in time: look at host, port, firewalls and its load'],
  [/does not support SSL/i, 'it offers no TLS: turn ssl on there, or give sslmode=disable'],
  [/terminated|closed/i, 'the connection was cut: the server went away'],
  [/password must be a string/i, 'it asks for a password: give passwordFile or PGPASSWORD'],
];

/** Some errors are recognised by their message, because their code is ambiguous. */
const remedyOf = (code: string, said: string, own: Remedies): string | undefined => {
  if (isOfOwnKey(code)) return `sslcert and sslkey ${KEY_PAIR_RULE}`;
  if (/valid client certificate/i.test(said)) {
    return 'it requires a client certificate: give sslcert and sslkey (PEM files) in the URL';
  }
  // PostgreSQL reports this with the code for insufficient privilege.
  if (/read-only file system/i.test(said)) {
    return "its disk is read-only: look in the kernel's log there for why, then repair or remount it";
  }
  if (/must be owner of/i.test(said)) {
    return 'only the owner of the tables can upgrade them: start a node of this release as that user first';
  }
  return own[code] ?? REMEDIES[code] ?? WORDS.find(([pattern]) => pattern.test(said))?.[1];
};

/** Returns the Node error code or the SQLSTATE of an error, or '' if it has none. */
export const faultCode = (fault: unknown): string => {
  const code = fault instanceof Error && 'code' in fault ? fault.code : undefined;
  return typeof code === 'string' ? code : '';
};

/** Describes an error in one sentence: the server, the error message and the remedy. Remedies in `own` take precedence. */
export const explainFault = (fault: unknown, url: string, own: Remedies = {}): string => {
  const code = faultCode(fault);
  // The message would quote a part of the password as the name of the host.
  if ((code === 'ENOTFOUND' || code === 'EAI_AGAIN') && hasStrayAt(url)) {
    return `${placeOf(url)}: its host is not found (${code}); ${ENCODE}`;
  }
  // The WebAssembly build of PostgreSQL may throw values that are not Errors.
  const text = fault instanceof Error ? fault.message : inspect(fault, { breakLength: Infinity });
  const said = text === '' ? code : text;
  const isEmbedded = url === 'embedded';
  const remedy = remedyOf(code, said, isEmbedded ? { ...EMBEDDED_REMEDIES, ...own } : own);
  const where = isEmbedded ? 'the embedded database' : placeOf(url);
  // The error of several servers already has the remedy for each.
  if (remedy === undefined || said.includes(remedy)) return `${where}: ${said}`;
  return `${where}: ${said}; ${remedy}`;
};
