/** Writes what passes the bridge of a site into a capture file, by dumpcap. */
import { readFileSync } from 'node:fs';
import { until } from '#test/kit/actors/system.ts';
import { BRIDGE, SERVER, type Site } from './site.ts';

export const RECORDER_PROGRAMS = ['ip', 'ss', 'dumpcap', 'ping'] as const;

/** What the last ping is filled with: the kernel hands packets over in blocks, so only a packet tells how far the file is. */
const LAST = 'c0ffee02';
const LOOK_MS = 300;
const BUFFER_MIB = 64;

/** Records while `work` lasts. Rejects where the recorder has lost packets. */
export const record = async (
  site: Site,
  file: string,
  work: () => Promise<unknown>,
): Promise<void> => {
  const dumpcap = site.servers.start([
    ...['dumpcap', '-q', '-P', '-B', `${BUFFER_MIB}`, '-i', BRIDGE, '-w', file],
  ]);
  const operator = site.host('inside');
  await dumpcap.saw(/^File: /m);
  await work();
  await operator.succeed(['ping', '-c', '1', '-p', LAST, SERVER]);
  const filling = Buffer.from(LAST.repeat(4), 'hex');
  await until(() => readFileSync(file).includes(filling), undefined, LOOK_MS);
  dumpcap.signal('SIGINT');
  const { code, stderr } = await dumpcap.done;
  if (code !== 0 || !/received\/dropped.*: \d+\/0 /.test(stderr)) {
    throw new Error(`dumpcap has not recorded everything: ${stderr}`);
  }
};
