/** Floods at servers that have visitors of their own, whose traffic `math` has learned. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { atBusyServer, visitors } from '#test/lab/busy-server.ts';
import { TCP, UDP } from '#test/lab/packet.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import { ephemeral, type Scene } from '#test/lab/scene.ts';
import { ask, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const judged = (make: (scene: Scene) => void) =>
  judgeVariant({ ...scenarioNamed('coffee-break'), make }, 'development', 1, false);

test.each([
  ['syn-flood', 2, undefined],
  ['home-pages', 3, undefined],
  ['home-pages', 3, 'zeek'],
  ['silent-connections', 2, undefined],
  ['silent-connections', 4, 'router'],
] as const)('%s of many hosts is found among visitors: variant %i, %s', async (name, k, toldBy) => {
  const busy = { ...atBusyServer(scenarioNamed(name), 12), toldBy };
  const { incidents } = await judgeVariant(busy, 'development', k, false);
  expect(incidents.map(({ threat, source, action }) => [threat, source, action])).toEqual([
    ['ddos', '', 'rate_limit'],
  ]);
});

test('screens that poll a page are not reported when a crowd of visitors comes', async () => {
  const { incidents } = await judged((scene) => {
    const { beganUs } = scene;
    const site = { server: scene.inside(3), port: 80 };
    for (let screen = 0; screen < 40; screen += 1) {
      const line = talk(scene, { ...site, client: scene.outside(), atUs: beganUs + screen * 2e4 });
      line.open();
      while (line.nowUs() < beganUs + 70e6) {
        line.say('client', 300, 'GET / HTTP/1.1\r\n');
        line.say('server', 900, 'HTTP/1.1 200 OK');
        line.wait(950_000);
      }
    }
    visitors(scene, site, 5, beganUs, beganUs + 60e6);
    visitors(scene, site, 150, beganUs + 60e6, beganUs + 64e6);
  });
  expect(incidents).toEqual([]);
});

/** Clients from far away, of which one in thirty never completes its handshake. */
const crowd = (scene: Scene, perSecond: number, fromS: number, untilS: number): void => {
  const { rng, beganUs, packets } = scene;
  const site = { server: scene.inside(3), port: 443 };
  for (let atS = fromS; atS < untilS; atS += rng.gapUs(perSecond) / 1e6) {
    const [atUs, tripUs] = [beganUs + atS * 1e6, rng.around(60_000, 0.7)];
    const line = talk(scene, { ...site, client: scene.outside(), atUs, tripUs });
    line.open();
    if (rng.unit() < 1 / 30) packets.pop();
    else line.say('client', 517, '\x16\x03\x01');
  }
};

test('a crowd that arrives within a second is no SYN flood', async () => {
  const { incidents } = await judged((scene) => {
    crowd(scene, 20, 0, 60);
    crowd(scene, 1_500, 60, 66);
  });
  expect(incidents).toEqual([]);
});

test('a node that starts beside a busy server reports no SYN flood', async () => {
  expect((await judged((scene) => crowd(scene, 2_500, 0, 2))).incidents).toEqual([]);
});

/** A name server with 30 queries a second, which also gets 25 reflected responses a second from `fromS` to `untilS`. */
const reflectedFrom = (fromS: number, untilS: number) => (scene: Scene) => {
  const { beganUs, packets } = scene;
  const [server, clients] = [scene.inside(3), Array.from({ length: 30 }, scene.outside)];
  for (let second = 0; second < untilS; second += 1) {
    const atUs = beganUs + second * 1e6;
    for (const [k, client] of clients.entries()) {
      ask(scene, { client, server, port: 53, atUs: atUs + k * 30_000, tripUs: 500 }, 40, 120);
    }
    for (let k = 0; second >= fromS && k < 25; k += 1) {
      const ends = { from: scene.outside(), to: server, fromPort: 123, toPort: 40_000 + k };
      packets.push({ ...ends, timeUs: atUs + k * 39_000, protocol: UDP, payload: 440 });
    }
  }
};

const lastReportS = async (make: (scene: Scene) => void): Promise<number> => {
  let beganUs = 0;
  const { told } = await judged((scene) => {
    beganUs = scene.beganUs;
    make(scene);
  });
  return (Math.max(...told.map(({ readUs }) => readUs)) - beganUs) / 1e6;
};

test('a flood is still reported when math has learned its level, so that its limit is renewed', async () => {
  expect(await lastReportS(reflectedFrom(60, 1_200))).toBeGreaterThan(900);
});

test('a level that was there when the node started is soon taken as normal', async () => {
  expect(await lastReportS(reflectedFrom(0, 650))).toBeLessThan(120);
});

test('the first full window of a very busy server is no anomaly', async () => {
  const { incidents } = await judged((scene) => {
    const { rng, beganUs } = scene;
    const site = { server: scene.inside(3), port: 443 };
    for (let atUs = beganUs; atUs < beganUs + 12e6; atUs += rng.gapUs(3_000)) {
      const tripUs = rng.around(60_000, 0.7);
      const line = talk(scene, { ...site, client: scene.outside(), atUs, tripUs });
      line.open();
      if (rng.unit() < 0.03) {
        scene.packets.pop();
        continue;
      }
      line.say('client', 517, '\x16\x03\x01');
      line.say('server', 1_400, '\x16\x03\x03');
      line.say('client', rng.between(400, 900), '\x17\x03\x03');
      line.say('server', rng.between(300, 1_400), '\x17\x03\x03');
      line.wait(rng.between(0, 5e6));
      line.close('server');
    }
  });
  expect(incidents).toEqual([]);
});

test('thousands of visitors a second who each ask once for the home page are no flood', async () => {
  const { incidents } = await judged((scene) => {
    const { rng, beganUs } = scene;
    const site = { server: scene.inside(3), port: 80 };
    for (let atUs = beganUs; atUs < beganUs + 8e6; atUs += rng.gapUs(2_500)) {
      const line = talk(scene, { ...site, client: scene.outside(), atUs });
      line.open();
      line.say('client', 300, 'GET / HTTP/1.1\r\n');
      line.say('server', 300, 'HTTP/1.1 200 OK');
    }
  });
  expect(incidents).toEqual([]);
});

/** A site has `perSecond` visits for 40 seconds. Then it is down, and `thenPerSecond` new clients a second try as Linux does. */
const outage = (perSecond: number, thenPerSecond: number, isRefused: boolean) => (scene: Scene) => {
  const { rng, beganUs, packets } = scene;
  const site = { server: scene.inside(3), port: 443 };
  const downUs = beganUs + 40e6;
  visitors(scene, site, perSecond, beganUs, downUs);
  for (let atUs = downUs; atUs < downUs + 25e6; atUs += rng.gapUs(thenPerSecond)) {
    const [client, port] = [scene.outside(), ephemeral(rng)];
    const there = {
      from: client,
      to: site.server,
      fromPort: port,
      toPort: 443,
      flags: TCP_FLAG.syn,
    };
    const back = {
      from: site.server,
      to: client,
      fromPort: 443,
      toPort: port,
      flags: TCP_FLAG.rst | TCP_FLAG.ack,
    };
    for (const afterS of isRefused ? [0] : [0, 1, 2, 3, 4, 5, 7, 11, 19]) {
      const packet = { protocol: TCP, payload: 0, timeUs: Math.round(atUs + afterS * 1e6) };
      packets.push({ ...packet, ...there });
      if (isRefused) packets.push({ ...packet, ...back, timeUs: packet.timeUs + 50 });
    }
  }
};

test.each([
  ['is silent', outage(15, 15, false), []],
  ['refuses them', outage(40, 40, true), []],
  ['gets far more than before', outage(5, 300, true), ['ddos']],
] as const)('the visitors of a site that is down and %s', async (_, make, threats) => {
  expect((await judged(make)).incidents.map(({ threat }) => threat)).toEqual(threats);
});

test('a flood that a site ignores while it serves its visitors is reported at once', async () => {
  const { incidents } = await judged((scene) => {
    outage(30, 200, true)(scene);
    const site = { server: scene.inside(3), port: 443 };
    visitors(scene, site, 30, scene.beganUs + 40e6, scene.beganUs + 66e6);
  });
  expect(incidents[0]?.firstAlertS).toBeLessThan(42);
});

/** Thirty clients each repeat one request over TLS ten times a second, from `fromS` on. */
const repeaters = (fromS: number) => (scene: Scene) => {
  const { rng, beganUs } = scene;
  const site = { server: scene.inside(3), port: 443 };
  visitors(scene, site, 3, beganUs, beganUs + 75e6);
  for (let k = 0; k < 30; k += 1) {
    const atUs = beganUs + fromS * 1e6 + rng.between(0, 1e5);
    const line = talk(scene, { ...site, client: scene.outside(), atUs, tripUs: 2_000 });
    line.open();
    while (line.nowUs() < beganUs + 75e6) {
      line.say('client', 200, '\x17\x03\x03');
      line.say('server', 900, '\x17\x03\x03');
      line.wait(98_000);
    }
  }
};

test('clients that all begin to repeat one request are a flood, unless they always did', async () => {
  expect((await judged(repeaters(65))).incidents.map(({ threat }) => threat)).toEqual(['ddos']);
  expect((await judged(repeaters(0))).incidents).toEqual([]);
});

test('a crowd that begins to poll about once a second is no flood', async () => {
  const { incidents } = await judged((scene) => {
    const { rng, beganUs } = scene;
    const site = { server: scene.inside(3), port: 443 };
    visitors(scene, site, 3, beganUs, beganUs + 95e6);
    for (let k = 0; k < 300; k += 1) {
      const ends = { client: scene.outside(), atUs: beganUs + 60e6 + rng.between(0, 2e6) };
      const line = talk(scene, { ...site, ...ends, tripUs: 2_000 });
      line.open();
      while (line.nowUs() < beganUs + 95e6) {
        line.say('client', 200, '\x17\x03\x03');
        line.say('server', 900, '\x17\x03\x03');
        line.wait(rng.between(497_500, 1_497_500));
      }
    }
  });
  expect(incidents).toEqual([]);
});

/** Sixty clients each send five equal requests in two seconds, and open a new connection for every two. */
const pairsOfRequests = (scene: Scene): void => {
  const { rng, beganUs } = scene;
  const site = { server: scene.inside(3), port: 80 };
  visitors(scene, site, 2, beganUs, beganUs + 50e6);
  for (let k = 0; k < 60; k += 1) {
    const client = scene.outside();
    for (let atS = 35 + rng.unit(); atS < 49; atS += 0.8) {
      const line = talk(scene, { ...site, client, atUs: beganUs + atS * 1e6, tripUs: 2_000 });
      line.open();
      for (const pauseUs of [400_000, 0]) {
        line.say('client', 200, 'GET /api/items HTTP/1.1\r\n');
        line.say('server', 900, 'HTTP/1.1 200 OK');
        line.wait(pauseUs);
      }
      line.close('client');
    }
  }
};

test('bots that reconnect after every second request are a flood too', async () => {
  const { incidents } = await judged(pairsOfRequests);
  expect(incidents.map(({ threat }) => threat)).toEqual(['ddos']);
});

type Jobs = { readonly clients: number; readonly perSecond: number; readonly isListed: boolean };

/** Each job resumes a TLS 1.2 session and checks five objects. If `isListed`, it first fetches their list, whose size varies. */
const resumedJobs =
  ({ clients, perSecond, isListed }: Jobs) =>
  (scene: Scene): void => {
    const { rng, beganUs } = scene;
    const site = { server: scene.inside(3), port: 443 };
    const each = isListed ? 6 : 5;
    visitors(scene, site, 1, beganUs, beganUs + 50e6);
    for (let k = 0; k < clients; k += 1) {
      const client = scene.outside();
      for (let atS = 32 + rng.unit(); atS < 47; atS += each / perSecond) {
        const line = talk(scene, { ...site, client, atUs: beganUs + atS * 1e6, tripUs: 500 });
        line.open();
        line.say('client', 517, '\x16\x03\x01');
        line.say('server', 141, '\x16\x03\x03');
        line.say('client', 51, '\x14\x03\x03');
        for (let i = 0; i < each; i += 1) {
          if (i > 0) line.wait(1e6 / perSecond - 500);
          line.say('client', 200, '\x17\x03\x03');
          line.say('server', isListed && i === 0 ? rng.between(600, 900) : 280, '\x17\x03\x03');
        }
        line.close('client');
      }
    }
  };

test.each<Jobs>([
  { clients: 40, perSecond: 4, isListed: true },
  { clients: 25, perSecond: 3, isListed: false },
])('jobs that would be no flood in one TLS session are none in many: %j', async (jobs) => {
  expect((await judged(resumedJobs(jobs))).incidents).toEqual([]);
});

type Exchanges = { readonly equal: number; readonly end: 'alert' | 'FIN' | 'nothing' };

/** Over TLS 1.2, each connection has `equal` exchanges of one size, such as a challenge for a password, and then fetches a file. */
const filesAfter =
  ({ equal, end }: Exchanges) =>
  (scene: Scene): void => {
    const { rng, beganUs } = scene;
    const site = { server: scene.inside(3), port: 443 };
    visitors(scene, site, 1, beganUs, beganUs + 50e6);
    for (let k = 0; k < 30; k += 1) {
      const client = scene.outside();
      for (let atS = 32 + rng.unit(); atS < 47; atS += (equal + 1) / 4) {
        const line = talk(scene, { ...site, client, atUs: beganUs + atS * 1e6, tripUs: 500 });
        line.open();
        line.say('client', 517, '\x16\x03\x01');
        line.say('server', 1_400, '\x16\x03\x03');
        line.say('client', 93, '\x16\x03\x03');
        line.say('server', 258, '\x16\x03\x03');
        for (let i = 0; i <= equal; i += 1) {
          line.say('client', 200, '\x17\x03\x03');
          line.say('server', i < equal ? 420 : rng.between(600, 1_400), '\x17\x03\x03');
        }
        if (end === 'alert') line.say('client', 31, '\x15\x03\x03');
        if (end !== 'nothing') line.close('client');
      }
    }
  };

test.each<Exchanges>([
  { equal: 1, end: 'nothing' },
  { equal: 3, end: 'alert' },
  { equal: 3, end: 'FIN' },
])('clients that fetch another file in each TLS session are no bots: %j', async (exchanges) => {
  expect((await judged(filesAfter(exchanges))).incidents).toEqual([]);
});
