/** Runs the real Suricata on a capture, with its packaged settings and no rules. */
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { withWholeHeads } from '#test/lab/http.ts';
import { captureOf, type LabPacket } from '#test/lab/packet.ts';

/** The lab writes no valid checksums. A single thread makes the output deterministic. */
const OFFLINE = ['--runmode', 'single', '-k', 'none', '-S', '/dev/null'];
const QUIET = ['unix-command.enabled=no', 'logging.outputs.1.file.enabled=no'];

/** `settings` override suricata.yaml, each as `name=value`. */
export const suricataLogOf = async (
  capture: Uint8Array,
  settings: readonly string[] = [],
): Promise<{ readonly 'eve.json': string }> => {
  const folder = await mkdtemp(path.join(tmpdir(), 'cybermesh-suricata-'));
  try {
    const file = path.join(folder, 'capture.pcap');
    await writeFile(file, capture);
    const set = [...QUIET, ...settings].flatMap((setting) => ['--set', setting]);
    await promisify(execFile)('suricata', ['-r', file, '-l', folder, ...OFFLINE, ...set]);
    return { 'eve.json': await readFile(path.join(folder, 'eve.json'), 'utf8') };
  } finally {
    await rm(folder, { recursive: true });
  }
};

/** A capture with complete frames, because Suricata skips truncated ones. */
export const wholeCaptureOf = (packets: readonly LabPacket[]): Uint8Array =>
  captureOf(withWholeHeads(packets), Number.POSITIVE_INFINITY);
