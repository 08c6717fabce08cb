/** A P2P client fails to reach most of its peers, and many of them use the same ports. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { TCP } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

const GNUTELLA = 'GNUTELLA/0.6 503 ';
const DONKEY = `\xe3\x28\0\0\0\x4c${'a'.repeat(39)}`;
const TLS = '\x16\x03\x03\0';
const PORTS = [4_662, 6_346, 6_881];

type Calls = {
  answer: string;
  ports: number[];
  everyS: number;
  oneIn: number;
  synsS: number[];
  bytes?: number;
};

const calls =
  ({ answer, ports, everyS, oneIn, synsS, bytes = 300 }: Calls) =>
  (scene: Scene): void => {
    for (let n = 0; n < 150; n += 1) {
      const [port, atUs] = [ports[n % ports.length]!, scene.beganUs + n * everyS * 1e6];
      const ends = { client: scene.inside(30), server: scene.outside(), port, atUs };
      if (n % oneIn > 0) {
        const syn = { from: ends.client, to: ends.server, protocol: TCP, flags: TCP_FLAG.syn };
        for (const afterS of synsS) {
          const timeUs = Math.round(atUs + afterS * 1e6);
          scene.packets.push({ ...syn, fromPort: 40_000 + n, toPort: port, timeUs });
        }
        continue;
      }
      const line = talk(scene, ends);
      line.open();
      line.say('client', 90, port === 80 ? 'GET /a HTTP/1.1\r\n' : undefined);
      line.say('server', bytes, answer);
      line.close('server');
    }
  };

test.each([
  ['Gnutella peers', GNUTELLA, [6_346], 1.5, []],
  ['eDonkey peers', DONKEY, [4_662], 1.5, []],
  ['encrypted peers at three ports', TLS, PORTS, 1.1, []],
  ['other servers at one port', TLS, [6_346], 1.5, ['port_scan']],
  ['other servers at three ports, quickly', TLS, PORTS, 0.6, ['port_scan']],
  ['Gnutella peers, very quickly', GNUTELLA, [6_346], 0.3, ['port_scan']],
])('a host calls %s, and one in four answers', async (_, answer, ports, everyS, threats) => {
  expect(await threatsOf(calls({ answer, ports, everyS, oneIn: 4, synsS: [0] }))).toEqual(threats);
});

test.each([
  ['a scan of web servers', 'HTTP/1.1 200 OK', 80, 15, ['port_scan']],
  ['a scan of Gnutella peers', GNUTELLA, 6_346, 15, ['port_scan']],
  ['a browser behind a filter', 'HTTP/1.1 200 OK', 80, 2, []],
])('%s repeats its SYNs', async (_, answer, port, oneIn, threats) => {
  const how = { answer, ports: [port], everyS: 0.3, oneIn, synsS: [0, 1, 3], bytes: 3_000 };
  expect(await threatsOf(calls(how))).toEqual(threats);
});
