/** A botnet that guesses slowly at a server, while one legitimate client causes nearly all of that server's traffic. */
import { expect, test } from 'vitest';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import type { Address } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

const GAP_US = 10e6;
const TURNS = 110;

const fail = (scene: Scene, client: Address, atUs: number): void => {
  const line = talk(scene, { client, server: scene.inside(2), port: 21, atUs });
  line.open();
  line.say('server', 20, '220 ');
  line.say('client', 14, 'USER a');
  line.say('server', 20, '331 ');
  line.say('client', 14, 'PASS a');
  line.say('server', 22, '530 Login incorrect.');
  line.close('client');
};

/** The source and action of each incident, if `client` keeps uploading and `turn` happens every ten seconds. */
const judged = async (
  client: (scene: Scene) => Address,
  turn: (scene: Scene, atUs: number, k: number) => void,
): Promise<readonly string[]> => {
  const incidents = await incidentsOf((scene) => {
    const { inside, beganUs, rng } = scene;
    const ends = { client: client(scene), server: inside(2), port: 443, atUs: beganUs };
    const line = talk(scene, ends);
    line.open();
    for (let k = 0; k < TURNS; k += 1) {
      turn(scene, beganUs + k * GAP_US, k);
      line.wait(beganUs + k * GAP_US - line.nowUs());
      line.say('client', rng.between(150_000, 200_000));
      line.say('server', rng.between(100, 900));
    }
    line.close('client');
  });
  return incidents.map(({ threat, source, action }) => `${threat} ${source || 'many'} ${action}`);
};

const botnet = (scene: Scene, atUs: number): void => fail(scene, scene.outside(), atUs);

test("a busy external client is not blamed for a botnet's guesses", async () => {
  expect(await judged(({ outside }) => outside(), botnet)).toEqual(['brute_force many none']);
});

test("a busy internal client does not hide a botnet's guesses", async () => {
  expect(await judged(({ inside }) => inside(77), botnet)).toEqual(['brute_force many none']);
});

// Each of 30 clients fails too seldom to get a window of its own.
test.each([3, 30])(
  '%i internal clients with an outdated password make no botnet of the visitors',
  async (clients) => {
    const outdated = (scene: Scene, atUs: number, k: number): void => {
      fail(scene, scene.inside(80 + (k % clients)), atUs);
      if (k % 3 !== 0) return;
      const line = talk(scene, {
        client: scene.outside(),
        server: scene.inside(2),
        port: 21,
        atUs,
      });
      line.open();
      line.say('server', 20, '220 ');
      line.say('client', 14, 'USER a');
      line.say('server', 20, '230 ');
      line.close('client');
    };
    expect(await judged(({ inside }) => inside(77), outdated)).toEqual([]);
  },
);
