/** Monitors, load balancers and FTP fail at many hosts or ports, as scanners do. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { incidentsOf, threatsOf } from '#test/kit/traffic/staged.ts';
import { TCP } from '#test/lab/packet.ts';
import { address, ephemeral, type Scene } from '#test/lab/scene.ts';
import { type Ends, type Talk, talk } from '#test/lab/talk.ts';

const { syn, ack, rst } = TCP_FLAG;
const MONITOR = address('10.2.0.2');
const STRANGER = address('93.10.0.2');
const server = (n: number) => address(`10.1.0.${n}`);

/** A SYN that is lost, refused, or accepted and then reset, as HAProxy's checks are. */
const probe = (scene: Scene, ends: Ends, fate: 'lost' | 'refused' | 'open'): void => {
  const { client, server: to, port, atUs } = ends;
  const fromPort = ephemeral(scene.rng);
  const there = { from: client, to, fromPort, toPort: port, protocol: TCP };
  const back = { from: to, to: client, fromPort: port, toPort: fromPort, protocol: TCP };
  scene.packets.push({ ...there, timeUs: atUs, flags: syn, sequence: 7 });
  if (fate === 'lost') return;
  const flags = fate === 'open' ? syn | ack : rst | ack;
  scene.packets.push({ ...back, timeUs: atUs + 200, flags, sequence: 70, acknowledgement: 8 });
  if (fate === 'refused') return;
  scene.packets.push({ ...there, timeUs: atUs + 400, flags: rst | ack, acknowledgement: 71 });
};

type Plan = { targets: number; everyS: number; forS: number };

/** Checks each target once per round, at even intervals. */
const rounds =
  ({ targets, everyS, forS }: Plan, check: (scene: Scene, k: number, atUs: number) => void) =>
  (scene: Scene): void => {
    for (let turn = 0; turn < (targets * forS) / everyS; turn += 1) {
      check(scene, turn % targets, scene.beganUs + Math.round((turn * everyS * 1e6) / targets));
    }
  };

const isAfter = (seconds: number, { beganUs }: Scene, atUs: number): boolean =>
  atUs - beganUs > seconds * 1e6;

/** Returns the number of seconds for which a scan is reported. */
const reportedFor = async (make: (scene: Scene) => void, toldBy?: 'router' | 'zeek') => {
  const incidents = await incidentsOf(make, toldBy);
  expect(incidents.length).toBeGreaterThan(0);
  const fromMs = Math.min(...incidents.map((one) => one.fromMs));
  return (Math.max(...incidents.map((one) => one.toMs)) - fromMs) / 1000;
};

const HALF_AN_HOUR = { targets: 40, everyS: 15, forS: 1_800 };

test.each([
  ['hosts', (k: number) => ({ server: server(10 + k), port: 9_100 }), undefined],
  ['ports', (k: number) => ({ server: server(10), port: 30_000 + k }), undefined],
  ['hosts, in flow records', (k: number) => ({ server: server(10 + k), port: 9_100 }), 'router'],
  ['hosts, in a log', (k: number) => ({ server: server(10 + k), port: 9_100 }), 'zeek'],
] as const)('a monitor of dead %s is reported only at first', async (_, targetOf, toldBy) => {
  const make = rounds(HALF_AN_HOUR, (scene, k, atUs) =>
    probe(scene, { client: MONITOR, ...targetOf(k), atUs }, 'refused'),
  );
  expect(await reportedFor(make, toldBy)).toBeLessThan(180);
});

test('so is one at a site with public addresses', async () => {
  const client = address('130.60.1.5');
  const make = rounds({ ...HALF_AN_HOUR, forS: 400 }, (scene, k, atUs) =>
    probe(scene, { client, server: address(`130.60.2.${k + 1}`), port: 9_100, atUs }, 'refused'),
  );
  expect(await reportedFor(make)).toBeLessThan(180);
});

test('a monitor is not reported each hour as a slow scan of low ports', async () => {
  const make = rounds({ targets: 20, everyS: 300, forS: 9_000 }, (scene, k, atUs) =>
    probe(scene, { client: MONITOR, server: server(10), port: 8_000 + k, atUs }, 'refused'),
  );
  expect(await reportedFor(make)).toBeLessThan(300);
});

/** Prometheus is running when the sensor starts. Each `every`th of its targets is up, and has its connection open already. */
const scrapes = (every: number, deadPort: number) => (scene: Scene) => {
  const lines = new Map<number, Talk>();
  rounds({ targets: 200, everyS: 15, forS: 90 }, (_, k, atUs) => {
    const ends = { client: MONITOR, server: server(10 + k), atUs, tripUs: 400 };
    if (k % every !== 1) return probe(scene, { ...ends, port: deadPort }, 'lost');
    const line = lines.get(k) ?? talk(scene, { ...ends, port: 9_100 });
    lines.set(k, line);
    line.wait(Math.max(0, atUs - line.nowUs()));
    line.say('client', 200, 'GET /metrics HTTP/1.1');
    line.say('server', 900, 'HTTP/1.1 200 OK');
  })(scene);
};

test.each([
  ['half of its targets', 2, 9_100, []],
  ['nine in ten', 10, 9_100, ['port_scan']],
  ['as many on another port', 2, 445, ['port_scan']],
])('a running monitor that misses %s', async (_, every, deadPort, threats) => {
  expect(await threatsOf(scrapes(every, deadPort))).toEqual(threats);
});

test('a stranger who repeats a scan stays reported', async () => {
  const make = rounds(HALF_AN_HOUR, (scene, k, atUs) =>
    probe(scene, { client: STRANGER, server: server(10 + k), port: 9_100, atUs }, 'refused'),
  );
  expect(await reportedFor(make)).toBeGreaterThan(1_200);
});

test('a monitor that goes on to scan is reported again', async () => {
  const make = rounds(HALF_AN_HOUR, (scene, k, atUs) => {
    const port = isAfter(1_500, scene, atUs) ? 9_101 : 9_100;
    probe(scene, { client: MONITOR, server: server(10 + k), port, atUs }, 'lost');
  });
  expect(await reportedFor(make)).toBeGreaterThan(1_200);
});

test.each([
  ['ports of one host', 40, 2, (k: number) => ({ server: server(10), port: 30_000 + k })],
  ['hosts', 60, 2, (k: number) => ({ server: server(10 + k), port: 8_080 })],
  ['ports, each second', 100, 1, (k: number) => ({ server: server(10), port: 30_000 + k })],
])('half-open health checks of %s, before and while most are down', async (...row) => {
  const [, targets, everyS, targetOf] = row;
  const make = rounds({ targets, everyS, forS: 60 }, (scene, k, atUs) => {
    const fate = k > 5 && isAfter(20, scene, atUs) ? 'lost' : 'open';
    probe(scene, { client: MONITOR, ...targetOf(k), atUs }, fate);
  });
  expect(await threatsOf(make)).toEqual([]);
});

test('half-open health checks are no flood where real connections use the same ports', async () => {
  const make = rounds({ targets: 100, everyS: 1, forS: 40 }, (scene, k, atUs) => {
    const ends = { client: MONITOR, server: server(10), port: 30_000 + k, atUs };
    if (isAfter(1, scene, atUs)) return probe(scene, ends, 'open');
    const line = talk(scene, ends);
    line.open();
    line.say('client', 200);
    line.close('client');
  });
  expect(await threatsOf(make)).toEqual([]);
});

test.each([
  ['a third', 3, true, 'rate_limit'],
  ['few', 20, true, 'drop'],
  ['the same one again and again', 3, false, 'drop'],
])(
  'the first round of checks that reset their connections finds %s open',
  async (_, every, areDistinct, action) => {
    const incidents = await incidentsOf(
      rounds({ targets: 100, everyS: 1, forS: 1 }, (scene, k, atUs) => {
        const ends = { client: MONITOR, server: server(10), port: 30_000 + k, atUs, tripUs: 400 };
        if (k % every !== 0) return probe(scene, ends, 'refused');
        const line = talk(scene, areDistinct ? ends : { ...ends, port: 80 });
        line.open();
        line.reset('client');
      }),
    );
    expect(incidents.map((one) => one.action)).toEqual([action]);
  },
);

test('an internal SYN flood stays one although its sender resets each connection', async () => {
  const make = rounds({ targets: 300, everyS: 1, forS: 30 }, (scene, k, atUs) => {
    // For the first 15 seconds, the flood looks like a health check.
    if (k > 0 && !isAfter(15, scene, atUs)) return;
    probe(scene, { client: MONITOR, server: server(10), port: 80, atUs }, 'open');
  });
  expect(await threatsOf(make)).toEqual(['dos']);
});

/** An FTP session with `commands` commands, in which 80 connections to other ports fail. */
const ftp = (mode: 'passive' | 'active', commands: number) => (scene: Scene) => {
  const ends = { client: STRANGER, server: server(10) };
  const line = talk(scene, { ...ends, port: 21, atUs: scene.beganUs, tripUs: 900 });
  line.open();
  for (let k = 0; k < 80; k += 1) {
    if (k < commands) {
      line.say('client', 6, mode === 'passive' ? 'EPSV\r\n' : 'PORT ');
      line.say('server', 48, '229 Entering');
    }
    const data = mode === 'passive' ? ends : { client: ends.server, server: ends.client };
    probe(scene, { ...data, port: 30_000 + 7 * k, atUs: Math.round(line.nowUs()) }, 'refused');
    line.wait(100_000);
  }
};

test.each(['passive', 'active'] as const)(
  'transfers of %s FTP that a firewall blocks are no scan, but probes without commands are',
  async (mode) => {
    expect(await threatsOf(ftp(mode, 80))).toEqual([]);
    expect(await threatsOf(ftp(mode, 3))).toEqual(['port_scan']);
  },
);
