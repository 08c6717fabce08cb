/** Benign clients at full speed on a link without latency. Each burst lasts seconds at most. */
import { bytesOf, chore, several } from './chores.ts';
import { http, https, originOf, type Service, write } from './services.ts';
import type { Site } from './site.ts';
import { madeUp, type Trial } from './trial.ts';

/** Writes files of 200 bytes to 100 KB, mostly small ones, and returns their paths. */
const writeFiles = (site: Site, count: number): readonly string[] =>
  Array.from({ length: count }, () => {
    const name = `files/${madeUp(site, 4, 12)}.png`;
    const bytes = Math.round(200 * 500 ** site.rng.unit());
    write(site, `www/${name}`, bytesOf(site, bytes, bytes));
    return name;
  });

const curl = (service: Service, names: readonly string[], ...how: readonly string[]) => [
  ...['curl', '-qfksS', ...how],
  ...names.flatMap((name) => ['-o', '/dev/null', `${originOf(service)}/${name}`]),
];

/** One client fetches all files of a site, as an installer or a deployment does. */
const fetchAll = (
  name: string,
  service: Service,
  filesMax: number,
  ...how: readonly string[]
): Trial =>
  chore(`burst-${name}`, ['curl'], [service], (site) => {
    const names = writeFiles(site, site.rng.between(Math.round(filesMax * 0.7), filesMax));
    const host = site.host(site.rng.pick(['inside', 'outside']));
    return () => host.succeed(curl(service, names, ...how));
  });

const AT_ONCE = ['-Z', '--parallel-immediate', '--parallel-max'];
const NO_KEEP_ALIVE = ['-H', 'Connection: close'];

/** A link is shared, and dozens of visitors load the same page at the same moment. */
const crowd = (name: string, service: Service): Trial =>
  chore(`burst-${name}`, ['curl'], [service], (site) => {
    const names = ['', ...writeFiles(site, site.rng.between(10, 40))];
    const visitors = several(site, 'outside', site.rng.between(20, 40));
    const words = curl(service, names, ...AT_ONCE, '6');
    return () => Promise.all(visitors.map((visitor) => visitor.succeed(words)));
  });

type BlockReader = (url: string, blockBytes: number) => readonly string[];

const nbdcopy: BlockReader = (url, blockBytes) => [
  ...['nbdcopy', `--request-size=${blockBytes}`],
  ...['--', '[', 'nbdkit', '-r', 'curl', url, 'sslverify=false', ']', 'null:'],
];

const qemu: BlockReader = (url, blockBytes) => {
  const options = `driver=${url.split(':')[0]},url=${url},sslverify=off,readahead=0`;
  return ['qemu-img', 'dd', '--image-opts', `if=${options}`, 'of=copy', `bs=${blockBytes}`];
};

/** An external client copies a disk image, with one range request for each block. */
const readBlocks = (
  name: string,
  service: Service,
  programs: readonly string[],
  reader: BlockReader,
): Trial =>
  chore(`blocks-${name}`, programs, [service], (site) => {
    const blockBytes = 2 ** site.rng.between(12, 16);
    write(site, 'www/disk.img', Buffer.alloc(blockBytes * site.rng.between(2_500, 4_000), 'disk'));
    const host = site.host('outside');
    return () => host.succeed(reader(`${originOf(service)}/disk.img`, blockBytes));
  });

/** An external client posts batches of events. Each is larger than a segment and has its own size, but the responses are all the same. */
const postEvents = (name: string, service: Service): Trial =>
  chore(`events-${name}`, ['curl'], [service], (site) => {
    const posts = Array.from({ length: site.rng.between(3_000, 5_000) }, () => {
      const body = 'e'.repeat(site.rng.between(2_000, 9_000));
      const options = [`url=${originOf(service)}/events`, `data=${body}`, 'insecure', 'fail'];
      return options.join('\n');
    });
    write(site, 'posts', posts.join('\nnext\n'));
    const host = site.host('outside');
    return () => host.succeed(['curl', '-qsS', '-K', 'posts']);
  });

export const BURST_TRIALS: readonly Trial[] = [
  fetchAll('kept-alive', http, 1_500),
  fetchAll('kept-alive-tls', https, 1_500),
  fetchAll('parallel', http, 1_500, ...AT_ONCE, '50'),
  fetchAll('parallel-tls', https, 400, ...AT_ONCE, '300'),
  fetchAll('reconnects', http, 500, ...NO_KEEP_ALIVE),
  fetchAll('reconnects-tls', https, 500, ...NO_KEEP_ALIVE),
  crowd('crowd', http),
  crowd('crowd-tls', https),
  readBlocks('nbd', http, ['nbdcopy', 'nbdkit'], nbdcopy),
  readBlocks('nbd-tls', https, ['nbdcopy', 'nbdkit'], nbdcopy),
  readBlocks('qemu', http, ['qemu-img'], qemu),
  readBlocks('qemu-tls', https, ['qemu-img'], qemu),
  postEvents('plain', http),
  postEvents('tls', https),
];
