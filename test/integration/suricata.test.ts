/** Suricata itself writes the logs here: of the lab's packets, and of public captures. */
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { type FlowRecord, isExcerpt } from '#actors/telemetry/exporters/record.ts';
import { eveFormat } from '#actors/telemetry/logs/eve.ts';
import { isFlow } from '#actors/telemetry/logs/format.ts';
import { EXCHANGE } from '#proto/exchange.ts';
import { formatIp } from '#proto/ip.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { capture, hasData } from '#test/kit/traffic/data.ts';
import { judgedLog } from '#test/kit/traffic/judged-log.ts';
import { suricataLogOf, wholeCaptureOf } from '#test/kit/traffic/suricata.ts';
import { ipBytesOf, type LabPacket, TCP } from '#test/lab/packet.ts';
import { make, scenarioNamed } from '#test/lab/scenarios.ts';
import { newScene } from '#test/lab/scene.ts';
import { eveLogOf } from '#test/lab/suricata.ts';
import { type Side, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../bench/detection/evaluation/variant.ts';

/** Fails at a line that cannot be read. */
const recordsIn = (log: { readonly [file: string]: string }): readonly FlowRecord[] => {
  const format = eveFormat();
  const told = log['eve.json']!.trimEnd().split('\n').map(format.line);
  expect(told.filter((one) => typeof one === 'object' && 'fault' in one)).toEqual([]);
  return told.filter(isFlow);
};

const endsOf = ({ addresses, sourcePort, destinationPort }: FlowRecord): readonly string[] => [
  `${formatIp(addresses.subarray(0, 16))}:${sourcePort}`,
  `${formatIp(addresses.subarray(16))}:${destinationPort}`,
];

/** Packets and bytes of each direction of each connection. */
const totalsOf = (ways: readonly (readonly [string, number, number])[]) => {
  const totals = new Map<string, readonly [number, number]>();
  for (const [way, packets, bytes] of ways.filter(([, packets]) => packets > 0)) {
    const [before, bytesBefore] = totals.get(way) ?? [0, 0];
    totals.set(way, [before + packets, bytesBefore + bytes]);
  }
  return totals;
};

const talked = (port: number, ...turns: readonly (readonly [Side, string])[]): LabPacket[] => {
  const scene = newScene(1, { oneWay: false, v6: false });
  const line = talk(scene, {
    ...{ client: scene.outside(), server: scene.inside(2), port, atUs: scene.beganUs },
  });
  line.open();
  for (const [side, text] of turns) line.say(side, text.length, text);
  line.close('client');
  return scene.packets;
};

const exchangesIn = async (packets: readonly LabPacket[], settings: readonly string[] = []) =>
  recordsIn(await suricataLogOf(wholeCaptureOf(packets), settings)).flatMap(
    ({ exchange }) => exchange ?? [],
  );

describe.skipIf(!hasPrograms('suricata'))('Suricata (needs suricata)', () => {
  test('counts what the capture has, and the model of the lab tells the same', async () => {
    const { packets } = make(scenarioNamed('web-scan'), 'development', 1);
    const real = recordsIn(await suricataLogOf(wholeCaptureOf(packets)));
    const connections = real.filter((one) => !isExcerpt(one) && one.protocol === TCP);
    const told = connections.flatMap((one) => {
      const [from, to] = endsOf(one);
      const { forward, backward = forward } = one;
      return [
        [`${from} ${to}`, forward.packets, forward.bytes],
        [`${to} ${from}`, backward.packets, backward.bytes],
      ] as const;
    });
    const sent = packets
      .filter(({ protocol }) => protocol === TCP)
      .map((one) => {
        const way = `${formatIp(one.from)}:${one.fromPort} ${formatIp(one.to)}:${one.toPort}`;
        return [way, 1, ipBytesOf(one)] as const;
      });
    expect(connections.length).toBeGreaterThan(50);
    expect(totalsOf(told)).toEqual(totalsOf(sent));

    const summary = (records: readonly FlowRecord[]): readonly string[] =>
      records
        .filter(({ protocol }) => protocol === TCP)
        .map((one) => [...endsOf(one), one.forward.packets, one.forward.flags, one.exchange?.bits])
        .map((cells) => cells.join(' '))
        .sort();
    expect(summary(recordsIn(eveLogOf(packets)))).toEqual(summary(real));
  });

  test.each([
    ['vertical-fin', 1],
    ['syn-flood', 1],
    ['home-pages', 1],
    ['web-query', 1],
  ])('shows %s', async (name, variant) => {
    const scenario = { ...scenarioNamed(name), toldBy: 'suricata' } as const;
    const { rightS, incidents } = await judgeVariant(scenario, 'development', variant, false);
    expect(rightS).toBeDefined();
    expect(new Set(incidents.map(({ threat }) => threat)).size).toBe(1);
  });

  test('tells the flows of an hour in a capture in any order, and each counts at its time', async () => {
    const scenario = { ...scenarioNamed('lookalikes'), toldBy: 'suricata' } as const;
    const { hours, incidents } = await judgeVariant(scenario, 'development', 1, false);
    expect(incidents).toEqual([]);
    expect(hours).toBeCloseTo(1, 1);
  });

  test('tells a password in a header only with dump-all-headers', async () => {
    const packets = talked(
      80,
      ['client', `GET /a HTTP/1.1\r\nAuthorization: Basic YTpi\r\n\r\n${' '.repeat(60)}`],
      ['server', `HTTP/1.1 401 Unauthorized\r\n\r\n${' '.repeat(60)}`],
    );
    const all = 'outputs.1.eve-log.types.3.http.dump-all-headers=request';
    expect(await exchangesIn(packets)).toMatchObject([{ bits: EXCHANGE.web }]);
    expect(await exchangesIn(packets, [all])).toMatchObject([
      { bits: EXCHANGE.web | EXCHANGE.refusedLogin },
    ]);
  });

  test('tells which logins by FTP and MQTT were refused', async () => {
    const ftp = (reply: string) =>
      talked(
        2_121,
        ['server', '220 Ready\r\n'],
        ['client', 'USER ada\r\n'],
        ['server', '331 Password\r\n'],
        ['client', 'PASS secret\r\n'],
        ['server', `${reply}\r\n`],
      );
    const mqtt = (code: string) =>
      talked(
        1_883,
        ['client', '\x10\x0d\x00\x04MQTT\x04\x02\x00\x3c\x00\x01a'],
        ['server', `\x20\x02\x00${code}`],
      );
    const sessions = [ftp('530 Login incorrect.'), ftp('230 Welcome'), mqtt('\x05'), mqtt('\x00')];
    const told = await Promise.all(sessions.map((packets) => exchangesIn(packets)));
    const [refused, accepted] = [EXCHANGE.login | EXCHANGE.refusedLogin, EXCHANGE.login];
    expect(told.flat().map(({ bits }) => bits)).toEqual([refused, accepted, refused, accepted]);
  });
});

test.skipIf(!hasData || !hasPrograms('suricata')).each([
  ['benign__tcpreplay__test', []],
  ['port_scan__curated__nmap_80_all', ['port_scan']],
  ['brute_force__zeek__bruteforce', ['brute_force']],
])(
  'Suricata tells of the public capture %s (needs suricata and the data folder)',
  async (name, types) => {
    const log = await suricataLogOf(gunzipSync(readFileSync(capture(name))));
    const { incidents, counters } = await judgedLog('eve', log);
    expect(counters).not.toHaveProperty('rows_malformed');
    expect([...new Set(incidents.map(({ type }) => type))]).toEqual(types);
  },
);
