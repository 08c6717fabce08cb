/** Logins that a balancer passes on, and that the server refuses. */
import type { Address } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';

/** For two minutes, each with another password, and said to be of another visitor. */
export const refusedLogins = (
  scene: Scene,
  client: Address,
  perSecond: number,
  server: Address = scene.inside(9),
): void => {
  for (let i = 0; i < 120 * perSecond; i += 1) {
    const atUs = scene.beganUs + (i * 1e6) / perSecond;
    const line = talk(scene, { client, server, port: 8080, atUs, tripUs: 400 });
    const form = `email=kim${i}&password=${scene.rng.between(1e6, 1e9)}`;
    const head = `Host: shop\r\nX-Forwarded-For: 203.0.113.${i % 250}\r\nContent-Length: ${form.length}`;
    const request = `POST /login HTTP/1.1\r\n${head}\r\n\r\n${form}`;
    line.open();
    line.say('client', request.length, request);
    line.say('server', 300, 'HTTP/1.1 401 Unauthorized');
    line.close('server');
  }
};
