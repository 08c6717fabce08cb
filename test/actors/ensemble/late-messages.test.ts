/** Connections that are older than a flow, and whose client then sends something that gets no response. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import type { Scene } from '#test/lab/scene.ts';
import { type Talk, talk } from '#test/lab/talk.ts';

type Act = (line: Talk, scene: Scene) => void;
const RECORD = '\x17\x03\x03';

/** The policies for 300 connections of one address. */
const actionsOf = async (...acts: readonly Act[]) => {
  const incidents = await incidentsOf((scene) => {
    const ends = { client: scene.outside(), server: scene.inside(9), port: 443 };
    for (let i = 0; i < 300; i += 1) {
      const line = talk(scene, { ...ends, clientPort: 40_000 + i, atUs: scene.beganUs + i * 15e4 });
      line.open();
      for (const act of acts) act(line, scene);
    }
  });
  return incidents.map(({ action }) => action);
};

const load: Act = (line, { rng }) => {
  line.say('client', 500, '\x16\x03\x01');
  line.say('server', rng.between(2_000, 6_000), '\x16\x03\x03');
};

const keepAlive: Act = (line, { packets }) => {
  const [answer, last] = [packets.at(-2)!, packets.at(-1)!];
  const ack = { ...answer, flags: TCP_FLAG.ack, payload: 0, sequence: last.acknowledgement! };
  for (let round = 0; round < 3; round += 1) {
    line.wait(45e6);
    const timeUs = Math.round(line.nowUs());
    packets.push({ ...last, timeUs, sequence: last.sequence! - 1, payload: 1 });
    packets.push({ ...ack, timeUs: timeUs + 200 });
  }
  line.wait(10e6);
};

const pings =
  (rounds: number, isAnswered: boolean, bytes = 28): Act =>
  (line) => {
    for (let round = 0; round < rounds; round += 1) {
      line.wait(25e6);
      line.say('client', bytes, RECORD);
      if (isAnswered) line.say('server', 24, RECORD);
    }
  };

/** The client's last segment is never acknowledged. */
const retransmit: Act = (_, { packets }) => {
  packets.pop();
  const lost = packets.at(-1)!;
  for (let k = 0; k < 7; k += 1) packets.push({ ...lost, timeUs: lost.timeUs + 5e5 * 2 ** k });
};

const request: Act = (line) => line.say('client', 600, RECORD);
const abort: Act = (line) => {
  line.say('client', 24, RECORD);
  line.reset('client');
};

test.each<[string, Act[]]>([
  ['a ping to a server that has vanished', [load, pings(4, true), pings(1, false), retransmit]],
  ['a request to a hung server after keep-alives', [load, keepAlive, request]],
  ['an alert and a reset after keep-alives', [load, keepAlive, abort]],
])('%s is no slow request', async (_, acts) => {
  expect(await actionsOf(...acts)).toEqual([]);
});

test('a slow request that begins after keep-alives is dropped', async () => {
  expect(await actionsOf(load, keepAlive, pings(8, false, 30))).toEqual(['drop']);
});

test('pieces with the size of a heartbeat are only rate-limited, with or without keep-alives', async () => {
  expect(await actionsOf(load, pings(8, false))).toEqual(['rate_limit']);
  expect(await actionsOf(load, keepAlive, pings(8, false))).toEqual(['rate_limit']);
});

test('a client whose pings are no longer answered is not dropped', async () => {
  const acts = [load, pings(4, true), pings(3, false), retransmit];
  expect(await actionsOf(...acts)).toEqual(['rate_limit']);
});
