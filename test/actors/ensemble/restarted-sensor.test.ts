/** A sensor that is restarted, for an upgrade or after a crash, still knows the hosts that it had learnt to leave alone. */
import { expect, onTestFinished, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { TCP, UDP } from '#test/lab/packet.ts';
import { make, type Scenario, scenarioNamed } from '#test/lab/scenarios.ts';
import { address, ephemeral, type Scene } from '#test/lab/scene.ts';
import { talk } from '#test/lab/talk.ts';
import { judge } from '../../../bench/detection/evaluation/run.ts';
import { stepsTo } from '../../../bench/detection/evaluation/variant.ts';

type Traffic = (scene: Scene) => void;

const CLIENT = address('10.2.0.2');
const server = (n: number) => address(`10.1.0.${n}`);
const DAY_S = 86_400;

/** Runs one sensor with a restart between the elements of `lives`, and returns what each run reports. */
const reported = async (lives: readonly Traffic[], toldBy?: Scenario['toldBy']) => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const all: string[] = [];
  for (const traffic of lives) {
    const scenario = { ...scenarioNamed('coffee-break'), make: traffic, toldBy };
    const steps = stepsTo(scenario, make(scenario, 'development', 1).packets);
    const { incidents } = await judge(steps, { ml: false, dataDir: folder.path });
    all.push([...new Set(incidents.map(({ threat, action }) => `${threat} ${action}`))].join());
  }
  return all;
};

type Rounds = { fromS: number; rounds: number; everyS?: number; port?: number };

/** Tries forty hosts that are down. */
const monitor =
  ({ fromS, rounds, everyS = 15, port = 9_100 }: Rounds): Traffic =>
  ({ packets, beganUs, rng }) => {
    for (let turn = 0; turn < 40 * rounds; turn += 1) {
      const [round, k] = [Math.floor(turn / 40), turn % 40];
      packets.push({
        ...{ from: CLIENT, to: server(10 + k), fromPort: ephemeral(rng), toPort: port },
        ...{ timeUs: beganUs + (fromS + round * everyS) * 1e6 + k * 100e3, protocol: TCP },
        flags: TCP_FLAG.syn,
      });
    }
  };

const SCAN = 'port_scan rate_limit';
const FIRST = monitor({ fromS: 0, rounds: 6 });

test.each([undefined, 'router', 'zeek'] as const)(
  'a monitor of dead hosts is reported in the first life only (flows of %s)',
  async (toldBy) => {
    const later = [120, 240].map((fromS) => monitor({ fromS, rounds: 2 }));
    expect(await reported([FIRST, ...later], toldBy)).toEqual([SCAN, '', '']);
  },
);

test('nor is it reported where the sensor has missed one of its rare rounds', async () => {
  const before: Traffic = (scene) => {
    monitor({ fromS: 0, rounds: 5, everyS: 300 })(scene);
    watching(1_490)(scene);
  };
  expect(await reported([before, monitor({ fromS: 1_800, rounds: 1 })])).toEqual([SCAN, '']);
});

test.each([
  ['it goes on to another port', { fromS: 120, rounds: 2, port: 445 }],
  ['the sensor was away for two days', { fromS: 2 * DAY_S, rounds: 2 }],
  ['the traffic is of an earlier time', { fromS: -600, rounds: 2 }],
])('it is reported again where %s', async (_, rounds) => {
  expect(await reported([FIRST, monitor(rounds)])).toEqual([SCAN, SCAN]);
});

test('the same traffic gives the same incidents, however often it is piped in', async () => {
  const short = monitor({ fromS: 0, rounds: 5, everyS: 5 });
  expect(await reported([short, short])).toEqual([SCAN, SCAN]);
});

test('one scan in each life does not become a routine', async () => {
  const scans = [0, 60, 120, 180, 240].map((fromS) => monitor({ fromS, rounds: 1 }));
  expect(await reported(scans)).toEqual(scans.map(() => SCAN));
});

/** One control connection, in which the client requests the camera's stream. */
const watching =
  (atS: number): Traffic =>
  (scene) => {
    const atUs = scene.beganUs + atS * 1e6;
    const line = talk(scene, { client: CLIENT, server: server(2), port: 554, atUs });
    line.open();
    line.say('client', 140, 'PLAY rtsp://');
    line.say('server', 180, 'RTSP/1.0 200 OK');
  };

const pictures =
  (fromS: number): Traffic =>
  ({ packets, beganUs }) => {
    const ends = { from: server(2), to: CLIENT, fromPort: 6_970, toPort: 50_000, protocol: UDP };
    for (let n = 0; n < 2_000; n += 1) {
      packets.push({ ...ends, timeUs: beganUs + fromS * 1e6 + n * 1_500, payload: 1_316 });
    }
  };

test.each([
  ['a minute', 60, ''],
  ['a night', DAY_S / 2, ''],
  ['two days', 2 * DAY_S, 'dos rate_limit'],
])('the stream of a camera after a pause of %s', async (_, fromS, incident) => {
  expect(await reported([watching(0), pictures(fromS)])).toEqual(['', incident]);
});

const logins =
  (fromS: number, count: number, code: string): Traffic =>
  (scene) => {
    for (let k = 0; k < count; k += 1) {
      const atUs = scene.beganUs + (fromS + k / 3) * 1e6;
      const line = talk(scene, { client: CLIENT, server: server(2), port: 1_883, atUs });
      line.open();
      line.say('client', 40, `\x10\x26\x00\x04MQTTclient${k}`);
      line.say('server', 4, `\x20\x02\x00${code}`);
      line.close('client');
    }
  };

test('a client whose password was changed during the restart is not dropped', async () => {
  const refused = logins(600, 60, '\x05');
  expect(await reported([refused])).toEqual(['brute_force drop']);
  expect(await reported([logins(0, 3, '\x00'), refused])).toEqual(['', 'brute_force rate_limit']);
});
