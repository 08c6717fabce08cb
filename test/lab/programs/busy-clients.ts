/** External clients that make hundreds of exchanges a second over TLS, with services other than the web. */
import { chore } from './chores.ts';
import { DOMAIN, https, PASSWORD, type Service, USER, write } from './services.ts';
import { SERVER, type Site } from './site.ts';
import { keystoreOf, mosquittoTls, postgresTls, redisTls } from './tls-services.ts';
import { madeUp, type Trial } from './trial.ts';

const WORK_S = 12;

/** A DNS-over-TLS server that resolves every name under DOMAIN to the same address. */
const unbound: Service = {
  port: 853,
  programs: ['unbound', 'openssl'],
  prepare: async (site, port) => {
    const keystore = await keystoreOf(site);
    const lines = [
      ...['server:', `interface: ${SERVER}@${port}`, 'access-control: 0.0.0.0/0 allow'],
      ...['username: ""', 'chroot: ""', 'pidfile: ""', 'use-syslog: no'],
      ...[`tls-service-key: ${keystore}`, `tls-service-pem: ${keystore}`],
      ...[`local-zone: ${DOMAIN} redirect`, `local-data: "${DOMAIN} A ${SERVER}"`],
    ];
    return ['unbound', '-d', '-c', write(site, 'unbound.conf', `${lines.join('\n')}\n`)];
  },
};

type Client = (site: Site, perSecond: number, port: number) => readonly string[];

const pgbench: Client = (site, perSecond, port) => {
  const script = write(site, 'query.sql', '\\set id random(100000, 999999)\nSELECT :id;\n');
  return [
    ...['pgbench', '-n', '-f', script, '-c', `${site.rng.between(1, 20)}`],
    ...['-R', `${perSecond}`, '-T', `${WORK_S}`],
    `postgres://${USER}:${PASSWORD}@${SERVER}:${port}/postgres?sslmode=require`,
  ];
};

const redisCli: Client = (site, perSecond, port) => [
  ...['redis-cli', '-e', '-h', SERVER, '-p', `${port}`, '-a', PASSWORD],
  ...['--tls', '--insecure'],
  ...['-r', `${WORK_S * perSecond}`, '-i', `${1 / perSecond}`, 'rpop', madeUp(site, 6, 30)],
];

const mosquittoPub: Client = (site, perSecond, port) => [
  ...['mosquitto_pub', '-h', SERVER, '-p', `${port}`, '-u', USER, '-P', PASSWORD, '-q', '1'],
  ...['--cafile', 'ca.pem', '--insecure'],
  ...['--repeat', `${WORK_S * perSecond}`, '--repeat-delay', `${1 / perSecond}`],
  ...['-t', 'readings', '-m', madeUp(site, 10, 200)],
];

const PADDING_OPTION = 12;

/**
 * Padding by RFC 8467 gives all queries the same size. dnsperf adds a fixed amount, so the names
 * must have the same length.
 */
const dnsperf: Client = (site, perSecond, port) => {
  const names = Array.from({ length: 500 }, () => `${madeUp(site, 8, 8)}.${DOMAIN} A\n`);
  return [
    ...['dnsperf', '-s', SERVER, '-p', `${port}`, '-m', 'dot'],
    ...['-d', write(site, 'names', names.join('')), '-E', `${PADDING_OPTION}:${'00'.repeat(74)}`],
    ...['-Q', `${perSecond}`, '-l', `${WORK_S}`],
  ];
};

const busy = (program: string, client: Client, service: Service): Trial =>
  chore(`busy-${program.replace('_', '-')}-tls`, [program], [service], (site) => {
    const words = client(site, site.rng.between(100, 600), service.port);
    const host = site.host('outside');
    return () => host.succeed(words);
  });

const POOL_SIZE = 130;

/** An external program opens all connections of its pool at once, and then hardly uses them. */
const pool = (name: string, service: Service, words: readonly [string, ...string[]]): Trial =>
  chore(`tls-pool-${name}`, [words[0]], [service], (site) => {
    write(site, 'query.sql', 'SELECT 1;\n');
    const host = site.host('outside');
    return () => host.succeed(words);
  });

/** A Node.js client that sends `request`, which may be empty, on each connection of its pool. */
const nodePool = (name: string, service: Service, request: string): Trial => {
  const place = `{ host: '${SERVER}', port: ${service.port}, rejectUnauthorized: false }`;
  const open = `require('node:tls').connect(${place}).resume().write(${JSON.stringify(request)})`;
  const program = `for (let k = 0; k < ${POOL_SIZE}; k += 1) ${open}; setTimeout(process.exit, ${WORK_S * 1000})`;
  return pool(name, service, [process.execPath, '-e', program]);
};

export const BUSY_TRIALS: readonly Trial[] = [
  busy('pgbench', pgbench, postgresTls),
  busy('redis-cli', redisCli, redisTls),
  busy('mosquitto_pub', mosquittoPub, mosquittoTls),
  busy('dnsperf', dnsperf, unbound),
  pool('postgres', postgresTls, [
    'pgbench',
    ...['-n', '-f', 'query.sql', '-c', `${POOL_SIZE}`, '-j', '4', '-R', '2', '-T', `${WORK_S}`],
    `postgres://${USER}:${PASSWORD}@${SERVER}/postgres?sslmode=require`,
  ]),
  nodePool('redis', redisTls, `AUTH ${PASSWORD}\r\n`),
  nodePool('https', https, ''),
];
