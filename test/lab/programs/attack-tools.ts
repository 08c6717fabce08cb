/** The tools of penetration testers at their default speed: password guessers, searches for hidden paths, and load generators. */
import * as services from './services.ts';
import { http, https, type Service, serve, USER, write } from './services.ts';
import { SERVER, type Site } from './site.ts';
import { madeUp, type Trial } from './trial.ts';

/** hydra 9.4 sometimes completes its target and still fails, because its last worker did not finish. Without a server it completes none. */
const HYDRA_FINISHED = /^1 of 1 target completed, 0 valid password found$/m;

/** `line` is the command: `%h` is the server, `%w` a file of up to `wordsMax` random words. */
const tool = (
  name: string,
  of: string,
  service: Service,
  wordsMax: number,
  line: string,
): Trial => {
  const [program = '', ...rest] = line.split(' ');
  return {
    name: `${program}-${name}`,
    class: of,
    programs: [program, ...service.programs],
    prepare: async (site) => {
      await serve(site, service);
      const list = writeWords(site, wordsMax);
      const host = site.host(site.rng.pick(['inside', 'outside']));
      const words = rest.map((word) => word.replace('%h', SERVER).replace('%w', list));
      return async () => {
        const { code, stdout, stderr } = await host.run([program, ...words]);
        if (code !== 0 && !HYDRA_FINISHED.test(stdout))
          throw new Error(`${program} ended with ${code}: ${stdout}${stderr}`);
      };
    },
  };
};

const writeWords = (site: Site, most: number): string => {
  const count = site.rng.between(Math.round(most / 2), most);
  const lines = Array.from({ length: count }, () => `${madeUp(site, 4, 12)}\n`);
  return write(site, 'words', lines.join(''));
};

const hydra = (name: string, service: Service, tries: number, target: string): Trial =>
  tool(name, 'brute_force', service, tries, `hydra -I -l ${USER} -P %w ${target}`);

/** One password for many users. */
const spray = (name: string, service: Service, target: string): Trial =>
  tool(`spray-${name}`, 'brute_force', service, 60, `hydra -I -L %w -p Winter2026 ${target}`);

const medusa = (name: string, service: Service, tries: number, how: string): Trial =>
  tool(name, 'brute_force', service, tries, `medusa -h %h -u ${USER} -P %w -t 8 ${how}`);

const search = (name: string, service: Service, line: string): Trial =>
  tool(name, 'port_scan', service, 5_000, line);

const load = (name: string, service: Service, line: string): Trial =>
  tool(name, 'dos', service, 0, line);

export const ATTACK_TOOL_TRIALS: readonly Trial[] = [
  hydra('http', http, 400, 'http-get://%h/private/'),
  hydra('https', https, 400, 'https-get://%h/private/'),
  hydra('ssh', services.openssh, 40, '-t 4 ssh://%h'),
  hydra('ftp', services.vsftpd, 60, 'ftp://%h'),
  hydra('postgres', services.postgres, 200, 'postgres://%h'),
  spray('pop3', services.pop3, 'pop3://%h/CLEAR'),
  spray('smtp', services.submissionByLogin, '-s 587 smtp://%h/LOGIN'),
  medusa('http', http, 400, '-M http -m DIR:/private/'),
  medusa('https', https, 400, '-M http -s -n 443 -m DIR:/private/'),
  search('http', http, 'gobuster dir -q -z -w %w -u http://%h'),
  search('https', https, 'gobuster dir -q -z -k -w %w -u https://%h'),
  search('http', http, 'ffuf -s -w %w -u http://%h/FUZZ'),
  search('http', http, 'dirb http://%h/ %w -S -r'),
  load('http', http, 'wrk -t 1 -c 50 -d 2 http://%h/'),
  load('https', https, 'wrk -t 1 -c 50 -d 2 https://%h/'),
];
