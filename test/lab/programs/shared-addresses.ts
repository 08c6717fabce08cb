/** An attacker shares a NAT address with benign users. Detection must not get them blocked. */
import { browseBehind, writePages } from './chores.ts';
import { http, serve, USER } from './services.ts';
import { type Host, SERVER, type Site } from './site.ts';
import { madeUp, repeat, type Trial } from './trial.ts';

const amongOthers = (
  name: string,
  label: string,
  program: string,
  attack: (site: Site, attacker: Host) => () => Promise<unknown>,
): Trial => ({
  name: `nat-${name}`,
  class: label,
  programs: [program, 'wget', 'nft', ...http.programs],
  prepare: async (site) => {
    await serve(site, http);
    writePages(site);
    const [attacker, ...people] = site.router('outside', site.rng.between(8, 20)).hosts;
    const act = attack(site, attacker!);
    return async () => {
      await browseBehind(site, people, 'http');
      await Promise.all([act(), browseBehind(site, people, 'http')]);
    };
  },
});

export const SHARED_TRIALS: readonly Trial[] = [
  amongOthers('guess', 'brute_force', 'curl', (site, attacker) => {
    const logins = Array.from({ length: 200 }, () => `${USER}:${madeUp(site, 5, 12)}`);
    return () =>
      repeat(site, { times: logins.length, lanes: 2, pauseMs: 150 }, (turn) =>
        attacker.succeed(['curl', '-qsS', '-u', logins[turn]!, `http://${SERVER}/private/`]),
      );
  }),
  amongOthers('scan', 'port_scan', 'nmap', ({ rng }, attacker) => {
    const pace = ['--max-rate', `${rng.between(30, 1_000)}`, '--top-ports', '300'];
    return () => attacker.succeed(['nmap', '-n', '-Pn', '-sT', ...pace, SERVER]);
  }),
];
