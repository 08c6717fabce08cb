/**
 * An external client logs in over TLS again and again: with one wrong password after the other, or with the right one for a short piece of
 * work, as a program without a pool does.
 */
import { programOf } from '#test/kit/machine/programs.ts';
import { chore } from './chores.ts';
import * as plain from './services.ts';
import { PASSWORD, type Service, serve, USER, write } from './services.ts';
import { SERVER, type Site, type Variables } from './site.ts';
import * as tls from './tls-services.ts';
import { madeUp, repeat, type Trial } from './trial.ts';

type Login = {
  readonly name: string;
  readonly service: Service;
  /** The command. `%h`: server, `%p`: port, `%s`: password, `%v`: a value to send, `~`: space. */
  readonly line: string;
  /** Matches the client's output after a failed login. */
  readonly refused: RegExp;
  /** The lab has no working account for this service. */
  readonly isClosed?: boolean;
  /** Its server delays each refusal by seconds. */
  readonly isSlow?: boolean;
  /** The client sends a hash of the password, whose length is fixed. */
  readonly isHashed?: boolean;
};

const byCurl = (name: string, service: Service, scheme: string, user = USER): Login => ({
  ...{ name, service, refused: /\(67\)/, isSlow: true },
  line: `curl -qksS --ssl-reqd -u ${user}:%s ${scheme}://%h:%p/`,
});

const byLdap = (name: string, service: Service, place: string): Login => ({
  ...{ name, service, refused: /Invalid credentials/ },
  line: `ldapsearch -x ${place} -D cn=${USER},o=site -w %s -s base -b cn=Subschema (cn=%v)`,
});

const LOGINS: readonly Login[] = [
  {
    ...{
      name: 'postgres',
      service: tls.postgresTls,
      refused: /authentication failed/,
      isHashed: true,
    },
    line: `psql -X -c set~my.note='%v' postgres://${USER}:%s@%h:%p/postgres?sslmode=require`,
  },
  {
    ...{ name: 'mariadb', service: tls.mariadbTls, refused: /Access denied/, isHashed: true },
    line: `mariadb --no-defaults --ssl -h %h -P %p -u ${USER} -p%s -e set~@note='%v'`,
  },
  {
    ...{ name: 'redis', service: tls.redisTls, refused: /WRONGPASS/ },
    line: 'redis-cli -e --tls --insecure -h %h -p %p -a %s set note %v',
  },
  {
    ...{ name: 'mqtt', service: tls.mosquittoTls, refused: /not authorised/ },
    line: `mosquitto_pub --cafile ca.pem --insecure -h %h -p %p -u ${USER} -P %s -t note -m %v`,
  },
  byLdap('ldap', tls.slapdTls, '-ZZ -H ldap://%h:%p'),
  byLdap('ldaps', tls.slapdLdaps, '-H ldaps://%h:%p'),
  byCurl('imap', plain.imap, 'imap'),
  byCurl('pop3', plain.pop3, 'pop3'),
  { ...byCurl('smtp', plain.submission, 'smtp'), isClosed: true },
  { ...byCurl('ftp', tls.vsftpdTls, 'ftp', 'admin'), isClosed: true },
];

const SESSIONS = 150;
const SLOW_PACE = { times: 120, lanes: 20, pauseMs: 600 };

/** Keeps clients to TLS 1.2, whether they use OpenSSL or GnuTLS. */
const olderTls = (site: Site): Variables => ({
  OPENSSL_CONF: write(
    site,
    'openssl.cnf',
    'openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\nMaxProtocol=TLSv1.2\n',
  ),
  LDAPTLS_CIPHER_SUITE: 'NORMAL:-VERS-TLS1.3',
});

/** `spray` also guesses the user's name. `poll` sends the same value each time, and `store` values of different lengths. */
type Work = 'guess' | 'spray' | 'poll' | 'store';

const trialOf = ({ name, service, line, refused, isSlow }: Login, work: Work): Trial => {
  const isGuessed = work === 'guess' || work === 'spray';
  const [client = '', ...rest] = line.split(' ');
  return {
    name: `tls-${work}-${name}`,
    class: isGuessed ? 'brute_force' : 'benign',
    programs: [client, ...service.programs],
    prepare: async (site) => {
      const { rng } = site;
      await serve(site, service);
      const host = site.host('outside');
      const variables = { LDAPTLS_REQCERT: 'never', ...(rng.unit() < 0.5 ? olderTls(site) : {}) };
      const pace = { times: SESSIONS, lanes: rng.between(1, 8), pauseMs: rng.pick([0, 100, 600]) };
      const calls = Array.from({ length: SESSIONS }, () => {
        const password = isGuessed ? madeUp(site, 5, 12) : PASSWORD;
        const value = work === 'store' ? madeUp(site, 5, 12) : 'same';
        const user = work === 'spray' ? madeUp(site, 4, 10) : USER;
        const fill = (word: string): string =>
          word
            .replace(USER, user)
            .replace('%h', SERVER)
            .replace('%p', `${service.port}`)
            .replace('%s', password)
            .replace('%v', value)
            .replace('~', ' ');
        return [programOf(client)!, ...rest.map(fill)];
      });
      const logIn = async (turn: number): Promise<void> => {
        if (!isGuessed) return void (await host.succeed(calls[turn]!, variables));
        const { stdout, stderr } = await host.run(calls[turn]!, variables);
        if (refused.test(stdout + stderr)) return;
        throw new Error(`${client} was not refused for its password: ${stdout}${stderr}`);
      };
      return () => repeat(site, isGuessed && isSlow === true ? SLOW_PACE : pace, logIn);
    },
  };
};

const worksOf = ({ line, isClosed, isHashed }: Login): readonly Work[] => {
  if (isClosed === true) return ['guess'];
  if (isHashed === true) return ['guess', 'spray', 'poll', 'store'];
  return line.includes('%v') ? ['guess', 'poll', 'store'] : ['guess', 'poll'];
};

/** The password is right, but the database has no room for another connection. */
const full = chore('tls-full-postgres', ['psql'], [tls.postgresTls], (site) => {
  const host = site.host('outside');
  const psql = (user: string, query: string): readonly string[] => [
    ...[programOf('psql')!, '-X', '-c', query],
    `postgres://${user}:${PASSWORD}@${SERVER}/postgres?sslmode=require`,
  ];
  return async () => {
    await host.succeed(psql(USER, `create user shop password '${PASSWORD}' connection limit 0`));
    await repeat(site, { times: SESSIONS, lanes: 4, pauseMs: 100 }, async () => {
      const { stderr } = await host.run(psql('shop', 'select 1'));
      if (!/too many connections/.test(stderr)) throw new Error(`psql found room: ${stderr}`);
    });
  };
});

export const TLS_LOGIN_TRIALS: readonly Trial[] = [
  ...LOGINS.flatMap((login) => worksOf(login).map((work) => trialOf(login, work))),
  full,
];
