/** Attacks on web servers over connections that are complete: too many requests, or requests that never end. */
import { type Site, visitors } from './busy-server.ts';
import type { Address } from './packet.ts';
import { type Scene, spread } from './scene.ts';
import { type Talk, talk } from './talk.ts';

const LASTS_US = 12e6;

const request = (scene: Scene, line: Talk, bytes: number, secret: boolean): void => {
  line.say('client', bytes, secret ? '\x17\x03\x03' : scene.rng.pick(['GET /', 'POST /']));
  line.wait(scene.rng.between(200, 6_000));
  line.say(
    'server',
    Math.round(spread(scene.rng, 150, 6_000)),
    secret ? '\x17\x03\x03' : 'HTTP/1.1 200 OK',
  );
};

/** A few clients, each with 80 to 500 requests a second: over one connection, many, or one for each request. */
export const httpFlood = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const server = inside(rng.between(2, 250));
  const port = rng.pick([80, 443, 8080, rng.between(1_024, 65_535)]);
  const clients = Array.from({ length: rng.pick([1, 1, 2, 3]) }, outside);
  const perSecond = spread(rng, 80, 500);
  const each = rng.pick([1, 1, rng.between(2, 20), 1_000]);
  const bytes = rng.between(70, 900);
  for (const client of clients) {
    const count = Math.round((perSecond * LASTS_US) / 1e6);
    // Enough parallel connections to reach the rate, each with one request every 40 ms.
    const lanes = Math.max(1, Math.round(perSecond / 25));
    const lines = Array.from({ length: lanes }, (_, lane) => ({
      line: undefined as Talk | undefined,
      left: 0,
      lane,
    }));
    for (let i = 0; i < count; i += 1) {
      const place = lines[i % lanes]!;
      const atUs = beganUs + 2e6 + (i / perSecond) * 1e6;
      if (place.left === 0 || place.line === undefined) {
        place.line = talk(scene, { client, server, port, atUs, tripUs: rng.between(1_000, 9_000) });
        place.line.open();
        place.left = each;
      }
      place.line.wait(Math.max(0, atUs - place.line.nowUs()));
      request(scene, place.line, bytes, port === 443);
      place.left -= 1;
      if (place.left === 0) place.line.close(rng.unit() < 0.5 ? 'client' : 'server');
    }
  }
};

/** Derived from the start time, so that the visitors and the attack use the same server. */
const siteOf = ({ inside, beganUs }: Scene): Site => {
  const lot = Math.floor(beganUs / 1e6);
  return { server: inside(2 + (lot % 200)), port: [80, 443, 8080][lot % 3]! };
};

export const fewVisitors = (scene: Scene): void =>
  visitors(scene, siteOf(scene), 3, scene.beganUs - 90e6, scene.beganUs + LASTS_US);

/**
 * 5 to 200 clients share 150 to 600 requests a second for one URL or random ones, with or without
 * keep-alive.
 */
export const httpBotnet = (scene: Scene): void => {
  const { rng, outside, beganUs } = scene;
  const { server, port } = siteOf(scene);
  const bots = Math.round(spread(rng, 5, 200));
  const gapUs = (1e6 * bots) / spread(rng, 150, 600);
  const each = rng.pick([1, rng.between(2, 20), 1_000]);
  const [bytes, answer] = [rng.between(120, 700), Math.round(spread(rng, 300, 4_000))];
  const isMadeUp = rng.unit() < 0.5;
  for (let bot = 0; bot < bots; bot += 1) {
    const ends = { client: outside(), server, port, tripUs: rng.between(2_000, 20_000) };
    let line: Talk | undefined;
    for (let i = 0, atUs = gapUs * rng.unit(); atUs < LASTS_US; i += 1, atUs += gapUs) {
      if (i % each === 0 || line === undefined) {
        line?.close('client');
        line = talk(scene, { ...ends, atUs: beganUs + 2e6 + atUs });
        line.open();
      }
      line.wait(Math.max(0, beganUs + 2e6 + atUs - line.nowUs()));
      const path = isMadeUp ? `/search?q=${rng.between(1e5, 1e6 - 1)}` : '/api/items';
      line.say('client', bytes, port === 443 ? '\x17\x03\x03' : `GET ${path} HTTP/1.1\r\n`);
      line.say('server', answer, port === 443 ? '\x17\x03\x03' : 'HTTP/1.1 200 OK');
    }
  }
};

/**
 * Floods the home page, with a random query to bypass caches. The source is one internal host, or
 * many external ones that each send only a few requests a second.
 */
export const homePages = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const server = inside(rng.between(2, 50));
  const isOfMany = rng.unit() < 0.5;
  const clients = isOfMany ? Array.from({ length: 60 }, outside) : [inside(rng.between(60, 250))];
  const perSecond = spread(rng, 110, 300);
  for (let i = 0; i < 10 * perSecond; i += 1) {
    const atUs = beganUs + 2e6 + Math.round((i / perSecond) * 1e6);
    const line = talk(scene, { client: clients[i % clients.length]!, server, port: 80, atUs });
    line.open();
    line.say('client', rng.between(120, 500), `GET /?${rng.between(1, 1e6)}=a HTTP/1.1\r\n`);
    line.say('server', 900, 'HTTP/1.1 200 OK');
    line.close('server');
  }
};

/** Connections complete the handshake and then stay idle, until the server can accept no more. */
export const silentConnections = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const [server, port] = [inside(rng.between(2, 250)), rng.pick([22, 80, 443, 5060])];
  const clients = Array.from({ length: rng.pick([1, 20, 150]) }, outside);
  const perSecond = spread(rng, 200, 900);
  for (let i = 0; i < 6 * perSecond; i += 1) {
    const atUs = beganUs + 2e6 + Math.round((i / perSecond) * 1e6);
    talk(scene, { client: clients[i % clients.length]!, server, port, atUs }).open();
  }
};

type Slow = (scene: Scene, line: Talk, pauseUs: number) => void;

/** Slowloris: one header line after the other, and never the empty one. */
const slowHeaders: Slow = ({ rng }, line, pauseUs) => {
  line.say('client', rng.between(60, 300), 'GET / HTTP/1.1');
  for (let i = 0; i < 6; i += 1) {
    line.wait(pauseUs * (0.8 + 0.4 * rng.unit()));
    line.say('client', rng.between(1, 40), 'X-a: b');
  }
};

/** R-U-Dead-Yet: a form whose fields come byte by byte. */
const slowBody: Slow = ({ rng }, line, pauseUs) => {
  line.say('client', rng.between(200, 500), 'POST / HTTP/1.1');
  for (let i = 0; i < 8; i += 1) {
    line.wait(pauseUs * (0.8 + 0.4 * rng.unit()));
    line.say('client', rng.between(1, 12), 'a');
  }
};

/** One client holds 50 to 400 connections open, each for about 20 to 110 seconds. */
const slow =
  (way: Slow) =>
  (scene: Scene): void => {
    const { rng, inside, outside, beganUs } = scene;
    const [client, server]: readonly [Address, Address] = [outside(), inside(rng.between(2, 250))];
    const port = rng.pick([80, 8080, 443, rng.between(1_024, 65_535)]);
    const count = rng.between(50, 400);
    const pauseUs = spread(rng, 3e6, 14e6);
    const beginUs = rng.between(5_000, 60_000);
    for (let i = 0; i < count; i += 1) {
      const line = talk(scene, { client, server, port, atUs: beganUs + 2e6 + i * beginUs });
      line.open();
      way(scene, line, pauseUs);
    }
  };

/** 200 to 1,500 such connections, which 3 to 300 clients share. */
export const slowBotnet = (scene: Scene): void => {
  const { rng, inside, outside, beganUs } = scene;
  const server = inside(rng.between(2, 250));
  const port = rng.pick([80, 8080, 443, rng.between(1_024, 65_535)]);
  const clients = Array.from({ length: Math.round(spread(rng, 3, 300)) }, outside);
  const count = Math.round(spread(rng, 200, 1_500));
  const way = rng.pick([slowHeaders, slowBody]);
  const pauseUs = spread(rng, 3e6, 14e6);
  const rampUs = spread(rng, 2e6, 30e6);
  for (let i = 0; i < count; i += 1) {
    const atUs = beganUs + 2e6 + (rampUs * i) / count;
    const line = talk(scene, { client: clients[i % clients.length]!, server, port, atUs });
    line.open();
    way(scene, line, pauseUs);
  }
};

export const slowloris = slow(slowHeaders);
export const slowPost = slow(slowBody);
