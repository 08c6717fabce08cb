/** The servers of services.ts with TLS. */
import { appendFileSync } from 'node:fs';
import { makeCertificates } from '#test/kit/servers/certificates.ts';
import {
  mariadb,
  mosquitto,
  postgres,
  redis,
  type Service,
  slapd,
  USER,
  vsftpd,
} from './services.ts';
import type { Site } from './site.ts';

/** The key and the certificate of the server in one file, which belongs to USER because PostgreSQL insists on that. */
export const keystoreOf = async (site: Site): Promise<string> => {
  const { keystore } = await makeCertificates(site.folder);
  await site.servers.succeed(['chown', USER, keystore]);
  return keystore;
};

/** The same server with more arguments. */
const withTls = (
  service: Service,
  usual: number,
  more: (keystore: string, port: number) => readonly string[],
): Service => ({
  port: usual,
  programs: [...service.programs, 'openssl'],
  prepare: async (site, port) => [
    ...(await service.prepare(site, port)),
    ...more(await keystoreOf(site), port),
  ],
});

export const postgresTls = withTls(postgres, 5432, (keystore) => [
  ...['--ssl=on', `--ssl_cert_file=${keystore}`, `--ssl_key_file=${keystore}`],
  '--max_connections=200',
]);

export const redisTls = withTls(redis, 6380, (keystore, port) => [
  ...['--port', '0', '--tls-port', `${port}`, '--tls-auth-clients', 'no'],
  ...['--tls-cert-file', keystore, '--tls-key-file', keystore],
]);

/** The same server with more lines in its configuration file. */
const withTlsLines = (
  service: Service,
  usual: number,
  more: (keystore: string) => readonly string[],
): Service => ({
  port: usual,
  programs: [...service.programs, 'openssl'],
  prepare: async (site, port) => {
    const [words, keystore] = [await service.prepare(site, port), await keystoreOf(site)];
    const file = words.find((word) => word.endsWith('.conf'))!;
    appendFileSync(file, `${more(keystore).join('\n')}\n`);
    return words;
  },
});

export const mariadbTls = withTls(mariadb, 3306, (keystore) => [
  ...[`--ssl-cert=${keystore}`, `--ssl-key=${keystore}`],
]);

export const mosquittoTls = withTlsLines(mosquitto, 8883, (keystore) => [
  ...[`certfile ${keystore}`, `keyfile ${keystore}`],
]);

export const vsftpdTls = withTlsLines(vsftpd, 21, (keystore) => [
  ...['ssl_enable=YES', 'allow_anon_ssl=YES', `rsa_cert_file=${keystore}`, 'ssl_ciphers=HIGH'],
  'require_ssl_reuse=NO',
]);

export const slapdTls = withTlsLines(slapd, 389, (keystore) => [
  ...[`TLSCertificateFile ${keystore}`, `TLSCertificateKeyFile ${keystore}`],
]);

export const slapdLdaps: Service = {
  ...slapdTls,
  port: 636,
  prepare: async (site, port) =>
    (await slapdTls.prepare(site, port)).map((word) => word.replace('ldap://', 'ldaps://')),
};
