/** Many scanners at once look like the beginning of carpet bombing. Traffic and labels are generated. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { incidentsOf } from '#test/kit/traffic/staged.ts';
import { TCP } from '#test/lab/packet.ts';
import { address } from '#test/lab/scene.ts';

test('a fast fleet that stays below the limit of a flood is reported scanner by scanner', async () => {
  const incidents = await incidentsOf(({ packets, beganUs }) => {
    for (let scanner = 0; scanner < 100; scanner += 1) {
      for (let k = 0; k < 100; k += 1) {
        packets.push({
          timeUs: beganUs + scanner * 50_000 + k * 5_000,
          ...{ from: address(`45.${scanner}.1.1`), to: address(`10.8.3.${1 + k}`) },
          ...{ fromPort: 40_000 + k, toPort: 22, protocol: TCP, flags: TCP_FLAG.syn },
        });
      }
    }
  });
  expect(incidents.map(({ threat }) => threat)).toEqual(Array(100).fill('port_scan'));
});
