/** What the flag counts in a row of a flow table say about its connection. */
import { expect, test } from 'vitest';
import { factsOf } from '#actors/features/windows/flow-facts.ts';
import { flowReader } from '#actors/telemetry/flows/reader.ts';
import { FEATURE_NAMES, recordsOf } from '#proto/flow-batch.ts';

const NAMES = ['tot_fwd_pkts', 'tot_bwd_pkts', 'syn_flag_cnt', 'ack_flag_cnt', 'rst_flag_cnt'];

test.each([
  ['a health check that resets its connection', [3, 1, 2, 3, 1], false, 1],
  ['a health check that answers the SYN-ACK with RST and ACK', [2, 1, 2, 2, 1], false, 1],
  ['a SYN scan of an open port', [2, 1, 2, 1, 1], true, 1],
  ['a SYN that is refused twice', [2, 2, 2, 2, 2], true, 1],
  ['a SYN flood from one port', [500, 0, 500, 0, 0], true, 500],
  ['the same at a closed port', [500, 500, 500, 500, 500], true, 500],
])('%s', (_, counts, failed, syn) => {
  const cells = FEATURE_NAMES.map((name) =>
    name === 'protocol' ? 6 : (counts[NAMES.indexOf(name)] ?? 0),
  );
  const reader = flowReader(0, 1, [], () => {});
  const [rows] = [...reader.push(Buffer.from(`${FEATURE_NAMES}\n${cells}\n`)), ...reader.end()];
  expect(factsOf(recordsOf(rows!.columns), 0, rows!.vectors)).toMatchObject({ failed, syn });
});
