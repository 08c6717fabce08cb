/** Benign traffic of server administration and operation that closely resembles attacks. */
import { until } from '#test/kit/actors/system.ts';
import { programOf } from '#test/kit/machine/programs.ts';
import { chore } from './chores.ts';
import {
  DOMAIN,
  dnsmasq,
  http,
  imapWithCram,
  mariadb,
  openssh,
  PASSWORD,
  postgres,
  type Service,
  samba,
  USER,
  vsftpd,
  write,
} from './services.ts';
import { SERVER } from './site.ts';
import { repeat, type Trial } from './trial.ts';

/** A build server fetches the SSH host keys of its deployment target. */
const keys = chore('host-keys', ['ssh-keyscan'], [openssh], (site) => {
  const host = site.host('outside');
  return () =>
    repeat(site, { times: 4, lanes: 1, pauseMs: 2_000 }, () =>
      host.succeed(['ssh-keyscan', SERVER]),
    );
});

/** A health check without a password: the refused login shows that the server is up. */
const health = chore('database-health', ['mysqladmin'], [mariadb], (site) => {
  const host = site.host('inside');
  const words = ['mysqladmin', '--no-defaults', '-h', SERVER, 'ping'];
  return () => repeat(site, { times: 20, lanes: 1, pauseMs: 2_000 }, () => host.succeed(words));
});

/** A script lists a file server's shares. The client is refused under its user's name, and then logs in anonymously. */
const shares = chore('share-lists', ['smbclient'], [samba], (site) => {
  const host = site.host('inside');
  const words = ['smbclient', '-s', '/dev/null', '-N', '-L', SERVER];
  return () => repeat(site, { times: 30, lanes: 1, pauseMs: 200 }, () => host.succeed(words));
});

/** A mail client with the right password is refused in every session, before it falls back to a plain login. */
const fallback = chore('mail-fallback', ['fetchmail'], [imapWithCram], (site) => {
  const host = site.host(site.rng.pick(['inside', 'outside']));
  const account = `poll ${SERVER} proto imap user ${USER} pass ${PASSWORD} sslproto ""\n`;
  const words = ['fetchmail', '-c', '-f', write(site, 'fetchmailrc', account, 0o600)];
  return () =>
    repeat(site, { times: 24, lanes: 4, pauseMs: 500 }, async (turn) => {
      const { stdout, stderr } = await host.run([...words, '--pidfile', `pid-${turn}`]);
      if (!/No mail for/.test(stdout + stderr)) throw new Error(`fetchmail: ${stdout}${stderr}`);
    });
});

/** Somebody tries whether large packets get through. */
const largePings = chore('large-pings', [], [], (site) => {
  const host = site.host(site.rng.pick(['inside', 'outside']));
  return () =>
    host.succeed(['ping', '-q', '-c', '12', '-s', `${site.rng.between(50_000, 65_000)}`, SERVER]);
});

const FILM_BYTES = 1 << 20;
const VIEWERS = 40;

/** A proxy downloads videos only as fast as its users watch them. */
const films = chore('slow-readers', ['wget'], [http], (site) => {
  write(site, 'www/film', Buffer.alloc(FILM_BYTES));
  const host = site.host('inside');
  const words = ['wget', '-q', '-O', '/dev/null', '--limit-rate=100k', `http://${SERVER}/film`];
  return () =>
    repeat(site, { times: VIEWERS, lanes: VIEWERS, pauseMs: 0 }, () => host.succeed(words));
});

const SEARCHED = ['default.svc.cluster.local', 'svc.cluster.local', 'cluster.local'];

/** Kubernetes pods first try each name under three search domains, for both A and AAAA. */
const searchList = chore('search-list', ['dnsperf'], [dnsmasq], (site) => {
  const host = site.host('inside');
  const names = Array.from({ length: site.rng.between(3, 20) }, (_, k) => `api${k}.www.${DOMAIN}`);
  const lines = names.flatMap((name) => [
    ...SEARCHED.flatMap((domain) => [`${name}.${domain} A\n`, `${name}.${domain} AAAA\n`]),
    `${name} A\n`,
  ]);
  const file = write(site, 'questions', lines.join(''));
  return () =>
    host.succeed(['dnsperf', '-s', SERVER, '-d', file, '-Q', '450', '-c', '20', '-l', '5']);
});

const POOL = 40;

/** The server ends all connections of a pool, as it does when it stops. */
const pool = chore('ended-pool', ['psql'], [postgres], (site) => {
  const host = site.host('inside');
  const psql = [programOf('psql')!, '-h', SERVER, '-U', USER, '-d', 'postgres', '-tc'];
  const password = { PGPASSWORD: PASSWORD };
  const ofIdle = (what: string): Promise<string> =>
    host.succeed([...psql, `select ${what} from pg_stat_activity where state = 'idle'`], password);
  const untilIdle = (count: number) =>
    until(async () => Number(await ofIdle('count(*)')) === count, undefined, 500);
  return async () => {
    for (let k = 0; k < POOL; k += 1) host.start([...psql, '\\! sleep infinity'], password);
    await untilIdle(POOL);
    await ofIdle('pg_terminate_backend(pid)');
    await untilIdle(0);
  };
});

/** Each FTP session first requests TLS, which this server does not support. */
const files = chore('ftp-without-tls', ['curl'], [vsftpd], (site) => {
  const host = site.host('outside');
  const words = ['curl', '-qsS', '--ssl', `ftp://${SERVER}/prices.csv`];
  return () => repeat(site, { times: 20, lanes: 1, pauseMs: 1_000 }, () => host.succeed(words));
});

/** A firewall allows FTP's control connection, but rejects its data connections. */
const blockedFiles = chore('ftp-behind-firewall', ['curl', 'nft'], [vsftpd], (site) => {
  const host = site.host('outside');
  const firewall = [
    'add table ip wall',
    'add chain ip wall coming { type filter hook input priority 0; }',
    `add rule ip wall coming ip saddr ${host.address} tcp dport != 21 reject with tcp reset`,
  ];
  const words = ['curl', '-qs', `ftp://${SERVER}/prices.csv`];
  return async () => {
    await site.servers.succeed(['nft', firewall.join(';')]);
    await repeat(site, { times: 30, lanes: 2, pauseMs: 400 }, () => host.run(words));
  };
});

const CONTAINERS = 100;
const CONTAINER_PORT = 30_000;
/** The exit code of `timeout`. */
const TIMED_OUT = 124;

/** The first port is opened last, so all are open once it is. */
const containers: Service = {
  port: CONTAINER_PORT,
  programs: [],
  prepare: async (_site, port) => {
    const listen = `require('node:net').createServer().listen(${port} + k, '${SERVER}')`;
    return [process.execPath, '-e', `for (let k = ${CONTAINERS - 1}; k >= 0; k -= 1) ${listen}`];
  },
};

/** HAProxy checks the containers of one host each second, and resets each connection instead of completing it. */
const checks = chore('half-open-checks', ['haproxy'], [containers], (site) => {
  const host = site.host('inside');
  const servers = Array.from(
    { length: CONTAINERS },
    (_, k) => `server s${k} ${SERVER}:${CONTAINER_PORT + k} check inter 1s`,
  );
  const timeouts = ['connect', 'client', 'server'].map((what) => `timeout ${what} 2s`);
  const lines = ['listen front', 'bind 127.0.0.1:80', ...timeouts, ...servers, ''];
  const file = write(site, 'haproxy.cfg', lines.join('\n'));
  return async () => {
    const { code, stderr } = await host.run(['timeout', '20', programOf('haproxy')!, '-f', file]);
    if (code !== TIMED_OUT) throw new Error(`haproxy ended early: ${stderr}`);
  };
});

export const UPKEEP_TRIALS: readonly Trial[] = [
  keys,
  health,
  shares,
  fallback,
  largePings,
  films,
  searchList,
  pool,
  files,
  blockedFiles,
  checks,
].map((trial) => ({ ...trial, name: `upkeep-${trial.name}` }));
