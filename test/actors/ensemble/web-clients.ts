/** Clients of one server, for the tests of floods. */
import type { Address } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';

/** The client's connection number `k`, opened `atS` into the scene. */
export const opened = (scene: Scene, client: Address, atS: number, k: number, port = 443): Talk => {
  const ends = { client, server: scene.inside(2), port, clientPort: 20_000 + k, tripUs: 500 };
  const line = talk(scene, { ...ends, atUs: scene.beganUs + atS * 1e6 });
  line.open();
  return line;
};

/** Opens `count` connections whose requests are never completed. */
export const waiting =
  (client: Address, count: number, port?: number) =>
  (scene: Scene): void => {
    for (let k = 0; k < count; k += 1) {
      const line = opened(scene, client, k / 20, k, port);
      line.say('client', 100, 'GET / HTTP/1.1');
      for (let more = 0; more < 4; more += 1) {
        line.wait(8e6);
        line.say('client', 8, 'X-a: b\r\n');
      }
    }
  };
