/** The lab's scenarios as router exports and as Zeek and Suricata logs: flows without payload, ordered by their end. */
import { describe, expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import {
  modernPages,
  passiveFiles,
  surveillance,
  waitingLine,
  withoutTrackers,
} from '#test/lab/applications.ts';
import { branches } from '#test/lab/lookalikes.ts';
import { type MirrorFault, mirrored } from '#test/lab/mirror-port.ts';
import { traceroute } from '#test/lab/ordinary.ts';
import { ICMP, type LabPacket, TCP, UDP } from '#test/lab/packet.ts';
import { exchange } from '#test/lab/routines.ts';
import { scenarioNamed } from '#test/lab/scenarios.ts';
import type { Habit, Scene } from '#test/lab/scene.ts';
import { automation, cutOff } from '#test/lab/services.ts';
import { ask, talk } from '#test/lab/talk.ts';
import { outage, restart } from '#test/lab/troubles.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

type Teller = 'router' | 'zeek' | 'eve';

const judged = (toldBy: Teller, name: string, variant = 1, make = scenarioNamed(name).make) =>
  judgeVariant({ ...scenarioNamed(name), make, toldBy }, 'development', variant, false);

const incidentsOf = async (toldBy: Teller, habit: Habit) => {
  const { incidents } = await judged(toldBy, 'coffee-break', 1, (scene) => {
    // An earlier flow shows that the exporter was already running.
    const ends = { client: scene.inside(2), server: scene.inside(3), port: 443 };
    exchange(scene, { ...ends, atUs: scene.beganUs - 100e6 }, 500, 5_000);
    habit(scene, scene.beganUs);
  });
  return incidents;
};

const threatsOf = async (toldBy: Teller, habit: Habit): Promise<string[]> => [
  ...new Set((await incidentsOf(toldBy, habit)).map(({ threat }) => threat)),
];

/** Sends `perSecond` identical packets a second from `fromS` to `toS`. */
const steady = (
  { packets, beganUs }: Scene,
  [fromS, toS]: readonly [number, number],
  perSecond: number,
  packet: Omit<LabPacket, 'timeUs'>,
): void => {
  for (let i = 0; i < (toS - fromS) * perSecond; i += 1) {
    packets.push({ ...packet, timeUs: Math.round(beganUs + (fromS + i / perSecond) * 1e6) });
  }
};

const tunnel: Habit = (scene) => {
  const [here, there] = [scene.inside(1), scene.outside()];
  const ports = { fromPort: 51_820, toPort: 51_820, protocol: UDP, payload: 1_200 };
  steady(scene, [0, 130], 2, { ...ports, from: here, to: there });
  // This direction is exported half a minute after the other one.
  steady(scene, [30, 130], 300, { ...ports, from: there, to: here });
};

const fragments: Habit = (scene) => {
  const [here, there] = [scene.inside(1), scene.outside()];
  const ports = { fromPort: 4_500, toPort: 4_500, protocol: UDP, payload: 1_200 };
  steady(scene, [0, 10], 2, { ...ports, from: here, to: there });
  steady(scene, [0, 10], 300, { ...ports, from: there, to: here });
  steady(scene, [0, 12], 300, { ...ports, from: there, to: here, fragmentAt: 1_480 });
};

const downloads: Habit = (scene, atUs) => {
  const ends = { client: scene.outside(), server: scene.inside(7) };
  for (let i = 0; i < 30; i += 1) {
    exchange(scene, { ...ends, port: 30_000 + i, atUs: atUs + i * 300_000 }, 10, 9_000);
    exchange(scene, { ...ends, port: 21, atUs: atUs + i * 300_000 + 200_000 }, 90, 300);
  }
};

type Held = {
  readonly addresses: number;
  readonly port: number;
  readonly connections: number;
  /** `gapUs` is the time between the starts of two connections, and `endUs` the time until the first one ends. */
  readonly gapUs: number;
  readonly endUs: number;
  readonly answerBytes: number;
};

/** Connections that were opened one after the other, and all end within a second. */
const endingAtOnce =
  ({ addresses, port, connections, gapUs, endUs, answerBytes }: Held): Habit =>
  (scene, atUs) => {
    const clients = Array.from({ length: addresses }, scene.outside);
    for (let i = 0; i < connections; i += 1) {
      const ends = { client: clients[i % addresses]!, server: scene.inside(7), port };
      const line = talk(scene, { ...ends, atUs: atUs + i * gapUs, tripUs: 900 });
      line.open();
      line.say('client', 200);
      line.say('server', answerBytes);
      line.wait(atUs + endUs + i * 1_000 - line.nowUs());
      line.reset('client');
    }
  };

const lastWords = endingAtOnce({
  ...{ addresses: 1, port: 8_883, connections: 600 },
  ...{ gapUs: 100_000, endUs: 90e6, answerBytes: 200 },
});

/** A web server shuts down, and closes the connections that `addresses` clients have opened over minutes. */
const shutdown = (addresses: number): Habit =>
  endingAtOnce({
    ...{ addresses, port: 443, connections: 1_000 },
    ...{ gapUs: 200_000, endUs: 230e6, answerBytes: 9_000 },
  });

/** Host 13 streams video to host 12 during this range of seconds. */
const pictures = (scene: Scene, during: readonly [number, number], perSecond: number): void => {
  const ends = { from: scene.inside(13), to: scene.inside(12), fromPort: 6_970, toPort: 50_000 };
  steady(scene, during, perSecond, { ...ends, protocol: UDP, payload: 1_400 });
};

/** The RTSP connection that requested the video is closed after the stream ends. */
const watching: Habit = (scene, atUs) => {
  const line = talk(scene, { client: scene.inside(12), server: scene.inside(13), port: 554, atUs });
  line.open();
  line.say('client', 140);
  line.say('server', 180);
  pictures(scene, [1, 20], 400);
  line.wait(22e6);
  line.close('client');
};

const longStream: Habit = (scene, atUs) => {
  exchange(
    scene,
    { client: scene.inside(12), server: scene.inside(13), port: 554, atUs },
    140,
    180,
  );
  pictures(scene, [1, 3_720], 1);
  pictures(scene, [3_720, 3_760], 400);
};

/** A build server outside logs in by key, for one short command each time; sizes are those of OpenSSH 9.2. */
const deployment =
  (gapS: number): Habit =>
  (scene, atUs) => {
    const ends = { client: scene.outside(), server: scene.inside(7), port: 22 };
    for (let i = 0; i < 60; i += 1)
      exchange(scene, { ...ends, atUs: atUs + i * gapS * 1e6 }, 3_673, 3_593);
  };

describe.each<Teller>(['router', 'zeek', 'eve'])('told by %s', (toldBy) => {
  test.each<[string, Habit]>([
    ['traceroutes', traceroute],
    ['checks of hosts that are gone, and were reset after their handshake before', outage],
    ['programs that wait for their database', restart],
    ['attempts of everybody while the Internet is away', cutOff],
    ['pages over HTTP/3 that a firewall blocks', modernPages],
    ['pictures of cameras', surveillance],
    ['announcements for a telephone exchange', waitingLine],
    ['pictures that end before the call for them', watching],
    ['pictures that were called for an hour ago', longStream],
    ['pictures that began before the first flow was told', (s) => pictures(s, [-110, -70], 400)],
    ['sessions at tills all over the Internet, and their outage', branches],
    ['logins of an automation by key', automation],
    ['the directions of a tunnel that are told apart', tunnel],
    ['fragments of datagrams that are answered', fragments],
    ['downloads over FTP', downloads],
    ['old connections of a proxy that end at once', shutdown(1)],
    ['old connections of many that end at once', shutdown(1_000)],
    ['resets of connections that were told long before', lastWords],
  ])('%s are no attack', async (_, habit) => {
    expect(await threatsOf(toldBy, habit)).toEqual([]);
  });

  test.each([
    ...['ack-flood', 'rst-flood', 'syn-ack-reflection', 'flag-flood', 'protocol-flood'],
    ...['router-storm', 'name-flood', 'ssh', 'ftp', 'protocol-scan', 'slow-headers', 'slow-body'],
    ...[
      'horizontal-fin',
      'horizontal-null',
      'horizontal-xmas',
      'horizontal-ack',
      'vertical-maimon',
    ],
  ])('%s is found', async (name) => {
    const scenario = scenarioNamed(name);
    // In one direction of a router's flows, a probe with an ACK looks like the rest of a connection.
    const views = { ...scenario.views, ...(toldBy === 'router' && { oneWay: false }) };
    expect(
      (await judgeVariant({ ...scenario, views, toldBy }, 'development', 2, false)).rightS,
    ).toBeDefined();
  });

  test.each([
    ['SYN', { protocol: TCP, flags: TCP_FLAG.syn }],
    ['datagrams', { protocol: UDP, payload: 333 }],
    ['pings', { protocol: ICMP, payload: 57 }],
  ])('one flow of %s that lasts for some seconds is a flood', async (_, kind) => {
    const flood: Habit = (scene) => {
      const ends = { from: scene.outside(), to: scene.inside(7), fromPort: 20, toPort: 80 };
      steady(scene, [0, 7], 1_001, { ...ends, ...kind });
    };
    expect(await threatsOf(toldBy, flood)).toEqual(['dos']);
  });

  test.each([1, 2, 3, 4, 5])(
    'a host that tells a scanner of its closed ports does not flood him (variant %i)',
    async (variant) => {
      const { incidents } = await judged(toldBy, 'vertical-udp', variant);
      expect(incidents.map(({ threat }) => threat)).toEqual(['port_scan']);
    },
  );

  // At the slower pace, the first report comes from a flow, which recalls the score of a window.
  test.each([0.5, 12])(
    'whoever is only presumed to guess passwords is never dropped (every %s s)',
    async (gapS) => {
      const incidents = await incidentsOf(toldBy, deployment(gapS));
      expect(incidents.map(({ threat, action }) => [threat, action])).toEqual([
        ['brute_force', 'rate_limit'],
      ]);
    },
  );
});

test('a slow scan by FIN is found where a router tells one direction', async () => {
  expect((await judged('router', 'horizontal-fin-slow', 4)).rightS).toBeDefined();
});

test.each<Teller>(['zeek', 'eve'])(
  'a log of %s that has only what comes in does not take answers for floods and scans',
  async (toldBy) => {
    const answers: Habit = (scene, atUs) => {
      const [client, resolver, far] = [scene.inside(20), scene.inside(3), scene.outside()];
      for (let i = 0; i < 60; i += 1) {
        const server = i < 40 ? scene.outside() : far;
        const line = talk(scene, { client, server, port: 443, atUs: atUs + i * 200_000 });
        line.open();
        for (let k = 0; k < 10; k += 1) line.say('server', 1_400);
        line.close('client');
      }
      for (let i = 0; i < 900; i += 1) {
        const ends = { client: resolver, server: scene.outside(), port: 53 };
        ask(scene, { ...ends, atUs: atUs + 20e6 + i * 3_000 }, 50, 120);
      }
    };
    const scenario = { ...scenarioNamed('coffee-break'), toldBy } as const;
    const make = (scene: Scene): void => answers(scene, scene.beganUs);
    const heard = await judgeVariant(
      mirrored({ ...scenario, make }, 'in'),
      'development',
      1,
      false,
    );
    expect(heard.incidents).toEqual([]);
  },
);

test.each<[string, MirrorFault, Habit]>([
  ['pages that a firewall blocks in part', 'out', withoutTrackers],
  ['transfers of FTP', 'in', passiveFiles],
])('... nor %s for a scan, where it hears one direction (%s)', async (_, fault, habit) => {
  const make = (scene: Scene): void => habit(scene, scene.beganUs);
  const scenario = mirrored({ ...scenarioNamed('coffee-break'), toldBy: 'zeek', make }, fault);
  for (const variant of [1, 2, 3]) {
    expect((await judgeVariant(scenario, 'development', variant, false)).incidents).toEqual([]);
  }
});

test('whoever resets answers that he has not asked for floods nobody, though Zeek calls him their client', async () => {
  const { incidents } = await judged('zeek', 'vertical-any', 14);
  expect(incidents.map(({ threat }) => threat)).toEqual(['port_scan']);
});

test('guesses at SSH are found at any port where a log has recognised it', async () => {
  expect((await judged('zeek', 'ssh-elsewhere', 2)).rightS).toBeDefined();
});

test('a flood and a scan whose connections are never closed are found, though Zeek tells them five minutes late', async () => {
  const flood: Habit = (scene, atUs) => {
    const server = scene.inside(7);
    // Enough other lines that the reader has gone on before it comes to those of the flood.
    for (let i = 0; i < 2_400; i += 1) {
      const ends = { client: scene.inside(20 + (i % 50)), server, port: 443 };
      exchange(scene, { ...ends, atUs: atUs + i * 140_000 }, 500, 900);
    }
    for (let i = 0; i < 1_500; i += 1) {
      const [timeUs, client] = [atUs + i * 2_000, scene.outside()];
      const there = { from: client, to: server, fromPort: 2_000 + i, toPort: 80 };
      const back = { from: server, to: client, fromPort: 80, toPort: 2_000 + i };
      scene.packets.push(
        { ...there, timeUs, protocol: TCP, flags: TCP_FLAG.syn },
        { ...back, timeUs: timeUs + 100, protocol: TCP, flags: TCP_FLAG.syn | TCP_FLAG.ack },
      );
    }
    const probe = { from: scene.outside(), fromPort: 50_000, toPort: 8_000, flags: TCP_FLAG.ack };
    for (let i = 0; i < 100; i += 1) {
      const timeUs = atUs + 10e6 + i * 200_000;
      scene.packets.push({ ...probe, timeUs, protocol: TCP, to: scene.inside(100 + i) });
    }
  };
  expect(await threatsOf('zeek', flood)).toEqual(['ddos', 'port_scan']);
});

test('checks that say nothing are no scan during an outage, where a router tells the flags of first packets', async () => {
  const make = (scene: Scene): void => outage(scene, scene.beganUs);
  const scenario = {
    ...scenarioNamed('coffee-break'),
    make,
    toldBy: 'router',
    quirk: 'first-flags',
  } as const;
  for (const variant of [1, 2, 3]) {
    expect((await judgeVariant(scenario, 'development', variant, false)).incidents).toEqual([]);
  }
});

describe('a firewall that tells no flags', () => {
  const flagless = (name: string, variant: number) => {
    const scenario = { ...scenarioNamed(name), toldBy: 'router', quirk: 'no-flags' } as const;
    return judgeVariant(scenario, 'development', variant, false);
  };

  test.each(['vertical-syn', 'syn-flood', 'ssh'])('shows %s', async (name) => {
    expect((await flagless(name, 1)).rightS).toBeDefined();
  });
});

test('a scan without any flag is found where a router tells only the way in', async () => {
  const scenario = {
    ...mirrored(scenarioNamed('vertical-null-slow'), 'in'),
    toldBy: 'router',
  } as const;
  expect((await judgeVariant(scenario, 'development', 17, false)).rightS).toBeDefined();
});

test('a resolver is no scanner while a log of only the way out has told no connection yet', async () => {
  const make = (scene: Scene): void => {
    for (let i = 0; i < 40; i += 1) {
      const ends = { client: scene.inside(3), server: scene.outside(), port: 53 };
      ask(scene, { ...ends, atUs: scene.beganUs + i * 200_000 }, 50, 120);
    }
  };
  const scenario = mirrored({ ...scenarioNamed('coffee-break'), toldBy: 'zeek', make }, 'out');
  expect((await judgeVariant(scenario, 'development', 1, false)).incidents).toEqual([]);
});

test('the hours of a log count once, however late it tells of them', async () => {
  const { hours } = await judged('eve', 'office-hour', 2);
  expect(hours).toBeLessThan(1.5);
});
