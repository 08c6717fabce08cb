/** Scans by nmap, and floods by the load generators ab and dnsperf. */
import { DOMAIN, dnsmasq, http, https, openssh, type Service, serve, write } from './services.ts';
import { ABSENT, PRESENT, SERVER, type Site } from './site.ts';
import { madeUp, type Trial } from './trial.ts';

/** Options for every scan: no DNS lookups, raw IP packets, one retry and a short timeout. */
const NMAP = ['nmap', '-n', '--send-ip', '--max-retries', '1', '--max-rtt-timeout', '200ms'];

const scan = (name: string, wordsOf: (site: Site) => readonly string[]): Trial => ({
  name: `nmap-${name}`,
  class: 'port_scan',
  programs: ['nmap', ...openssh.programs],
  prepare: async (site) => {
    await serve(site, openssh);
    const host = site.host(site.rng.pick(['inside', 'outside']));
    const words = [...NMAP, '--max-rate', `${site.rng.between(30, 1_000)}`, ...wordsOf(site)];
    return () => host.succeed(words);
  },
});

/** Many ports of the server, or of a host that is silent. */
const vertical = (name: string, ...kind: readonly string[]): Trial =>
  scan(name, ({ rng }) => [
    ...[...kind, '-Pn', '--top-ports', `${rng.between(40, 200)}`],
    rng.unit() < 0.7 ? SERVER : ABSENT.replace('0/25', '9'),
  ]);

/** One port of many hosts. */
const horizontal = (name: string, kind: string, ports: readonly [number, ...number[]]): Trial =>
  scan(name, ({ rng }) => [kind, '-Pn', '-p', `${rng.pick(ports)}`, rng.pick([PRESENT, ABSENT])]);

const SCANS: readonly Trial[] = [
  ...[vertical('syn', '-sS'), vertical('connect', '-sT'), vertical('fin', '-sF')],
  ...[vertical('null', '-sN'), vertical('xmas', '-sX'), vertical('ack', '-sA')],
  ...[vertical('maimon', '-sM'), vertical('fragments', '-sS', '-f')],
  vertical('udp', '-sU', '--max-scan-delay', '0'),
  vertical('port-of-dns', '-sS', '--source-port', '53'),
  vertical('padded', '-sS', '--data-length', '40'),
  // The later option wins, so this one is as fast as nmap can be.
  scan('all-ports', () => ['-sS', '-Pn', '-p-', '--max-rate', '1000000', SERVER]),
  vertical('decoys', '-sS', '-D', '198.51.100.7,198.51.100.8,ME,198.51.100.9'),
  scan('protocols', () => ['-sO', '-Pn', '--max-scan-delay', '0', SERVER]),
  horizontal('sweep-syn', '-sS', [22, 445, 3389, 8080]),
  horizontal('sweep-connect', '-sT', [22, 445, 3389, 8080]),
  scan('sweep-ping', () => ['-sn', '-PE', ABSENT]),
];

/** An HTTP flood at full speed, because `ab` has no option to limit its rate. */
const requests = (
  name: string,
  service: Service,
  scheme: string,
  ...how: readonly string[]
): Trial => ({
  name: `ab-${name}`,
  class: 'dos',
  programs: ['ab', ...service.programs],
  prepare: async (site) => {
    const { rng } = site;
    await serve(site, service);
    const host = site.host(rng.pick(['inside', 'outside']));
    const load = ['-n', `${rng.between(4_000, 8_000)}`, '-c', `${rng.between(4, 100)}`];
    const page = rng.pick(['/', '/index.html', `/?${madeUp(site, 4, 20)}`]);
    return () => host.succeed(['ab', '-q', ...how, ...load, `${scheme}://${SERVER}${page}`]);
  },
});

const QUESTIONS = 20_000;

const questions = (name: string, below: string): Trial => ({
  name: `dnsperf-${name}`,
  class: 'dos',
  programs: ['dnsperf', ...dnsmasq.programs],
  prepare: async (site) => {
    const { rng } = site;
    await serve(site, dnsmasq);
    const host = site.host('outside');
    const lines = Array.from({ length: QUESTIONS }, () => `${madeUp(site, 6, 12)}.${below} A\n`);
    const load = ['-Q', `${rng.between(1_500, 4_000)}`, '-c', `${rng.between(1, 20)}`, '-l', '5'];
    const file = write(site, 'questions', lines.join(''));
    return () => host.succeed(['dnsperf', '-s', SERVER, '-d', file, ...load]);
  },
});

export const ATTACK_TRIALS: readonly Trial[] = [
  ...SCANS,
  requests('connections', http, 'http'),
  requests('kept-alive', http, 'http', '-k'),
  requests('tls', https, 'https'),
  questions('known', `www.${DOMAIN}`),
  questions('unknown', DOMAIN),
];
