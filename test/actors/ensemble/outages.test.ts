/** Clients that retry during an outage look like a flood. They are reported, but not dropped. */
import { expect, test } from 'vitest';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const HEAD = ' /v1/orders HTTP/1.1\r\nHost: shop.example\r\nUser-Agent: okhttp/4.12.0\r\n';
const GET = `GET${HEAD}\r\n`;
const send = (line: Talk, text: string): void => line.say('client', text.length, text);

/** What is reported of an external client that is served for a minute, and then runs `script` on new connections for 15 seconds. */
const reported = async (perSecond: number, script: (line: Talk) => void) => {
  const make = (scene: Scene): void => {
    const ends = { client: scene.outside(), server: scene.inside(3), port: 80, tripUs: 400 };
    const { rng, beganUs } = scene;
    for (let atUs = beganUs; atUs < beganUs + 75e6; ) {
      const isHealthy = atUs < beganUs + 60e6;
      const line = talk(scene, { ...ends, atUs });
      line.open();
      if (isHealthy) {
        send(line, GET);
        line.say('server', rng.between(300, 900), 'HTTP/1.1 200 OK');
        line.close('client');
      } else script(line);
      atUs += rng.gapUs(isHealthy ? 3 : perSecond);
    }
  };
  const scenario = { ...scenarioNamed('coffee-break'), make };
  const { incidents } = await judgeVariant(scenario, 'development', 1, true);
  return incidents.map(({ threat, action }) => `${threat} ${action}`);
};

test.each([
  ['server', 'close', 'dos rate_limit'],
  ['server', 'reset', 'dos rate_limit'],
  ['client', 'reset', 'dos drop'],
] as const)('after each request, the %s ends with a %s: %s', async (side, ending, expected) => {
  const script = (line: Talk): void => {
    send(line, GET);
    line[ending](side);
  };
  expect(await reported(100, script)).toEqual([expected]);
});

test.each([
  ['server', 'dos rate_limit'],
  ['client', 'dos drop'],
] as const)('the %s closes each connection before any payload: %s', async (side, expected) => {
  expect(await reported(100, (line) => line.close(side))).toEqual([expected]);
});

test.each([
  ['503 Service Unavailable', 'dos rate_limit'],
  ['200 OK', 'dos drop'],
])('each request gets a page with the status %s at once: %s', async (status, expected) => {
  const script = (line: Talk): void => {
    send(line, GET);
    line.say('server', 170, `HTTP/1.1 ${status}\r\nContent-Type: text/html\r\n`);
    line.say('server', 200, '<html>');
    line.reset('client');
  };
  expect(await reported(100, script)).toEqual([expected]);
});

test('a client that gives up on a few of its failing requests is not dropped', async () => {
  let count = 0;
  const script = (line: Talk): void => {
    count += 1;
    send(line, GET);
    if (count % 200 !== 0) line.say('server', 170, 'HTTP/1.1 503 Service Unavailable\r\n');
    line.reset('client');
  };
  expect(await reported(100, script)).toEqual(['dos rate_limit']);
});

test.each([
  ['POST', '', 'dos rate_limit'],
  ['PUT', '', 'dos rate_limit'],
  ['POST', 'a', 'dos drop'],
])('the headers of a %s arrive, and later "%s" of its body: %s', async (method, more, expected) => {
  const script = (line: Talk): void => {
    send(line, `${method}${HEAD}Content-Length: 40000\r\n\r\n`);
    line.wait(10e6);
    if (more !== '') send(line, more);
    line.wait(5e6);
    line.reset('client');
  };
  expect(await reported(5, script)).toEqual([expected]);
});

test.each([
  ['the start of its body, and resets', 'foo=bar', 'reset'],
  ['no body, and its FIN shows that', '', 'close'],
] as const)('a slow POST is dropped if it sends %s', async (_, body, ending) => {
  const script = (line: Talk): void => {
    send(line, `POST${HEAD}Content-Length: 8192\r\n\r\n${body}`);
    line.wait(15e6);
    line[ending]('client');
  };
  expect(await reported(5, script)).toEqual(['dos drop']);
});
