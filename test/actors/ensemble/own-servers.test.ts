/** A device that reports to its own server looks like a beacon. Nothing else that it ordinarily does may add up to a drop. */
import { expect, test } from 'vitest';
import { address, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const ENDS = { client: address('10.0.0.9'), server: address('81.2.69.1'), port: 9_880 };

test.each(['{"path":"/../../../../etc/passwd"}', `{"agent":"\${jndi:ldap://a.example/a}"}`])(
  'a log collector is not dropped for the record %s',
  async (record) => {
    const make = (scene: Scene): void => {
      for (let i = 0; i < 40; i += 1) {
        const text = [
          ...['POST /logs HTTP/1.1', 'Host: 81.2.69.1:9880', 'User-Agent: Fluent-Bit'],
          ...['Content-Type: application/json', 'Content-Length: 90', ''],
          (i === 25 ? record : '{"path":"/"}').padEnd(90),
        ].join('\r\n');
        const line = talk(scene, { ...ENDS, atUs: scene.beganUs + i * 10e6 });
        line.open();
        line.say('client', text.length, text);
        line.say('server', 200, 'HTTP/1.1 200 OK\r\n');
        line.close('client');
      }
    };
    const scenario = { name: 's', class: 'benign', views: { oneWay: false, v6: false }, make };
    const { incidents } = await judgeVariant(scenario, 'development', 1, false);
    expect(incidents.map(({ action }) => action)).toEqual(['rate_limit', 'none']);
  },
);

test.each([
  [200, true],
  [1, false],
])('with exploit requests and %i swollen echoes, a drop is %s', async (swollen, isDropped) => {
  const make = (scene: Scene): void => {
    const call = (atS: number, port: number, text?: string): void => {
      const line = talk(scene, { ...ENDS, port, atUs: scene.beganUs + atS * 1e6 });
      line.open();
      line.say('client', 500, text);
      line.say('server', 200);
      line.close('client');
    };
    for (let atS = 0; atS < 400; atS += 10) call(atS, 443);
    for (let atS = 1; atS < 400; atS += 20)
      call(atS, 80, 'GET /?a=../../../../etc/passwd HTTP/1.1\r\nHost: a\r\n\r\n');
    for (let i = 0; i < swollen; i += 1) {
      const ping = { protocol: 1, fromPort: 0, toPort: 0, timeUs: scene.beganUs + (200 + i) * 1e6 };
      scene.packets.push(
        { ...ping, from: ENDS.client, to: ENDS.server, icmpType: 8, payload: 80 },
        { ...ping, from: ENDS.server, to: ENDS.client, icmpType: 0, payload: 900 },
      );
    }
  };
  const scenario = { name: 's', class: 'benign', views: { oneWay: false, v6: false }, make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, false);
  expect(incidents.some(({ action }) => action === 'drop')).toBe(isDropped);
});
