/** Benign external clients with the volume of a flood or the pauses of a slow attack. */
import { chore } from './chores.ts';
import { http, https, originOf, type Service, write } from './services.ts';
import { madeUp, type Trial } from './trial.ts';

/** rclone asks for thousands of objects by their hashes, and the server has none of them. */
const lookUpNames = (name: string, service: Service): Trial =>
  chore(name, ['rclone'], [service], (site) => {
    const count = site.rng.between(5_000, 8_000);
    write(site, 'names', Array.from({ length: count }, () => madeUp(site, 40, 40)).join('\n'));
    const host = site.host('outside');
    const words = [
      ...['rclone', 'copy', '-q', '--no-check-certificate', '--http-url', originOf(service)],
      ...['--checkers', `${site.rng.pick([8, 16, 64])}`, '--no-traverse', '--files-from', 'names'],
    ];
    return () => host.succeed([...words, ':http:', 'copy']);
  });

/** curl sends thousands of requests for one path, which differ in a key of fixed length in the query. */
const askByKey = (name: string, service: Service, isUpload: boolean): Trial =>
  chore(name, ['curl'], [service], (site) => {
    const first = site.rng.between(100_000, 900_000);
    const url = `${originOf(service)}/events?key=[${first}-${first + site.rng.between(4_000, 6_000)}]`;
    const host = site.host('outside');
    write(site, 'chunk', Buffer.alloc(site.rng.pick([1_000, 4_096, 8_192]), 'chunk'));
    const body = isUpload ? ['--data-binary', '@chunk'] : [];
    return () => host.succeed(['curl', '-qfksS', ...body, url]);
  });

const QUIET_VISITS = 150;
const BATCH_PAGES = 2_500;

/** A server has had few visitors for long enough to have a baseline. Then curl fetches different pages, each over a new connection. */
const batch = chore('batch', ['curl'], [http], (site) => {
  const [visitor, partner] = [site.host('outside'), site.host('outside')];
  const pages = (count: number, perSecond: number): readonly string[] => [
    ...['curl', '-qfsS', '-H', 'Connection: close', '--rate', `${perSecond}/s`],
    `${originOf(http)}/index.html?id=[100001-${100_000 + count}]`,
  ];
  const perSecond = site.rng.between(100, 200);
  return async () => {
    await visitor.succeed(pages(QUIET_VISITS, 3));
    await partner.succeed(pages(BATCH_PAGES, perSecond));
  };
});

const DOWNLOAD_S = 45;
/** aria2 ends with this code if it is stopped while downloads are unfinished. */
const UNFINISHED = 7;

/** aria2 shares a small bandwidth among ten or more files, with 16 connections for each. */
const throttled = (name: string, service: Service): Trial =>
  chore(name, ['aria2c'], [service], (site) => {
    write(site, 'www/disk.img', Buffer.alloc(32 << 20, 'disk'));
    const files = site.rng.between(10, 14);
    const urls = Array.from(
      { length: files },
      (_, k) => `${originOf(service)}/disk.img\n out=${k}`,
    );
    const words = [
      ...['aria2c', '-q', '--check-certificate=false', '--file-allocation=none'],
      ...['-i', write(site, 'urls', urls.join('\n')), '-j', `${files}`, '-x16', '-s16', '-k1M'],
      ...[`--max-overall-download-limit=${site.rng.between(200, 2_000)}K`, `--stop=${DOWNLOAD_S}`],
    ];
    const host = site.host('outside');
    return async () => {
      const { code, stderr } = await host.run(words);
      if (code !== UNFINISHED) throw new Error(`aria2c ended with ${code}: ${stderr}`);
    };
  });

export const PARTNER_TRIALS: readonly Trial[] = [
  lookUpNames('names', http),
  lookUpNames('names-tls', https),
  askByKey('keys', http, false),
  askByKey('chunks', http, true),
  askByKey('chunks-tls', https, true),
  batch,
  throttled('throttled', http),
  throttled('throttled-tls', https),
].map((trial) => ({ ...trial, name: `partner-${trial.name}` }));
