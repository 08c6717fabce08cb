/** Repeated logins by each service's standard client, with wrong passwords or the right one. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { programOf } from '#test/kit/machine/programs.ts';
import * as services from './services.ts';
import { PASSWORD, type Service, serve, USER, write } from './services.ts';
import { type Host, SERVER, type Site, type Variables } from './site.ts';
import { madeUp, repeat, type Trial } from './trial.ts';

type Call = { readonly words: readonly string[]; readonly variables?: Variables };

type Login = {
  readonly name: string;
  readonly service: Service;
  readonly client: string;
  readonly call: (password: string, port: number, site: Site) => Call;
  /** Matches the client's output after a failed login. */
  readonly refused: RegExp;
  /** The lab has no working account for this service. */
  readonly isClosed?: boolean;
  /** The session is encrypted, so only the port identifies it as a login service. */
  readonly isSecret?: boolean;
};

/** Host keys are not checked. Logins that should succeed use the site's key, not a password. */
const SSH = ['-F', 'none', '-oStrictHostKeyChecking=no', '-oUserKnownHostsFile=/dev/null'];
export const BY_KEY = [...SSH, '-oBatchMode=yes', '-i', 'client'];

const ssh: Login['call'] = (password, port, site) => {
  const place = ['-p', `${port}`, SERVER, 'true'];
  if (password === PASSWORD) return { words: ['ssh', ...BY_KEY, '-l', 'root', ...place] };
  const prompts = `-oNumberOfPasswordPrompts=${1 + (password.length % 3)}`;
  const asked = join(site.folder, 'askpass');
  // The kernel refuses to write a program that another client is just starting.
  if (!existsSync(asked)) write(site, 'askpass', '#!/bin/sh\necho "$ANSWER"\n', 0o755);
  return {
    words: ['ssh', ...SSH, '-oPreferredAuthentications=password', prompts, '-l', 'admin', ...place],
    variables: { SSH_ASKPASS: asked, SSH_ASKPASS_REQUIRE: 'force', ANSWER: password },
  };
};

const byCurl = (name: string, service: Service, scheme: string, path = '/'): Login => ({
  ...{ name, service, client: 'curl', refused: /\((?:67|22)\)/ },
  call: (password, port) => {
    const user = scheme === 'ftp' ? (password === PASSWORD ? 'anonymous' : 'admin') : USER;
    return {
      words: [
        'curl',
        '-qfksS',
        '-u',
        `${user}:${password}`,
        `${scheme}://${SERVER}:${port}${path}`,
      ],
    };
  },
});

/** `line` is the command, with `%h` for the server, `%p` the port and `%s` the password. */
const byClient = (name: string, service: Service, line: string, refused: RegExp): Login => {
  const [client = '', ...rest] = line.split(' ');
  const call: Login['call'] = (password, port) => {
    const fill = (word: string): string =>
      word.replace('%h', SERVER).replace('%p', `${port}`).replace('%s', password);
    return { words: [programOf(client)!, ...rest.map(fill)] };
  };
  return { name, service, client, call, refused };
};

const DENIED = /Permission denied/;
/** OpenSSH 9.8 and newer also closes the connections of a client that has failed too often. */
const TURNED_AWAY = /Permission denied|Connection (?:closed|reset) by|kex_exchange_identification/;

const LOGINS: readonly Login[] = [
  { name: 'openssh', service: services.openssh, client: 'ssh', call: ssh, refused: TURNED_AWAY },
  {
    name: 'dropbear',
    service: services.dropbear,
    client: 'ssh',
    call: ssh,
    refused: DENIED,
    isClosed: true,
  },
  byCurl('http', services.http, 'http', '/private/'),
  byCurl('ftp', services.vsftpd, 'ftp'),
  byCurl('imap', services.imap, 'imap'),
  { ...byCurl('imaps', services.imaps, 'imaps'), isSecret: true },
  byCurl('pop3', services.pop3, 'pop3'),
  { ...byCurl('smtp', services.submission, 'smtp'), isClosed: true },
  byClient(
    'postgres',
    services.postgres,
    `psql -X -l postgres://${USER}:%s@%h:%p/postgres`,
    /authentication failed/,
  ),
  byClient(
    'mariadb',
    services.mariadb,
    `mariadb --no-defaults -h %h -P %p -u ${USER} -p%s -e status`,
    /Access denied/,
  ),
  byClient('redis', services.redis, 'redis-cli -e -h %h -p %p -a %s dbsize', /WRONGPASS/),
  byClient(
    'mqtt',
    services.mosquitto,
    `mosquitto_pub -h %h -p %p -u ${USER} -P %s -t door -m open`,
    /not authorised/,
  ),
  byClient(
    'ldap',
    services.slapd,
    `ldapwhoami -x -H ldap://%h:%p -D cn=${USER},o=site -w %s`,
    /Invalid credentials/,
  ),
  byClient(
    'smb',
    services.samba,
    `smbclient -s /dev/null -p %p -U ${USER} --password=%s //%h/files -c ls`,
    /LOGON_FAILURE/,
  ),
];

const attempt = async (
  login: Login,
  site: Site,
  host: Host,
  port: number,
  password: string,
): Promise<void> => {
  const { words, variables } = login.call(password, port, site);
  if (password === PASSWORD) return void (await host.succeed(words, variables));
  const { stdout, stderr } = await host.run(words, variables);
  if (!login.refused.test(stdout + stderr)) {
    throw new Error(`${login.client} was not refused for its password: ${stdout}${stderr}`);
  }
};

const trialOf = (login: Login, isGuessed: boolean): Trial => ({
  name: `${isGuessed ? 'guess' : 'login'}-${login.name}`,
  class: isGuessed ? 'brute_force' : 'benign',
  programs: [login.client, ...login.service.programs],
  prepare: async (site) => {
    const { rng } = site;
    const isUsual = login.isSecret === true || rng.unit() < 0.5;
    const port = isUsual ? login.service.port : rng.between(1_024, 32_000);
    await serve(site, login.service, port);
    const host = site.host(rng.pick(['inside', 'outside']));
    const pace = {
      times: login.isSecret === true ? rng.between(45, 60) : rng.between(20, 30),
      lanes: rng.between(2, 4),
      pauseMs: rng.between(0, 600),
    };
    // A legitimate user mistypes the password once.
    const passwords = Array.from({ length: pace.times }, (_, turn) =>
      isGuessed || turn === 0 ? madeUp(site, 5, 12) : PASSWORD,
    );
    return () => repeat(site, pace, (turn) => attempt(login, site, host, port, passwords[turn]!));
  },
});

/** An internal client logs in normally, then keeps sending a password that is no longer valid. */
const outdatedAt = (login: Login): Trial => ({
  name: `rotated-${login.name}`,
  class: 'benign',
  programs: [login.client, ...login.service.programs],
  prepare: async (site) => {
    const { port } = login.service;
    await serve(site, login.service, port);
    const host = site.host('inside');
    const logIn = (times: number, password: string): Promise<void> =>
      repeat(site, { times, lanes: 3, pauseMs: 1_000 }, () =>
        attempt(login, site, host, port, password),
      );
    const outdated = madeUp(site, 5, 12);
    return async () => {
      await logIn(12, PASSWORD);
      await logIn(60, outdated);
    };
  },
});

export const LOGIN_TRIALS: readonly Trial[] = LOGINS.flatMap((login) => [
  trialOf(login, true),
  ...(login.isClosed === true ? [] : [trialOf(login, false), outdatedAt(login)]),
]);
