/** Debian's servers, set up to run in the foreground with only the site's files and one user. */
import { hash } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { until } from '#test/kit/actors/system.ts';
import { programOf } from '#test/kit/machine/programs.ts';
import type { Running } from '#test/kit/node/processes.ts';
import { makeCertificates } from '#test/kit/servers/certificates.ts';
import { type Host, SERVER, type Site } from './site.ts';

/** Every system knows this user, so none has to be made. */
export const USER = 'nobody';
export const PASSWORD = 'right-horse';
export const DOMAIN = 'site.example';
const NOBODY = 65_534;
const AS_NOBODY = ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'];

export type Service = {
  readonly port: number;
  readonly programs: readonly string[];
  /** Writes the service's files, and returns the command that starts it. */
  readonly prepare: (site: Site, port: number) => Promise<readonly string[]>;
};

export const write = (
  site: Site,
  name: string,
  content: string | Uint8Array,
  mode = 0o644,
): string => {
  const file = path.join(site.folder, name);
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o755 });
  writeFileSync(file, content, { mode });
  return file;
};

const settings = (site: Site, name: string, ...lines: readonly string[]): string =>
  write(site, name, `${lines.join('\n')}\n`);

/** A folder that belongs to USER. */
const own = async (site: Site, name: string): Promise<string> => {
  const folder = path.join(site.folder, name);
  await site.servers.succeed(['install', '-d', '-m', '700', '-o', `${NOBODY}`, folder]);
  return folder;
};

/** Servers that insist on a folder below /run get an empty /run, which only they see. */
const withRun = (folder: string, ...words: readonly string[]): readonly string[] => [
  ...['sh', '-ec', 'mount -t tmpfs -o mode=755 lab /run; mkdir -p "/run/$0"; exec "$@"', folder],
  ...words,
];

/** Clients log in with the private key `client` in the site's folder. */
export const openssh: Service = {
  port: 22,
  programs: ['sshd', 'ssh-keygen'],
  prepare: async (site, port) => {
    const kind = site.rng.pick(['ed25519', 'ecdsa', 'rsa']);
    await site.servers.succeed(['ssh-keygen', '-q', '-N', '', '-t', kind, '-f', 'host']);
    await site.servers.succeed(['ssh-keygen', '-q', '-N', '', '-t', 'ed25519', '-f', 'client']);
    // From version 9.8 the server would also turn away monitors, which never log in. Older versions refuse the setting against that.
    const { stdout: known } = await site.servers.run([programOf('sshd')!, '-G', '-f', 'none']);
    const file = settings(
      site,
      'sshd.conf',
      ...(known.includes('persourcepenalties') ? ['PerSourcePenalties noauth:0'] : []),
      ...[`ListenAddress ${SERVER}:${port}`, `HostKey ${site.folder}/host`, 'PidFile none'],
      ...[`AuthorizedKeysFile ${site.folder}/client.pub`, 'StrictModes no', 'UsePAM no'],
      'Subsystem sftp internal-sftp',
    );
    return withRun('sshd', programOf('sshd')!, '-D', '-e', '-f', file);
  },
};

export const dropbear: Service = {
  port: 22,
  programs: ['dropbear', 'dropbearkey'],
  prepare: async (site, port) => {
    const kind = site.rng.pick(['ed25519', 'ecdsa', 'rsa']);
    await site.servers.succeed(['dropbearkey', '-t', kind, '-f', 'host']);
    const files = ['-r', `${site.folder}/host`, '-P', `${site.folder}/pid`];
    return ['dropbear', '-F', '-E', ...files, '-p', `${SERVER}:${port}`];
  },
};

/** Serves the site's `www` folder. Only USER may access /private. */
const nginx = (usual: number, isSecret: boolean): Service => ({
  port: usual,
  programs: ['nginx', 'openssl'],
  prepare: async (site, port) => {
    const { keystore } = await makeCertificates(site.folder);
    write(site, 'www/index.html', '<html><body>Welcome</body></html>\n');
    write(site, 'www/private/index.html', '<html><body>Hello again</body></html>\n');
    const users = settings(site, 'users', `${USER}:{PLAIN}${PASSWORD}`);
    const file = settings(
      site,
      `nginx-${port}.conf`,
      ...['daemon off;', `pid ${site.folder}/nginx-${port}.pid;`, 'events {}', 'http {'],
      ...['access_log off;', 'types { text/html html; image/png png; text/css css; }'],
      ...['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
        (kind) => `${kind}_temp_path ${site.folder}/${kind};`,
      ),
      `server { listen ${SERVER}:${port} ${isSecret ? 'ssl' : ''}; root ${site.folder}/www;`,
      `ssl_certificate ${keystore}; ssl_certificate_key ${keystore};`,
      'location /events { return 204; }',
      `location /private { auth_basic site; auth_basic_user_file ${users}; } } }`,
    );
    return ['nginx', '-e', 'stderr', '-c', file];
  },
});
export const [http, https] = [nginx(80, false), nginx(443, true)];

export const originOf = (service: Service): string =>
  `${service === https ? 'https' : 'http'}://${SERVER}`;

/** Only `anonymous` gets in. */
export const vsftpd: Service = {
  port: 21,
  programs: ['vsftpd'],
  prepare: async (site, port) => {
    write(site, 'ftp/prices.csv', 'article,price\n');
    const file = settings(
      site,
      'vsftpd.conf',
      ...['listen=YES', `listen_address=${SERVER}`, `listen_port=${port}`, 'seccomp_sandbox=NO'],
      ...['anonymous_enable=YES', `anon_root=${site.folder}/ftp`, 'ftp_username=daemon'],
      ...['local_enable=YES', 'secure_chroot_dir=/run/empty'],
    );
    return withRun('empty', 'vsftpd', file);
  },
};

const dovecot = (
  protocol: 'imap' | 'pop3' | 'submission',
  listener: string,
  usual: number,
  mechanisms = 'plain',
): Service => ({
  port: usual,
  programs: ['dovecot', 'openssl'],
  prepare: async (site, port) => {
    const { keystore } = await makeCertificates(site.folder);
    const home = await own(site, 'mail');
    const hashed = `{SHA512}${hash('sha512', PASSWORD, 'base64')}`;
    const users = settings(site, 'users', `${USER}:${hashed}:${NOBODY}:${NOBODY}::${home}`);
    const file = settings(
      site,
      'dovecot.conf',
      ...[`protocols = ${protocol}`, `listen = ${SERVER}`, 'log_path = /dev/stderr'],
      ...['base_dir = /run/dovecot', 'state_dir = /run/dovecot', 'disable_plaintext_auth = no'],
      ...[`ssl_cert = <${keystore}`, `ssl_key = <${keystore}`, 'mail_location = maildir:~/box'],
      `auth_mechanisms = ${mechanisms}`,
      ...[`hostname = mail.${DOMAIN}`, 'submission_relay_host = 127.0.0.1'],
      ...['passdb', 'userdb'].map((kind) => `${kind} {\ndriver = passwd-file\nargs = ${users}\n}`),
      `service ${protocol}-login {\ninet_listener ${listener} {\nport = ${port}\n}\n}`,
    );
    return withRun('dovecot', 'dovecot', '-F', '-c', file);
  },
});
export const imap = dovecot('imap', 'imap', 143);
/** Offers CRAM-MD5, which always fails because the password is stored as a hash. */
export const imapWithCram = dovecot('imap', 'imap', 143, 'cram-md5 plain');
export const imaps = dovecot('imap', 'imaps', 993);
export const pop3 = dovecot('pop3', 'pop3', 110);
export const submission = dovecot('submission', 'submission', 587);
/** Asks for the user name and the password one after the other. */
export const submissionByLogin = dovecot('submission', 'submission', 587, 'login');

/** Postfix's test server, which accepts and discards all mail. */
export const smtp: Service = {
  port: 25,
  programs: ['smtp-sink'],
  prepare: async (_, port) => [programOf('smtp-sink')!, '-u', USER, `${SERVER}:${port}`, '100'],
};

/** Resolves every name under www.DOMAIN, and returns NXDOMAIN for all others. */
export const dnsmasq: Service = {
  port: 53,
  programs: ['dnsmasq'],
  prepare: async (_, port) => [
    ...['dnsmasq', '-d', '-C', '/dev/null', '--no-resolv', '--no-hosts', '-z', '-a', SERVER],
    ...['-p', `${port}`, `--address=/www.${DOMAIN}/${SERVER}`, '--address=/#/'],
  ],
};

export const postgres: Service = {
  port: 5432,
  programs: ['postgres', 'initdb', 'setpriv'],
  prepare: async (site, port) => {
    const data = await own(site, 'postgres');
    const user = ['-U', USER, `--pwfile=${write(site, 'password', PASSWORD)}`];
    await site.servers.succeed([...AS_NOBODY, programOf('initdb')!, '-N', '-D', data, ...user]);
    const rules = settings(site, 'hba.conf', 'host all all all scram-sha-256');
    const place = ['-h', SERVER, '-p', `${port}`, '-k', '', '-c', `hba_file=${rules}`];
    const memory = ['-c', 'dynamic_shared_memory_type=mmap'];
    // With its own IPC namespace, its shared memory is freed however it exits.
    return [
      'unshare',
      '--ipc',
      ...AS_NOBODY,
      programOf('postgres')!,
      '-D',
      data,
      ...place,
      ...memory,
    ];
  },
};

export const mariadb: Service = {
  port: 3306,
  programs: ['mariadbd', 'mariadb-install-db'],
  prepare: async (site, port) => {
    const data = await own(site, 'mariadb');
    // MariaDB deletes all temporary tables in its tmpdir at startup, so each server has its own.
    const folders = [`--datadir=${data}`, `--tmpdir=${await own(site, 'temporary')}`];
    const given = ['--no-defaults', `--user=${USER}`, ...folders];
    await site.servers.succeed(['mariadb-install-db', ...given, '--skip-test-db']);
    const first = settings(site, 'user.sql', `CREATE USER ${USER} IDENTIFIED BY '${PASSWORD}';`);
    const place = [`--bind-address=${SERVER}`, `--port=${port}`, `--socket=${data}/socket`];
    return ['mariadbd', ...given, ...place, '--skip-name-resolve', `--init-file=${first}`];
  },
};

export const redis: Service = {
  port: 6379,
  programs: ['redis-server'],
  prepare: async (_, port) => [
    ...['redis-server', '--bind', SERVER, '--port', `${port}`, '--requirepass', PASSWORD],
  ],
};

export const mosquitto: Service = {
  port: 1883,
  programs: ['mosquitto', 'mosquitto_passwd'],
  prepare: async (site, port) => {
    const users = write(site, 'users', '');
    await site.servers.succeed(['mosquitto_passwd', '-b', users, USER, PASSWORD]);
    const lines = [`listener ${port} ${SERVER}`, `password_file ${users}`, `user ${USER}`];
    return ['mosquitto', '-c', settings(site, 'mosquitto.conf', ...lines)];
  },
};

export const slapd: Service = {
  port: 389,
  programs: ['slapd'],
  prepare: async (site, port) => {
    const file = settings(
      site,
      'slapd.conf',
      ...['include /etc/ldap/schema/core.schema', 'database ldif', 'suffix o=site'],
      ...[`directory ${await own(site, 'ldap')}`, `rootdn cn=${USER},o=site`, `rootpw ${PASSWORD}`],
    );
    return ['slapd', '-d', '0', '-f', file, '-h', `ldap://${SERVER}:${port}`];
  },
};

/** It shares the folder `www` of the site. */
export const samba: Service = {
  port: 445,
  programs: ['smbd', 'smbpasswd'],
  prepare: async (site, port) => {
    write(site, 'www/index.html', '<html></html>\n');
    const state = path.dirname(write(site, 'samba/log', ''));
    const places = [
      'private dir',
      'lock dir',
      'state directory',
      'cache directory',
      'pid directory',
    ];
    const file = settings(
      site,
      'smb.conf',
      ...['[global]', `smb ports = ${port}`, `log file = ${state}/log`, 'load printers = no'],
      ...[...places, 'ncalrpc dir'].map((place) => `${place} = ${state}`),
      ...['[files]', `path = ${site.folder}/www`],
    );
    const add = 'printf "%s\\n" "$0" "$0" | smbpasswd -s -c "$1" -a "$2"';
    await site.servers.succeed(['sh', '-ec', add, PASSWORD, file, USER]);
    return ['smbd', '-F', '--no-process-group', '-l', state, '-s', file];
  },
};

/** Waits until `program` listens on `port`. For a raw socket, `port` is the protocol number. */
export const listening = async (
  host: Host,
  program: Running,
  kind: '-t' | '-u' | '-w',
  port: number,
): Promise<void> => {
  await until(
    async () => {
      const { exitCode, spawnargs } = program.child;
      if (exitCode !== null)
        throw new Error(`${spawnargs.join(' ')} has ended: ${program.output()}`);
      return (await host.succeed(['ss', '-Hln', kind, `sport = :${port}`])) !== '';
    },
    undefined,
    100,
  );
};

/** Starts the service and waits until it listens. */
export const serve = async (site: Site, service: Service, port = service.port): Promise<void> =>
  listening(site.servers, site.servers.start(await service.prepare(site, port)), '-t', port);
