/**
 * A Redis connection that reconnects by itself. Its users check whether it is available, and work without it otherwise. No text from
 * here contains a password.
 */
import { isIP } from 'node:net';
import { createSecureContext, type SecureContext } from 'node:tls';
import type { createClient } from '@redis/client';
import { trustIn } from './authorities.ts';
import { CERTIFICATE_REMEDIES } from './certificate-faults.ts';
import { keyPairFault } from './key-pair.ts';
import { readNamed } from './named-read.ts';
import { ENCODE, hasStrayAt, passwordIn } from './postgres.ts';

export type RedisPlace = {
  /** redis://host:port/database, or rediss:// for TLS; ?sslrootcert=/path&sslcert=/path&sslkey=/path */
  readonly url: string;
  /** A file whose first line is the password. It overrides a password in the URL. */
  readonly passwordFile?: string | undefined;
};

type Client = ReturnType<typeof createClient>;

export type RedisLink = {
  /** Rejects if Redis is unavailable or does not answer in time. The work may have been done nevertheless. */
  run<T>(work: (client: Client) => Promise<T>): Promise<T>;
  isUp(): boolean;
  close(): void;
};

export type RedisListener = {
  /** Called after the first connection and after each reconnection. */
  readonly onUp: () => void;
  /** Called once for each reason of an outage, with the server, the error and the remedy. */
  readonly onDown: (reason: string) => void;
};

const RETRY_FIRST_MS = 100;
const RETRY_LAST_MS = 5_000;
const CONNECT_MS = 5_000;
/** Hosted servers and proxies close a connection that has been idle for a minute or a few, which would be reported as an outage. */
const PING_MS = 30_000;

/** A connection to a replica is replaced at most this often. */
const RENEW_MS = 5_000;

const CUT = [/closed|ECONNRESET|EPIPE|offline/i, 'the connection was cut: it went away'] as const;

/** The client reports bytes that it cannot decode, but keeps the connection and goes on waiting for its answers. */
const UNDECODABLE = /Unknown RESP type/;

const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    UNDECODABLE,
    'another kind of server answers there: correct the port of the URL, or use rediss if it expects TLS',
  ],
  [/ECONNREFUSED/, 'nobody listens there: start Redis, or correct host and port of the URL'],
  [/ENOTFOUND|EAI_AGAIN/, 'the name of the host is not known: correct the URL, or the DNS'],
  [
    /ENOENT|EACCES/,
    'a file cannot be read, of the password or a certificate: correct its name or its rights',
  ],
  [/WRONGPASS|invalid password/, 'the password is refused: correct it in passwordFile'],
  [/NOAUTH/, 'it asks for a password: give passwordFile'],
  [/NOPERM/, 'the user lacks a right: allow its commands and keys in the ACL of Redis'],
  [/READONLY/, 'it is a replica: give the URL of the primary'],
  [
    /CROSSSLOT|MOVED/,
    'it is a Redis Cluster, which is not supported: use one without cluster mode',
  ],
  [
    /WRONGTYPE/,
    'another program has written one of the keys: delete that key, or use another database',
  ],
  [/OOM/, 'its memory is full: raise maxmemory'],
  [/MISCONF/, 'it cannot write to its disk: make room there'],
  [/LOADING/, 'it is still loading: it will be tried again'],
  [
    /alert/i,
    'it requires a client certificate: give the right sslcert and sslkey (PEM files) in the URL',
  ],
  [
    /certificate|CERT/,
    'its certificate is not trusted: name its authority in sslrootcert of the URL, or in NODE_EXTRA_CA_CERTS',
  ],
  [/timeout|in time/i, 'it does not answer in time: look at host, port, firewalls and its load'],
  CUT,
];

/** A server that rejects our certificate may close the connection before we have read its TLS alert. */
const CUT_OVER_TLS =
  'the connection was cut: it went away, or requires a client certificate: give the right sslcert and sslkey in the URL';

/** host:port/database. */
const placeOf = (url: string): string => {
  if (!URL.canParse(url)) return 'Redis';
  const { hostname, port, pathname } = new URL(url);
  return `Redis at ${hostname}:${port || '6379'}${pathname === '/' ? '' : pathname}`;
};

/** The error of a transaction only counts the commands that have failed, so the first of those is taken. */
const causeOf = (fault: unknown): unknown =>
  fault instanceof Error && 'replies' in fault && Array.isArray(fault.replies)
    ? (fault.replies.find((reply) => reply instanceof Error) ?? fault)
    : fault;

/** Describes an error in one sentence: the server, the error message and the remedy. */
export const explainRedis = (thrown: unknown, url: string): string => {
  const fault = causeOf(thrown);
  const code = fault instanceof Error && 'code' in fault ? String(fault.code) : '';
  const text = fault instanceof Error ? fault.message : String(fault);
  const said = text.includes(code) ? text : `${code} ${text}`.trim();
  const found = REMEDIES.find(([pattern]) => pattern.test(said));
  const isCutOverTls = found === CUT && url.startsWith('rediss:');
  const remedy = CERTIFICATE_REMEDIES[code] ?? (isCutOverTls ? CUT_OVER_TLS : found?.[1]);
  return remedy === undefined ? `${placeOf(url)}: ${said}` : `${placeOf(url)}: ${said}; ${remedy}`;
};

/** URL parameters, named as in PostgreSQL, for the PEM files of the CA, the client certificate and its key. */
const TLS_FILES = { ca: 'sslrootcert', cert: 'sslcert', key: 'sslkey' } as const;

const contextOf = (named: URLSearchParams): SecureContext => {
  const given = Object.fromEntries(
    Object.entries(TLS_FILES).flatMap(([option, name]) => {
      const file = named.get(name);
      return file === null ? [] : [[option, readNamed(file)] as const];
    }),
  );
  const fault = given.cert && given.key && keyPairFault(given.cert, given.key);
  if (fault !== undefined) throw new Error(`sslcert and sslkey in the URL of Redis: ${fault}`);
  return createSecureContext({ ...given, ...trustIn(given.ca) });
};

const INVALID = `the URL of Redis is not valid: check host and port, and ${ENCODE}`;

/** The errors of Node and of the client say neither which URL is wrong nor how to mend it. */
const parsedUrl = (url: string): URL => {
  let place: URL;
  try {
    place = new URL(url);
    decodeURIComponent(`${place.username}:${place.password}`);
  } catch {
    throw new Error(INVALID);
  }
  if (hasStrayAt(url)) throw new Error(INVALID);
  if (!Number.isNaN(Number(place.pathname.slice(1)))) return place;
  throw new Error(
    'the URL of Redis is not valid: only the number of a database may follow the port',
  );
};

/**
 * The client has five hundred modules, so it is imported only when Redis is used. The password and certificates are read again for
 * each connection, so changing their files needs no restart.
 */
const clientFor = async ({ url, passwordFile }: RedisPlace): Promise<Client> => {
  const place = parsedUrl(url);
  const files = new URLSearchParams(place.search);
  place.search = '';
  const user = place.username === '' ? {} : { username: decodeURIComponent(place.username) };
  const credentials = async () => ({ ...user, password: passwordIn(passwordFile!) });
  if (passwordFile !== undefined) {
    await credentials();
    // Credentials in the URL would override the password file.
    place.username = '';
    place.password = '';
  }
  const secureContext = place.protocol === 'rediss:' ? contextOf(files) : undefined;
  const isIpv6 = place.hostname.startsWith('[');
  // Node sends no server name by itself. Proxies and hosted services choose the certificate and the Redis by it.
  const isAddress = isIpv6 || isIP(place.hostname) !== 0;
  const named = isAddress ? {} : { servername: place.hostname };
  const redis = await import('@redis/client');
  return redis.createClient({
    url: place.href,
    ...(passwordFile === undefined
      ? {}
      : { credentialsProvider: { type: 'async-credentials-provider', credentials } as const }),
    // To subscribe to these notices of Redis Enterprise, the client looks the host up with its brackets, which fails every connection.
    ...(isIpv6 ? ({ maintNotifications: 'disabled' } as const) : {}),
    name: 'cybermesh',
    disableOfflineQueue: true,
    socket: {
      connectTimeout: CONNECT_MS,
      ...(secureContext === undefined ? {} : { tls: true, secureContext, ...named }),
      reconnectStrategy: (tries) => {
        // The client has copied the socket options but still refers to this object, so it is updated in place.
        if (secureContext !== undefined) secureContext.context = contextOf(files).context;
        return Math.min(RETRY_FIRST_MS * 2 ** tries, RETRY_LAST_MS);
      },
    },
  });
};

const lateFault = (ms: number): Error => new Error(`no answer in time (${ms} ms)`);

const within = async <T>(
  work: Promise<T>,
  deadlineMs: number,
  onLate: (fault: Error) => void,
): Promise<T> => {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => {
      const fault = lateFault(deadlineMs);
      reject(fault);
      onLate(fault);
    }, deadlineMs);
  });
  try {
    return await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
};

/**
 * A failover may turn the primary into a replica without closing its connections, and only a new one reaches the new primary. That
 * is no outage, because the caller reports the refused write.
 */
const replicaLeaver = (client: Client, connect: () => void) => {
  let leftAtMs = -Infinity;
  return (fault: unknown): never => {
    if (/READONLY/.test(String(causeOf(fault))) && performance.now() - leftAtMs >= RENEW_MS) {
      leftAtMs = performance.now();
      // The caller sees the refusal first, while the link is still up.
      setImmediate(() => {
        if (!client.isReady) return;
        client.destroy();
        connect();
      });
    }
    throw fault;
  };
};

/** Returns a check for each new connection, which calls `warn` if Redis evicts keys by another policy than at the last check. */
export const evictionCheck = (warn: (policy: string) => void) => {
  let known = 'noeviction';
  return async (link: RedisLink): Promise<void> => {
    // The user need not have the right to ask, and the writes report any other failure.
    const memory = String(await link.run((redis) => redis.info('memory')).catch(() => ''));
    const policy = /^maxmemory_policy:(\S+)/m.exec(memory)?.[1];
    if (policy === undefined || policy === known || /^maxmemory:0\s/m.test(memory)) return;
    known = policy;
    if (policy !== 'noeviction') warn(policy);
  };
};

/** Connects in the background, and reconnects until it is closed. Rejects if the URL is invalid, or a password or certificate file is unreadable. */
export const openRedis = async (
  place: RedisPlace,
  deadlineMs: number,
  listener: RedisListener,
): Promise<RedisLink> => {
  const client = await clientFor(place);
  // An outage begins with a cut connection. What keeps it going, such as a refused password, shows only at the next attempt.
  const said = new Set<string>();
  let isClosed = false;
  const down = (fault: unknown): void => {
    const reason = explainRedis(fault, place.url);
    if (said.has(reason) || isClosed) return;
    said.add(reason);
    listener.onDown(reason);
  };
  let greeting: NodeJS.Timeout | undefined;
  client.on('error', (fault) => {
    clearTimeout(greeting);
    if (UNDECODABLE.test(String(fault)) && client.isOpen) replace(fault);
    else down(fault);
  });
  client.on('ready', () => {
    said.clear();
    clearTimeout(greeting);
    listener.onUp();
  });
  let pausing: NodeJS.Timeout | undefined;
  const connect = (): void => {
    pausing = undefined;
    // An attempt that `replace` has ended rejects too, but its real cause has been reported.
    client.connect().catch((fault) => pausing ?? down(fault));
  };
  const leaveReplica = replicaLeaver(client, connect);
  /**
   * After a failover or behind a firewall that has forgotten it, a connection stays silent, and the kernel needs a quarter of an hour
   * to give it up. Until then all work would wait for its deadline and pile up in the client.
   */
  const replace = (fault: Error): void => {
    client.destroy();
    down(fault);
    pausing = setTimeout(connect, deadlineMs);
  };
  // The client's own time limit ends when the connection is accepted, which a proxy or a frozen server does without ever answering.
  client.on('connect', () => {
    // A socket that was still connecting when the link was closed has not been destroyed with the client.
    if (isClosed) return client.destroy();
    greeting = setTimeout(() => replace(lateFault(CONNECT_MS)), CONNECT_MS);
  });
  connect();
  // The client's own pings would report a user who may not ping as an outage, although a refusal keeps the connection busy too.
  const pinging = setInterval(() => client.ping().catch(() => undefined), PING_MS).unref();
  return {
    isUp: () => client.isReady,
    run: async (work) => {
      if (!client.isReady) throw new Error('Redis is away');
      return await within(work(client).catch(leaveReplica), deadlineMs, (fault) => {
        if (client.isReady) replace(fault);
      });
    },
    close: () => {
      isClosed = true;
      clearInterval(pinging);
      clearTimeout(pausing);
      clearTimeout(greeting);
      if (client.isOpen) client.destroy();
    },
  };
};
