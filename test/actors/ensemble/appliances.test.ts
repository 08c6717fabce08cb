/** Only the format of their payload distinguishes appliances that report to their service all day from malware. */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const OFFICE = scenarioNamed('coffee-break');

const threatsOf = async (make: (scene: Scene) => void): Promise<readonly string[]> => {
  const { incidents } = await judgeVariant({ ...OFFICE, make }, 'test', 21, false);
  return incidents.map(({ threat }) => threat);
};

const noise = ({ rng }: Scene, bytes: number): string =>
  String.fromCharCode(...Array.from({ length: bytes }, () => rng.between(0, 255)));

/** Thirty calls, about 45 seconds apart. */
const reporting = (port: number, wordsOf: (scene: Scene) => string) => (scene: Scene) => {
  const ends = { client: scene.inside(5), server: scene.outside(), port };
  for (let call = 0; call < 30; call += 1) {
    const atUs = scene.beganUs + call * 45e6 + scene.rng.between(0, 8e6);
    const line = talk(scene, { ...ends, atUs });
    const words = wordsOf(scene);
    line.open();
    line.say('client', words.length, words);
    line.say('server', 28);
    line.close('client');
  }
};

const posting = (path: string, beginning: string) =>
  reporting(8080, (scene) => {
    const head = 'Host: wifi.example.net:8080\r\nUser-Agent: AirControl Agent v1.0';
    return `POST ${path} HTTP/1.1\r\n${head}\r\n\r\n${beginning}${noise(scene, 400)}`;
  });

test('an access point that informs its controller takes no orders, and other coded posts do', async () => {
  expect(await threatsOf(posting('/inform', 'TNBU\0\0\0\0'))).toEqual([]);
  expect(await threatsOf(posting('/inform', 'ABCD\0\0\0\0'))).toEqual(['malware_c2']);
  expect(await threatsOf(posting('/gate', 'TNBU\0\0\0\0'))).toEqual(['malware_c2']);
});

test('an alarm panel that tests its line takes no orders, and a frame of another length does', async () => {
  const framed = (length: string) =>
    reporting(3061, () => `\n909C${length}"NULL"0000L0#4821[]_20:10:33,10-14-2024\r`);
  expect(await threatsOf(framed('0027'))).toEqual([]);
  expect(await threatsOf(framed('0099'))).toEqual(['malware_c2']);
});

/** Five minutes of bytes, so that the connection is cut into several flows. */
const streaming = (opening: string) => (scene: Scene) => {
  const ends = { client: scene.inside(5), server: scene.outside(), port: 8000 };
  const line = talk(scene, { ...ends, atUs: scene.beganUs });
  line.open();
  line.say('client', opening.length, opening);
  line.say('server', 19, 'HTTP/1.0 200 OK\r\n\r\n');
  for (let piece = 0; piece < 600; piece += 1) {
    line.say('client', 1200, `\xff\xfb${noise(scene, 30)}`);
    line.wait(scene.rng.between(100_000, 900_000));
  }
};

test('the rest of a long web request is no unknown protocol', async () => {
  const head = 'Host: radio.example.net:8000\r\nContent-Type: audio/mpeg';
  expect(await threatsOf(streaming(`PUT /live HTTP/1.1\r\n${head}\r\n\r\n`))).toEqual([]);
});
