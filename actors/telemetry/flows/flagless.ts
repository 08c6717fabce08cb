/** Notices a table without TCP flags. pyflowmeter and early versions of cicflowmeter count the flags of IP in their place. */
import { F, FEATURE_COUNT } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import type { RowBatch } from './rows.ts';

const ROWS_MIN = 10;

export type FlagEvidence = { hasFlags: boolean; tcpRows: number };

export const seeFlags = (seen: FlagEvidence, { count, vectors }: RowBatch): void => {
  for (let at = 0; at < count * FEATURE_COUNT && !seen.hasFlags; at += FEATURE_COUNT) {
    if (vectors[at + F.protocol] !== TCP) continue;
    seen.tcpRows += 1;
    seen.hasFlags = [F.syn_flag_cnt, F.ack_flag_cnt, F.psh_flag_cnt].some(
      (flag) => vectors[at + flag]! > 0,
    );
  }
};

export const flagLackIn = ({ hasFlags, tcpRows }: FlagEvidence): string | undefined =>
  hasFlags || tcpRows < ROWS_MIN
    ? undefined
    : `none of its ${tcpRows} TCP flows has a SYN or an ACK, as in tables of pyflowmeter and cicflowmeter 0.1.6, so attacks over TCP are missed: give the capture itself`;
