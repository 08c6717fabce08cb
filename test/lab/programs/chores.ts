/** What people and their programs do all day, by the programs that do it. */
import { BY_KEY } from './logins.ts';
import {
  DOMAIN,
  dnsmasq,
  http,
  https,
  imap,
  openssh,
  PASSWORD,
  type Service,
  serve,
  smtp,
  USER,
  write,
} from './services.ts';
import { type Host, SERVER, type Site } from './site.ts';
import { madeUp, repeat, type Trial } from './trial.ts';

export const chore = (
  name: string,
  clients: readonly string[],
  services: readonly Service[],
  work: (site: Site) => () => Promise<unknown>,
): Trial => ({
  name,
  class: 'benign',
  programs: [...clients, ...services.flatMap(({ programs }) => programs)],
  prepare: async (site) => {
    for (const service of services) await serve(site, service);
    return work(site);
  },
});

export const bytesOf = ({ rng }: Site, least: number, most: number): Uint8Array =>
  Uint8Array.from({ length: rng.between(least, most) }, () => rng.between(0, 255));

const PAGES = 12;

/** Pages with pictures, each of which leads to the next one. */
export const writePages = (site: Site): void => {
  for (let page = 0; page < PAGES; page += 1) {
    const pictures = Array.from(
      { length: site.rng.between(2, 20) },
      () => `${madeUp(site, 6, 9)}.png`,
    );
    for (const name of pictures) {
      write(
        site,
        `www/${name}`,
        Buffer.concat([Buffer.from('\x89PNG', 'latin1'), bytesOf(site, 300, 30_000)]),
      );
    }
    const shown = pictures.map((name) => `<img src="${name}">`).join('');
    write(
      site,
      `www/${page}.html`,
      `<html>${shown}<a href="${(page + 1) % PAGES}.html">next</a></html>`,
    );
  }
};

const WGET = ['wget', '--no-config', '-q', '--no-check-certificate', '--delete-after', '-nd'];

/** One page with its pictures. */
const visit = (turn: number, origin: string): readonly string[] => [
  ...WGET,
  ...['-p', '-P', `visit-${turn}`, `${origin}/${turn % PAGES}.html`],
];

export const several = (site: Site, where: 'inside' | 'outside', count: number): readonly Host[] =>
  Array.from({ length: count }, () => site.host(where));

const browsing = (scheme: string, service: Service): Trial =>
  chore(`browsing-${scheme}`, ['wget'], [service], (site) => {
    writePages(site);
    const visitors = several(site, 'outside', site.rng.between(4, 10));
    return () =>
      repeat(site, { times: 40, lanes: 4, pauseMs: 2_000 }, (turn) =>
        visitors[turn % visitors.length]!.succeed(visit(turn, `${scheme}://${SERVER}`)),
      );
  });

/** Many people behind one address, each of whom reads page after page. */
export const browseBehind = (site: Site, people: readonly Host[], scheme: string): Promise<void> =>
  repeat(site, { times: 80, lanes: 6, pauseMs: 2_000 }, (turn) =>
    people[turn % people.length]!.succeed(visit(turn, `${scheme}://${SERVER}`)),
  );

const office = (scheme: string, service: Service): Trial =>
  chore(`nat-${scheme}`, ['wget', 'nft'], [service], (site) => {
    writePages(site);
    const { hosts } = site.router(site.rng.pick(['inside', 'outside']), site.rng.between(8, 20));
    return () => browseBehind(site, hosts, scheme);
  });

/** The server sees all its visitors as the router that they come through. */
const forwarded = chore('forwarded-port', ['wget', 'nft'], [http], (site) => {
  writePages(site);
  const router = site.router('inside', 0);
  const port = site.rng.between(1_024, 32_000);
  router.forward(port, http.port);
  const visitors = several(site, 'outside', site.rng.between(4, 10));
  return async () => {
    // The gateway of the site passes nothing on.
    for (const visitor of visitors) {
      await visitor.succeed(['ip', 'route', 'add', router.address, 'dev', 'wire']);
      await router.succeed(['ip', 'route', 'add', visitor.address, 'dev', 'wire']);
    }
    await repeat(site, { times: 60, lanes: 4, pauseMs: 2_000 }, (turn) =>
      visitors[turn % visitors.length]!.succeed(visit(turn, `http://${router.address}:${port}`)),
    );
  };
});

/** People send mails with attachments, keep a copy, and look into their mailbox. */
const mail = chore('mail', ['curl'], [smtp, imap], (site) => {
  const people = several(site, 'inside', site.rng.between(2, 6));
  const letters = Array.from({ length: 30 }, (_, turn) => {
    const attached = Buffer.from(bytesOf(site, 200, 300_000)).toString('base64');
    const head = `Subject: ${madeUp(site, 5, 30)}\r\n\r\n`;
    return write(site, `letter-${turn}`, `${head}${attached.replace(/.{1,76}/g, '$&\r\n')}`);
  });
  const to = ['--mail-from', `${USER}@${DOMAIN}`, '--mail-rcpt', `sales@${DOMAIN}`];
  const box = ['curl', '-qfsS', '-u', `${USER}:${PASSWORD}`];
  return () =>
    repeat(site, { times: letters.length, lanes: 2, pauseMs: 1_500 }, async (turn) => {
      const person = people[turn % people.length]!;
      await person.succeed(['curl', '-qfsS', ...to, '-T', letters[turn]!, `smtp://${SERVER}`]);
      await person.succeed([...box, '-T', letters[turn]!, `imap://${SERVER}/INBOX`]);
      await person.succeed([...box, '-o', '/dev/null', `imap://${SERVER}/INBOX;MAILINDEX=1`]);
    });
});

/** Somebody copies the whole site, as fast as it goes. */
const mirror = chore('mirror', ['wget'], [http], (site) => {
  writePages(site);
  const host = site.host(site.rng.pick(['inside', 'outside']));
  return () => host.succeed([...WGET, '-r', '-l', 'inf', '-P', 'copy', `http://${SERVER}/0.html`]);
});

const updates = chore('updates', ['curl'], [http], (site) => {
  const names = Array.from(
    { length: site.rng.between(20, 120) },
    () => `pool/${madeUp(site, 4, 12)}.deb`,
  );
  for (const name of names) write(site, `www/${name}`, bytesOf(site, 2_000, 100_000));
  const urls = names.flatMap((name) => ['-o', '/dev/null', `http://${SERVER}/${name}`]);
  const hosts = several(site, 'inside', 3);
  return () => Promise.all(hosts.map((host) => host.succeed(['curl', '-qfsS', ...urls])));
});

const download = chore('download', ['curl'], [https], (site) => {
  write(site, 'www/image.iso', bytesOf(site, 5e6, 15e6));
  const host = site.host('outside');
  return () => host.succeed(['curl', '-qfksS', '-o', '/dev/null', `https://${SERVER}/image.iso`]);
});

const backup = chore('backup', ['rsync', 'ssh'], [openssh], (site) => {
  for (let file = 0; file < 100; file += 1)
    write(site, `work/${file}`, bytesOf(site, 100, 200_000));
  const host = site.host('inside');
  const shell = ['ssh', ...BY_KEY].join(' ');
  return () =>
    host.succeed(['rsync', '-a', '-e', shell, 'work', `root@${SERVER}:${site.folder}/kept`]);
});

const PLUGINS = '/usr/lib/nagios/plugins';

/** Every second a monitor looks whether the services are up. */
const monitoring = chore(
  'monitoring',
  [`${PLUGINS}/check_http`],
  [http, https, openssh],
  (site) => {
    const monitor = site.host('inside');
    const checks = [['http'], ['http', '-S'], ['ssh'], ['tcp', '-p', '80'], ['icmp', '-n', '1']];
    const look = ([check, ...how]: readonly string[]) =>
      monitor.succeed([`${PLUGINS}/check_${check}`, '-H', SERVER, ...how]);
    return () =>
      repeat(site, { times: 12, lanes: 1, pauseMs: 2_000 }, () => Promise.all(checks.map(look)));
  },
);

/** One name in five does not exist. */
const lookups = chore('lookups', ['dig'], [dnsmasq], (site) => {
  const hosts = several(site, 'inside', 4);
  const names = Array.from({ length: 100 }, (_, turn) =>
    turn % 5 === 0 ? `${madeUp(site, 4, 9)}.${DOMAIN}` : `${madeUp(site, 3, 6)}.www.${DOMAIN}`,
  );
  return () =>
    repeat(site, { times: names.length, lanes: 3, pauseMs: 300 }, (turn) =>
      hosts[turn % hosts.length]!.succeed([
        'dig',
        '-r',
        `@${SERVER}`,
        names[turn]!,
        'A',
        names[turn]!,
        'AAAA',
      ]),
    );
});

export const CHORE_TRIALS: readonly Trial[] = [
  ...[browsing('http', http), browsing('https', https)],
  ...[mirror, updates, download, backup, monitoring, lookups, mail],
  ...[office('http', http), office('https', https), forwarded],
];
