/** Reads one capture file in steps, and reports everything in it that is skipped. */
import { type Account, leftOutIn, reasonsOf } from '../account.ts';
import { NO_PACKETS, type SourceBatch } from '../core.ts';
import type { OpenFile, SourceFile } from '../files.ts';
import { FOREIGN_BYTES } from '../foreign.ts';
import { faultOf } from '../inspect.ts';
import { DUE } from '../pipe-delay.ts';
import { isSampled, type Reporter, type Step } from '../step.ts';
import { straysIn } from '../stray-times.ts';
import {
  type Batch,
  type CaptureCounts,
  type CaptureReader,
  captureReader,
  type Memory,
} from './reader.ts';

const batchOf = (batch: Batch | undefined): SourceBatch =>
  batch === undefined ? NO_PACKETS : { shape: 'packets', count: batch.count, packets: batch.bytes };

/** Summarises how many packets were read and why some were skipped. */
const accountOf = (counts: CaptureCounts): Account => {
  const { packets, notIp, unknown, unknownLink, encrypted, malformed } = counts;
  const why = reasonsOf([
    [unknown, `of link type ${unknownLink}, which is not known`],
    [encrypted, 'encrypted by a wireless network'],
    [notIp - unknown - encrypted, 'without IP'],
    [malformed, 'cut off or malformed'],
  ]);
  return { what: 'packets', read: packets, leftOut: notIp + malformed, why };
};

/** Every capture has some non-IP packets, such as ARP. A warning is due if real traffic may be lost, or if half is skipped. */
const isWorthAWord = ({ unknown, encrypted }: CaptureCounts, { read, leftOut }: Account): boolean =>
  unknown + encrypted > 0 || (leftOut > 0 && 2 * leftOut >= read);

/** Where and why reading stopped before the end; undefined where it did not. */
const damageOf = (
  reader: CaptureReader,
  opened: OpenFile,
  isCutOff: boolean,
): string | undefined => {
  const { packets } = reader.counts;
  if (reader.state() === 'corrupt') {
    return (
      `has no valid record after packet ${packets}, and the rest is skipped: ` +
      'a transfer in text mode causes such damage; editcap -F pcap converts those of other programs'
    );
  }
  const fault = opened.fault() ?? (isCutOff ? 'the last record is cut off' : undefined);
  return fault && `is truncated after packet ${packets}: ${fault}; what came before is kept`;
};

/** Why nothing could be read of the file at all. */
const faultIn = (
  reader: CaptureReader,
  head: Uint8Array,
  damage: string | undefined,
): string | undefined => {
  const { packets, notIp, malformed } = reader.counts;
  if (reader.state() === 'not-a-capture') return faultOf('pcap', head);
  if (packets > notIp + malformed) return undefined;
  return damage ?? (head.length === 0 ? faultOf('pcap', head) : undefined);
};

/** Duplicates are not lost traffic, so they are not part of the account. */
const duplicatesIn = ({ duplicates, packets }: CaptureCounts): string =>
  `${duplicates} of ${packets} packets are duplicates and are skipped: ` +
  'the mirror port or the capture sees them at more than one place';

const closedTunnelsIn = ({ closedTunnels }: CaptureCounts): string =>
  `${closedTunnels} tunnel packets from public addresses were not decapsulated; ` +
  'name their senders in tunnelsFrom to see what is inside';

/** Longer frames hold nearly all of a segment. The first fragment of a tunnel's packet, which ends before its content, is longer too. */
const SNAP_BYTES_MIN = 1_280;

/** Whether at least `min` packets have lost much of their payload to a snap length. */
const isSnapped = ({ snapped, longestBytes }: CaptureCounts, min: number): boolean =>
  snapped >= min && longestBytes < SNAP_BYTES_MIN;

const snappedIn = ({ snapped, packets, longestBytes }: CaptureCounts): string =>
  `${snapped} of ${packets} packets are cut off after ${longestBytes} bytes, so exploits and DNS names beyond that are missed: ` +
  'let the capture (tcpdump -s 0) or the mirror keep whole packets';

/** Returns a function that adds to the counters what has been read since its last call. */
export const counting = (counts: CaptureCounts, to: Reporter): (() => void) => {
  let before = { packets: 0, notIp: 0, duplicates: 0 };
  return () => {
    const { packets, notIp, duplicates } = counts;
    to.emit('packets_read', packets - before.packets);
    to.emit('packets_not_ip', notIp - before.notIp);
    to.emit('packets_duplicate', duplicates - before.duplicates);
    before = { packets, notIp, duplicates };
  };
};

/** A warning is logged if none of this many packets was usable. */
const USELESS_MIN = 1000;
/** Fewer packets that are cut off may only be malformed. */
const SNAPPED_MIN = 100;

/** Returns a function that logs each flaw of a capture once. An interface or a pipe may never reach an end at which to do so. */
export const watchingFlaws = (name: string, counts: CaptureCounts, to: Reporter): (() => void) => {
  const said = new Set<string>();
  const say = (flaw: string, level: 'warn' | 'info', text: string): void => {
    if (!said.has(flaw)) to.log(level, `${name}: ${text}`);
    said.add(flaw);
  };
  return () => {
    const account = accountOf(counts);
    if (account.read >= USELESS_MIN && account.read === account.leftOut)
      say('useless', 'warn', leftOutIn(account));
    if (counts.closedTunnels > 0) say('tunnels', 'warn', closedTunnelsIn(counts));
    if (isSnapped(counts, SNAPPED_MIN)) say('snapped', 'warn', snappedIn(counts));
    if (counts.duplicates > 0) say('duplicates', 'info', duplicatesIn(counts));
  };
};

const sayCounts = (file: SourceFile, counts: CaptureCounts, account: Account, to: Reporter) => {
  const { packets, notIp, malformed, duplicates, closedTunnels, strayTimes } = counts;
  if (account.fault !== undefined) to.log('warn', account.fault);
  else if (packets === 0) to.log('warn', `${file.path} holds no packet`);
  if (isWorthAWord(counts, account)) to.log('warn', `${file.path}: ${leftOutIn(account)}`);
  if (duplicates > 0) to.log('info', `${file.path}: ${duplicatesIn(counts)}`);
  if (strayTimes > 0) to.log('warn', `${file.path}: ${straysIn(strayTimes, packets, 'packets')}`);
  if (closedTunnels > 0) to.log('warn', `${file.path}: ${closedTunnelsIn(counts)}`);
  if (isSnapped(counts, 1)) to.log('warn', `${file.path}: ${snappedIn(counts)}`);
  to.log('info', 'capture read', { file: file.name, packets, notIp, malformed });
};

export async function* captureSteps(
  file: SourceFile,
  opened: OpenFile,
  fileIndex: number,
  batchMax: number,
  memory: Memory,
  report: Reporter,
): AsyncGenerator<Step, void, void> {
  // Each file has its own account.
  memory.tunnels.closed = 0;
  const reader = captureReader(
    fileIndex,
    batchMax,
    ({ number }) => {
      const { malformed } = reader.counts;
      report.emit('packets_malformed', 1);
      if (!isSampled(malformed)) return;
      const fields = { file: file.name, packet: number, malformed };
      report.log('warn', 'malformed packet skipped', fields);
    },
    memory,
  );
  const count = counting(reader.counts, report);
  const watch = watchingFlaws(file.path, reader.counts, report);
  let head = new Uint8Array(0);
  for await (const chunk of opened.chunks()) {
    if (head.length < FOREIGN_BYTES) {
      head = Buffer.concat([head, chunk.subarray(0, FOREIGN_BYTES)]);
    }
    for (const batch of reader.push(chunk)) yield { batch: batchOf(batch), fileEnd: false };
    if (reader.state() !== 'reading') break;
    if (chunk !== DUE) continue;
    count();
    watch();
    const begun = reader.end().batch;
    if (begun !== undefined) yield { batch: batchOf(begun), fileEnd: false };
  }
  const { batch, truncated } = reader.end();
  const damage = damageOf(reader, opened, truncated);
  const fault = faultIn(reader, head, damage);
  if (damage !== undefined) report.emit('files_truncated', 1);
  if (damage !== undefined && fault !== damage) report.log('warn', `${file.path} ${damage}`);
  const account = { ...accountOf(reader.counts), fault: fault && `${file.path} ${fault}` };
  count();
  sayCounts(file, reader.counts, account, report);
  yield { batch: batchOf(batch), fileEnd: true, account, lastUs: reader.lastUs(), memory };
}
