/** The senders of carpet bombing, and the scanners that could hide among them. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { TCP } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';

const HOSTS = 100;
const BOTS = 100;
const SWEEP = { from: '93.1.2.3', prefix: '10.8.3.', toPort: 443, atS: 2, lastsS: 2, first: 0 };

const sweep = ({ packets, beganUs, rng }: Scene, changes: Partial<typeof SWEEP>): void => {
  const { from, prefix, toPort, atS, lastsS, first } = { ...SWEEP, ...changes };
  for (let k = 0; k < HOSTS; k += 1) {
    packets.push({
      timeUs: Math.round(beganUs + 1e6 * (atS + (lastsS * (k + rng.unit())) / HOSTS)),
      ...{ from: address(from), to: address(`${prefix}${1 + ((first + k) % HOSTS)}`) },
      ...{ fromPort: rng.between(1_024, 65_535), toPort, protocol: TCP, flags: TCP_FLAG.ack },
    });
  }
};

const crowd = (scene: Scene, atS: number, lastsS: number): void => {
  for (let k = 0; k < BOTS; k += 1) sweep(scene, { from: `45.${k}.1.1`, atS, lastsS, first: k });
};

const flood = (scene: Scene): void => {
  for (const atS of [0, 4]) crowd(scene, atS, 4);
};

test.each([undefined, 'router'] as const)(
  'only the first senders of a flood are taken for scanners (%s)',
  async (toldBy) => {
    const threats = (await incidentsOf(flood, toldBy)).map(({ threat }) => threat);
    expect(threats).toEqual([...Array(16).fill('port_scan'), 'ddos']);
  },
);

test.each<[string, Partial<typeof SWEEP>]>([
  ['of another port', { toPort: 22 }],
  ['of another network', { prefix: '10.8.4.' }],
  ['from inside', { from: '10.8.9.9' }],
  ['just after it', { atS: 10 }],
])('a flood does not hide a scan %s', async (_, changes) => {
  const incidents = await incidentsOf((scene) => {
    flood(scene);
    sweep(scene, changes);
  });
  expect(incidents.map(({ source }) => source)).toContain(changes.from ?? SWEEP.from);
});

test('a crowd that is slower than a flood is reported scanner by scanner', async () => {
  expect(await incidentsOf((scene) => crowd(scene, 0, 10))).toHaveLength(BOTS);
});
