/** Captures the traffic on a site's bridge to a file, using dumpcap. */
import { readFileSync } from 'node:fs';
import { until } from '#test/kit/actors/system.ts';
import { BRIDGE, SERVER, type Site } from './site.ts';

export const RECORDER_PROGRAMS = ['ip', 'ss', 'dumpcap', 'ping'] as const;

/**
 * The payload of a final marker ping. The kernel delivers packets in blocks, so the file is known
 * to be complete only when it contains the marker.
 */
const LAST = 'c0ffee02';
const LOOK_MS = 300;
const BUFFER_MIB = 64;

/** Captures while `work` runs. Rejects if dumpcap dropped packets. */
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
