/** Slow requests by slowhttptest, floods and a scan by hping3, and scans by masscan. */
import { http, https, originOf, type Service, serve, write } from './services.ts';
import { ABSENT, BRIDGE_MAC, PRESENT, SERVER, type Site } from './site.ts';
import type { Trial } from './trial.ts';

const tool = (
  name: string,
  of: string,
  service: Service,
  wordsOf: (site: Site) => readonly string[],
): Trial => {
  const [program] = name.split('-') as [string];
  return {
    name,
    class: of,
    programs: [program, ...service.programs],
    prepare: async (site) => {
      await serve(site, service);
      const host = site.host(site.rng.pick(['inside', 'outside']));
      const words = [program, ...wordsOf(site)];
      return async () => {
        const { code, stdout, stderr } = await host.run(words);
        // hping3 exits with 1 if it got no reply.
        const isSilence = code === 1 && /[1-9]\d* packets transmitted/.test(stderr);
        if (code !== 0 && !isSilence)
          throw new Error(`${program} ended with ${code}: ${stdout}${stderr}`);
      };
    },
  };
};

const SLOW_S = 45;
const LARGE_PAGE_BYTES = 2 << 20;

const slow = (name: string, kind: string, service: Service): Trial =>
  tool(`slowhttptest-${name}`, 'dos_slow', service, (site) => {
    const { rng } = site;
    write(site, 'www/large.html', Buffer.alloc(LARGE_PAGE_BYTES, 'a'));
    const pace = [
      '-c',
      `${rng.between(100, 450)}`,
      '-r',
      `${rng.between(20, 200)}`,
      '-i',
      `${rng.between(3, 15)}`,
    ];
    const page = `${originOf(service)}/${kind === '-X' ? 'large.html' : ''}`;
    return [kind, ...pace, '-l', `${SLOW_S}`, '-v', '0', '-u', page];
  });

const FLOOD_S = 4;

const flood = (name: string, ...kind: readonly string[]): Trial =>
  tool(`hping3-${name}`, 'dos', http, ({ rng }) => {
    const perSecond = rng.between(500, 4_000);
    const pace = ['-i', `u${Math.round(1e6 / perSecond)}`, '-c', `${FLOOD_S * perSecond}`];
    return ['-q', '-n', ...kind, ...pace, '-d', `${rng.pick([0, 120, 1_200])}`, SERVER];
  });

const masscan = (name: string, wordsOf: (site: Site) => readonly string[]): Trial =>
  tool(`masscan-${name}`, 'port_scan', http, (site) => [
    ...['-e', 'wire', '--router-mac', BRIDGE_MAC, '--wait', '1'],
    ...['--rate', `${site.rng.between(30, 2_000)}`, ...wordsOf(site)],
  ]);

export const TOOL_TRIALS: readonly Trial[] = [
  slow('headers', '-H', http),
  slow('headers-tls', '-H', https),
  slow('body', '-B', http),
  slow('read', '-X', http),
  flood('syn', '-S', '-p', '80'),
  flood('syn-closed', '-S', '-p', '81'),
  flood('syn-one-port', '-S', '-k', '-p', '80'),
  flood('ack', '-A', '-p', '80'),
  flood('xmas', '-FSRPAU', '-p', '80'),
  flood('udp', '--udp', '-p', '53'),
  flood('icmp', '--icmp'),
  tool('hping3-scan', 'port_scan', http, ({ rng }) => [
    '-n',
    '-S',
    '--scan',
    `1-${rng.between(100, 1_000)}`,
    SERVER,
  ]),
  masscan('ports', ({ rng }) => ['-p', `1-${rng.between(100, 600)}`, SERVER]),
  masscan('sweep', ({ rng }) => ['-p', `${rng.pick([22, 80, 445])}`, rng.pick([PRESENT, ABSENT])]),
];
