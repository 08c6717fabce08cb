/** An address is dropped only for what it has provably done itself, and only if nobody else is behind it. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { formatIp } from '#proto/ip.ts';
import { type Address, ICMP, type LabPacket, TCP } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { type Ends, type Talk, talk } from '#test/lab/talk.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const INNOCENT = address('81.2.69.1');
const OTHER = address('81.2.69.2');
const SERVER = address('10.0.0.7');

const incidentsOf = async (make: (scene: Scene) => void, ml = false) => {
  const scenario = { name: 's', class: 'benign', views: { oneWay: false, v6: false }, make };
  return (await judgeVariant(scenario, 'development', 1, ml)).incidents;
};

const actionsOf = async (make: (scene: Scene) => void): Promise<string[]> => [
  ...new Set((await incidentsOf(make)).map(({ threat, action }) => `${threat} ${action}`)),
];

const connect = (scene: Scene, client: Address, atS: number, ends: Partial<Ends> = {}): Talk => {
  const atUs = scene.beganUs + atS * 1e6;
  const line = talk(scene, { client, server: SERVER, port: 80, atUs, tripUs: 2_000, ...ends });
  line.open();
  return line;
};

const request = (scene: Scene, line: Talk, path = '/', answerBytes = 900): Talk => {
  line.say('client', scene.rng.between(120, 500), `GET ${path} HTTP/1.1\r\n`);
  line.say('server', answerBytes, 'HTTP/1.1 200 OK');
  return line;
};

/** Fifty passwords within a second, in a web form or at an FTP server. */
const guess = (scene: Scene, atS: number, port: 21 | 80): void => {
  for (let i = 0; i < 50; i += 1) {
    const line = connect(scene, INNOCENT, atS + i / 50, { port });
    const form = `POST /login HTTP/1.1\r\nContent-Length: 27\r\n\r\nusername=a&password=${1e6 + i}`;
    const text = port === 21 ? `PASS ${1e6 + i}\r\n` : form;
    if (port === 21) line.say('server', 30, '220 ');
    line.say('client', text.length, text);
    line.say('server', 60, port === 21 ? '530 Login incorrect.' : 'HTTP/1.1 401 Unauthorized');
    line.close('client');
  }
};

test('a gateway is not dropped, although its ten hosts are spread over a minute', async () => {
  const gateway = (hosts: number) => (scene: Scene) => {
    for (let i = 0; i < hosts; i += 1) {
      request(scene, connect(scene, INNOCENT, 3 * i, { server: scene.outside() })).close('server');
    }
    guess(scene, 46, 21);
  };
  expect(await actionsOf(gateway(3))).toEqual(['brute_force drop']);
  expect(await actionsOf(gateway(15))).toEqual(['brute_force rate_limit']);
});

/** Keeps only one side of what `act` adds: that is all that somebody else can forge. */
const forge = (scene: Scene, sender: Address, act: () => void): void => {
  const before = scene.packets.length;
  act();
  scene.packets.push(...scene.packets.splice(before).filter(({ from }) => from === sender));
};

test.each([
  ['requests in its name', INNOCENT, 80],
  ['rejections that are sent to it', SERVER, 21],
] as const)('nobody is dropped as a guesser for %s', async (_, sender, port) => {
  const forged = (scene: Scene): void => {
    for (let i = 0; i < 5; i += 1) request(scene, connect(scene, INNOCENT, i / 5)).close('server');
    forge(scene, sender, () => guess(scene, 0, port));
  };
  expect(await actionsOf(forged)).toEqual(['brute_force rate_limit']);
});

test('a guesser is dropped although its first connections began before the capture', async () => {
  const underWay = (scene: Scene): void => {
    for (let second = 0; second < 13; second += 1) guess(scene, second, 21);
    const isMissed = ({ timeUs, flags = 0 }: LabPacket): boolean =>
      (flags & TCP_FLAG.syn) !== 0 && timeUs < scene.beganUs + 200_000;
    scene.packets.push(...scene.packets.splice(0).filter((packet) => !isMissed(packet)));
  };
  expect(await actionsOf(underWay)).toEqual(['brute_force drop']);
});

const BASELINE_S = 60;

/** These visits give `math` a baseline for the server, so that it can be the second engine to flag a flood. */
const visits = (scene: Scene): void => {
  for (let i = 0; i < 3 * (BASELINE_S + 10); i += 1) {
    request(scene, connect(scene, OTHER, i / 3)).close('server');
  }
};

test("visitors' handshakes do not prove the source of a flood in one forged connection", async () => {
  const flood = (scene: Scene): void => {
    const line = connect(scene, INNOCENT, BASELINE_S, { segmentBytes: 40_000 });
    // Small responses that come at once would spare the source anyway.
    for (let i = 0; i < 2_500; i += 1) request(scene, line, '/', 80_000);
  };
  const forged = (scene: Scene) => forge(scene, INNOCENT, () => flood(scene));
  const beside = (act: typeof flood) => (scene: Scene) => {
    visits(scene);
    act(scene);
  };
  expect(await actionsOf(beside(flood))).toContain('dos drop');
  expect(await actionsOf(beside(forged))).toEqual(['dos rate_limit']);
});

test.each([
  ['during', -1],
  ['after', 4],
])('a client that uploads %s a flood of requests is not taken for its source', async (_, atS) => {
  const incidents = await incidentsOf((scene) => {
    visits(scene);
    const bots = [scene.outside(), scene.outside(), scene.outside()];
    for (let i = 0; i < 400; i += 1) {
      request(scene, connect(scene, bots[i % 3]!, BASELINE_S + i / 100)).close('server');
    }
    connect(scene, INNOCENT, BASELINE_S + atS, { port: 443, tripUs: 1_500 }).say('client', 50e6);
  });
  expect(incidents.map(({ threat }) => threat)).toContain('dos');
  expect(incidents.map(({ source }) => source)).not.toContain(formatIp(INNOCENT));
});

test("a server's only client is not taken for the source of LAND packets", async () => {
  const incidents = await incidentsOf((scene) => {
    for (let i = 0; i < 100; i += 1) request(scene, connect(scene, INNOCENT, i / 10), `/${i}`);
    const land = {
      from: SERVER,
      to: SERVER,
      fromPort: 80,
      toPort: 80,
      protocol: TCP,
      flags: TCP_FLAG.syn,
    };
    for (let i = 0; i < 4; i += 1) {
      scene.packets.push({ ...land, timeUs: scene.beganUs + 5e6 + i * 1e5 });
    }
  });
  expect(incidents.map(({ threat, source }) => [threat, source])).toEqual([['dos', '']]);
});

test('a flood by somebody else is no second engine against a client that only ml suspects', async () => {
  const incidents = await incidentsOf((scene) => {
    const syn = { from: OTHER, to: SERVER, toPort: 80, protocol: TCP, flags: TCP_FLAG.syn };
    for (let i = 0; i < 2_000; i += 1) {
      scene.packets.push({ ...syn, fromPort: 1_024 + i, timeUs: scene.beganUs + i * 3_000 });
    }
    for (let i = 0; i < 600; i += 1) {
      const line = connect(scene, INNOCENT, 3 + i / 10, { tripUs: 1_000 });
      line.say('client', 350, 'GET /a HTTP/1.1\r\n');
      line.say('server', 11_000, 'HTTP/1.1 200 OK');
      line.close('client');
    }
  }, true);
  expect(incidents.map(({ source }) => source)).toContain(formatIp(OTHER));
  expect(incidents.map(({ action }) => action)).not.toContain('drop');
});

test('an ICMP tunnel is not held against the server from which its host downloads', async () => {
  const incidents = await incidentsOf((scene) => {
    const host = scene.inside(7);
    for (let i = 0; i < 30; i += 1) {
      const ping = { timeUs: scene.beganUs + i * 1e6, protocol: ICMP };
      scene.packets.push({ ...ping, from: host, to: OTHER, icmpType: 8, payload: 20 });
      scene.packets.push({ ...ping, from: OTHER, to: host, icmpType: 0, payload: 600 });
      request(scene, connect(scene, host, i, { server: INNOCENT }), `/${i}`, 200_000 + 5_000 * i);
    }
  });
  expect(incidents.map(({ threat }) => threat)).toContain('malware_c2');
  expect(incidents.map(({ target }) => target)).not.toContain(formatIp(INNOCENT));
});

const BYSTANDER = address('10.0.0.8');

const floodInOneConnection = (scene: Scene): void => {
  const line = connect(scene, OTHER, 1);
  for (let i = 0; i < 900; i += 1) request(scene, line, '/a');
};

const stallRequests = (scene: Scene): void => {
  for (let i = 0; i < 50; i += 1) {
    const line = connect(scene, OTHER, 1 + i / 50);
    line.say('client', 100, 'GET / HTTP/1.1\r\n');
    for (let header = 0; header < 3; header += 1) {
      line.wait(8e6);
      line.say('client', 10, 'X-a: b\r\n');
    }
  }
};

test.each([
  ['a flood of requests', floodInOneConnection, 1, 80e6],
  ['slow requests', stallRequests, 30, 1e6],
])('%s: a server to which the attacker uploads is not limited', async (_, attack, count, bytes) => {
  const incidents = await incidentsOf((scene) => {
    attack(scene);
    for (let atS = 0; atS < count; atS += 1) {
      const line = connect(scene, OTHER, atS, { server: BYSTANDER, port: 443, tripUs: 1_500 });
      line.say('client', bytes);
      line.say('server', 300);
      line.close('client');
    }
  });
  expect(incidents.map(({ source }) => source)).toContain(formatIp(OTHER));
  expect(incidents.map(({ target }) => target)).not.toContain(formatIp(BYSTANDER));
});

test('a reverse shell that is forged, or sent elsewhere, is no second engine against a server that its host polls', async () => {
  const host = address('10.0.0.9');
  const shell = (scene: Scene, server = INNOCENT): void => {
    const line = connect(scene, host, 230, { server });
    line.say('client', 47, "sh: can't access tty; job control turned off\n$ ");
    line.say('server', 3, 'id\n');
  };
  const polling = (act: (scene: Scene) => void) => (scene: Scene) => {
    for (let i = 0; i < 30; i += 1) {
      const line = connect(scene, host, 10 * i, { server: INNOCENT, port: 443 });
      line.say('client', 500);
      line.say('server', 200);
      line.close('client');
    }
    act(scene);
  };
  const forged = (scene: Scene) => forge(scene, host, () => shell(scene));
  expect(await actionsOf(polling(shell))).toContain('malware_c2 drop');
  for (const act of [forged, (scene: Scene) => shell(scene, OTHER)]) {
    expect(await actionsOf(polling(act))).toEqual(['malware_c2 rate_limit', 'malware_c2 none']);
  }
});

test('an ICMP tunnel does not limit the TCP service at its other end', async () => {
  const make = (scene: Scene): void => {
    for (let i = 0; i < 30; i += 1) {
      const ping = { timeUs: scene.beganUs + i * 1e6, protocol: ICMP };
      scene.packets.push({ ...ping, from: BYSTANDER, to: SERVER, icmpType: 8, payload: 20 });
      scene.packets.push({ ...ping, from: SERVER, to: BYSTANDER, icmpType: 0, payload: 600 });
      for (const atS of [i, i + 0.5])
        request(scene, connect(scene, BYSTANDER, atS)).close('server');
    }
  };
  const scenario = { name: 's', class: 'benign', views: { oneWay: false, v6: false }, make };
  const { told } = await judgeVariant(scenario, 'development', 1, false);
  expect(new Set(told.map(({ payload }) => payload.protocol))).toEqual(new Set(['icmp']));
});

test('a host whose health checks reset their connections is not dropped for a scan in its name', async () => {
  const scanned = (checksFromS: number) => (scene: Scene) => {
    for (let atS = checksFromS; atS <= 44; atS += 2) connect(scene, INNOCENT, atS).reset('client');
    for (let toPort = 1_000; toPort < 1_400; toPort += 1) {
      const timeUs = scene.beganUs + 40e6 + (toPort - 1_000) * 10_000;
      const ends = { from: INNOCENT, to: SERVER, fromPort: 50_000, toPort };
      scene.packets.push({ ...ends, timeUs, protocol: TCP, flags: TCP_FLAG.syn });
    }
  };
  expect(await actionsOf(scanned(40))).toEqual(['port_scan drop']);
  expect(await actionsOf(scanned(0))).toEqual(['port_scan rate_limit']);
});
