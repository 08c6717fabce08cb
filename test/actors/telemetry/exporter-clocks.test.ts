/**
 * NetFlow v9 and IPFIX headers give the time in whole seconds. The rounding must not shift flows of different packets against each
 * other.
 */
import { expect, test } from 'vitest';
import { together } from '#actors/telemetry/exporters/joining.ts';
import {
  data,
  type Field,
  packet9,
  packetIpfix,
  set,
  template,
} from '#test/kit/traffic/exporter-packets.ts';
import { ends, reader, SECONDS } from '#test/kit/traffic/exporter-reader.ts';

const ENDS: readonly Field[] = [
  [8, 4],
  [12, 4],
  [7, 2],
  [11, 2],
  [4, 1],
  [2, 4],
  [1, 4],
];
const QUESTION = ['198.51.100.7', '192.0.2.53', 50_001, 53, 17, 1, 60] as const;
const ANSWER = ['192.0.2.53', '198.51.100.7', 53, 50_001, 17, 1, 200] as const;

/** Builds a packet of an exporter that booted at `startS` by its own clock. The other two times are uptimes in ms. */
type Packet = (
  flow: readonly (string | number)[],
  startS: number,
  atMs: number,
  sentMs: number,
) => Uint8Array;

const version9: Packet = (flow, startS, atMs, sentMs) => {
  const fields: readonly Field[] = [...ENDS, [22, 4], [21, 4]];
  const head = { seconds: startS + Math.floor(sentMs / 1e3), uptimeMs: sentMs };
  return packet9(head, set(0, template(256, fields)), data(256, fields, [...flow, atMs, atMs]));
};

const ipfix: Packet = (flow, startS, atMs, sentMs) => {
  const fields: readonly Field[] = [...ENDS, [152, 8], [153, 8]];
  const [head, ms] = [{ seconds: startS + Math.floor(sentMs / 1e3) }, startS * 1e3 + atMs];
  return packetIpfix(head, set(2, template(256, fields)), data(256, fields, [...flow, ms, ms]));
};

test.each([
  ['NetFlow v9', version9, 0, [20_100, 20_900]],
  ['NetFlow v9 with a wrong clock', version9, -86_400, [20_100, 20_900]],
  ['IPFIX with a wrong clock', ipfix, -86_400, [20_900, 21_100]],
] as const)(
  'an answer in a later packet of %s stays behind its question',
  (_, packet, offS, sent) => {
    const { read, flows } = reader();
    read(
      packet(QUESTION, SECONDS + offS, 5_000, sent[0]),
      undefined,
      SECONDS + sent[0] / 1e3 + 0.03,
    );
    read(packet(ANSWER, SECONDS + offS, 5_010, sent[1]), undefined, SECONDS + sent[1] / 1e3);
    const [question, answer] = flows;
    expect(answer!.firstUs - question!.firstUs).toBe(10_000);
    expect(ends(together(question!, answer!)!)).toBe('198.51.100.7:50001 > 192.0.2.53:53');
  },
);

test.each([version9, ipfix])(
  'an exporter whose clock is set tells times by ours before and after',
  (packet) => {
    const { read, flows } = reader();
    for (const [k, offS] of [-86_400, 3_600, 0].entries()) {
      const sentMs = 20_000 + 1_000 * k;
      read(packet(QUESTION, SECONDS + offS, 5_000, sentMs), undefined, SECONDS + sentMs / 1e3);
    }
    expect(flows.map(({ lastUs }) => lastUs)).toEqual(Array(3).fill((SECONDS + 5) * 1e6));
  },
);

const DAY_MS = 86_400_000;

test.each([
  ['after 30 days', 30 * DAY_MS, ['an exporter started anew']],
  ['as it wraps around', 2 ** 32 - 60_000, []],
])(
  'an uptime that begins again %s is a restart only if it has not wrapped',
  (_, uptimeMs, warnings) => {
    const { read, said, flows } = reader();
    read(packet9({ seconds: SECONDS, uptimeMs }, set(0, template(256, ENDS))));
    const head = { seconds: SECONDS + 120, uptimeMs: 60_000, sequence: 1 };
    read(packet9(head, data(256, ENDS, QUESTION)), undefined, head.seconds);
    expect([said, flows.length]).toEqual([warnings, 1 - warnings.length]);
  },
);

const MS = SECONDS * 1e3;

test.each<[string, Field, Field, number, number, number]>([
  ['its start and milliseconds', [152, 8], [161, 4], MS - 9_000, 7_000, MS - 2_000],
  ['its end and microseconds', [153, 8], [162, 4], MS - 2_000, 7e6, MS - 2_000],
  ['uptimes that wrap, without a boot time', [22, 4], [21, 4], 2 ** 32 - 3_000, 4_000, MS],
])(
  'a flow of IPFIX keeps the duration that it tells by %s',
  (_, one, other, first, second, lastMs) => {
    const { read, flows } = reader();
    const fields = [...ENDS, one, other];
    const record = data(256, fields, [...QUESTION, first, second]);
    read(packetIpfix({ seconds: SECONDS }, set(2, template(256, fields)), record));
    expect(flows).toMatchObject([{ firstUs: (lastMs - 7_000) * 1e3, lastUs: lastMs * 1e3 }]);
  },
);
