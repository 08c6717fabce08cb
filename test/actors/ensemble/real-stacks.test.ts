/** What is reported depends on what programs do, and not on how their TCP stacks and paths carry it. */
import { expect, test } from 'vitest';
import { CONTEXT } from '#proto/context.ts';
import { FLOW, recordsOf, TCP_FLAG } from '#proto/flow-batch.ts';
import { meterBytes } from '#test/kit/traffic/metering.ts';
import { probing, REAL_STACKS, type Rewrite } from '#test/kit/traffic/real-stacks.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { captureOf, type LabPacket } from '#test/lab/packet.ts';
import { newScene, type Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';

type Make = (scene: Scene) => void;

/** The server at this port is external, and all others are internal. */
const VENDOR = 7_311;

const sessions =
  (count: number, port: number, converse: (line: Talk) => void): Make =>
  (scene) => {
    const [inside, outside] = [scene.inside(port % 200), scene.outside()];
    const [client, server] = port === VENDOR ? [inside, outside] : [outside, inside];
    for (let i = 1; i <= count; i += 1) {
      const line = talk(scene, { client, server, port, atUs: scene.beganUs + i * 50_000 });
      line.open();
      converse(line);
    }
  };

const slowloris = sessions(150, 80, (line) => {
  line.say('client', 700, 'GET / HTTP/1.1');
  line.wait(15.1e6);
  line.say('client', 9, 'X-a: b');
});

const hungLogins = sessions(30, 22, (line) => {
  for (const side of ['server', 'client'] as const) line.say(side, 40, 'SSH-2.0-Go');
  for (const bytes of [1_600, 44, 52]) {
    line.say('client', bytes);
    line.say('server', bytes);
  }
  line.say('client', 84);
  line.wait(15.1e6);
  line.close('client');
});

const calling = (pausesS: readonly number[], orderBytes: number): Make =>
  sessions(1, VENDOR, (line) => {
    line.say('client', 200, 'hello there');
    line.say('server', 9_000, 'go on');
    for (const pauseS of pausesS) {
      line.wait(pauseS * 1e6);
      line.say('server', orderBytes);
      line.say('client', 9 * pauseS);
    }
    line.close('client');
  });

const device = calling([31, 47, 64, 900], 0);
const bot = calling([16, 32, 48], 20);

const ftpLogins = (count: number, openS = 0): Make =>
  sessions(count, 21, (line) => {
    line.say('server', 20, '220 FTP ready');
    line.say('client', 11, 'USER anna\r\n');
    line.say('server', 20, '331 Password');
    line.say('client', 12, `PASS ${Math.round(line.nowUs() % 9e4) + 1e4}\r\n`);
    line.say('server', 22, '530 Login incorrect.');
    line.wait(openS * 1e6);
    line.close('server');
  });

const reportOf = async (makes: readonly Make[], rewrite: Rewrite): Promise<readonly string[]> => {
  const incidents = await incidentsOf((scene) => {
    for (const make of makes) make(scene);
    scene.packets.push(...rewrite(scene.packets.splice(0)));
  });
  return [...new Set(incidents.map(({ threat, action }) => `${threat} ${action}`))].sort();
};

test.each<[string, Rewrite]>([
  ['tidy packets', (packets) => packets],
  ...Object.entries(REAL_STACKS),
  ['keep-alives of the client', probing(['client'], 0, 15)],
  ['keep-alives with a byte of the server', probing(['server'], 1, 15)],
  ['keep-alives with a byte of both sides', probing(['client', 'server'], 1, 15)],
  ['keep-alives and ECN', (packets) => REAL_STACKS.ecn(probing(['server'], 0, 15)(packets))],
])('the report is the same with %s', async (_, rewrite) => {
  expect
    .soft(await reportOf([slowloris, bot, ftpLogins(40)], rewrite))
    .toEqual(expect.arrayContaining(['brute_force drop', 'dos drop', 'malware_c2 rate_limit']));
  expect(await reportOf([device, hungLogins], rewrite)).toEqual(['brute_force rate_limit']);
});

/** Repeats the segments that match `text` after growing pauses, as when their acknowledgements are lost. */
const resending =
  (text: RegExp): Rewrite =>
  (packets) =>
    packets.flatMap((p) =>
      text.test(p.text ?? '')
        ? Array.from({ length: 9 }, (_, i) => ({ ...p, timeUs: p.timeUs + 2e5 * (2 ** i - 1) }))
        : [p],
    );

test('a retransmitted refusal is one failed login', async () => {
  expect(await reportOf([ftpLogins(3)], resending(/^530/))).toEqual([]);
  expect(await reportOf([ftpLogins(3, 60)], resending(/^(PASS|530)/))).toEqual([]);
});

test('a retransmitted response is no order', async () => {
  expect(await reportOf([calling([60, 1, 1], 0)], resending(/^go on/))).toEqual([]);
});

test('a full window is seen in an acknowledgement that signals congestion', () => {
  const scene = newScene(1, { oneWay: false, v6: false });
  calling([], 0)(scene);
  const packets = REAL_STACKS.ecn(scene.packets).map((p) => ({ ...p, window: 0 }));
  const { columns } = meterBytes(captureOf(packets)).batches[0]!;
  expect(FLOW.get.context(recordsOf(columns), 0) & CONTEXT.stalled).toBe(CONTEXT.stalled);
});

const greeted = sessions(1, VENDOR, (line) => {
  line.say('server', 20, 'go on');
  line.wait(22e6);
  line.say('client', 1, '?');
  line.say('server', 9, 'bye');
});

test.each<[string, (p: LabPacket) => readonly LabPacket[]]>([
  [
    'a repeated SYN',
    (p) => (p.flags === TCP_FLAG.syn ? [{ ...p, timeUs: p.timeUs - 7e6 }, p] : [p]),
  ],
  [
    'a FIN after keep-alives',
    (p) => [p.text === '?' ? { ...p, payload: 0, flags: TCP_FLAG.fin | TCP_FLAG.ack } : p],
  ],
  ['a missed request after keep-alives', (p) => (p.text === '?' ? [] : [p])],
])('the response to %s is no order', (_, change) => {
  const scene = newScene(1, { oneWay: false, v6: false });
  greeted(scene);
  const packets = probing(['client'], 0, 15)(scene.packets).flatMap(change);
  expect(meterBytes(captureOf(packets)).flows.map(({ wakes }) => wakes)).toEqual([0]);
});

/** TLS clients that send a few unanswered bytes after each pause. */
const trickling = (responseBytes: number, pauseS: number): Make =>
  sessions(150, 443, (line) => {
    for (const [i, bytes] of [517, 3_000, 480, responseBytes].entries()) {
      line.say(i % 2 === 0 ? 'client' : 'server', bytes, i < 2 ? '\x16\x03\x01' : '\x17\x03\x03');
    }
    for (let i = 0; i < 3; i += 1) {
      line.wait(pauseS * 1e6);
      line.say('client', 30, '\x17\x03\x03');
    }
  });

test.each<[string, Make, string[]]>([
  ['accuse no heartbeats that follow a response', trickling(200, 30.1), []],
  ['accuse no messages that are minutes apart', trickling(0, 180.1), []],
  ['hide no slow request over TLS', trickling(0, 15.1), ['dos drop']],
])('keep-alives %s', async (_, make, report) => {
  expect(await reportOf([make], probing(['server'], 0, 15))).toEqual(report);
});

test('a flood that replies to its own keep-alives is reported', async () => {
  const flood = (p: LabPacket): readonly LabPacket[] =>
    Array.from({ length: 8_000 }, (_, i) => ({
      ...p,
      timeUs: p.timeUs + i * 1_200,
      payload: i % 2,
      sequence: p.sequence! - (i % 2),
    }));
  const rewrite: Rewrite = (all) => all.flatMap((p) => (p.flags === TCP_FLAG.ack ? flood(p) : p));
  expect(await reportOf([sessions(4, 80, () => undefined)], rewrite)).toEqual(['dos rate_limit']);
});

test('refusals count in a capture without sequence numbers', async () => {
  const guesses = sessions(2, 21, (line) => {
    for (let i = 10; i < 40; i += 1) {
      line.say('client', 12, `PASS abc${i}\r\n`);
      line.say('server', 22, '530 Login incorrect.');
    }
  });
  const scrub: Rewrite = (all) => all.map((p) => ({ ...p, sequence: 0, acknowledgement: 0 }));
  expect(await reportOf([guesses], scrub)).toEqual(['brute_force rate_limit']);
});
