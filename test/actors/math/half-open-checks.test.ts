/** A load balancer resets each health check after the SYN-ACK, as a scanner does. Unlike a scanner, it finds most ports open. */
import { expect, test } from 'vitest';
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { TCP } from '#test/lab/packet.ts';
import { address, type Scene } from '#test/lab/scene.ts';
import { judgeVariant } from '../../../bench/detection/evaluation/variant.ts';

const { syn, ack, rst } = TCP_FLAG;

const isReported = async (client: string, ports: number, openOfTen: number): Promise<boolean> => {
  const [from, to] = [address(client), address('10.0.0.7')];
  const make = ({ packets, beganUs }: Scene): void => {
    for (let i = 0; i < ports; i += 1) {
      const [timeUs, fromPort, toPort] = [beganUs + i * 15e6, 40_000 + i, 8_000 + i];
      const out = { timeUs, protocol: TCP, from, to, fromPort, toPort };
      const back = { ...out, from: to, to: from, fromPort: toPort, toPort: fromPort };
      packets.push({ ...out, flags: syn });
      if (i % 10 < openOfTen) packets.push({ ...back, flags: syn | ack }, { ...out, flags: rst });
      // A repeated SYN must not pass for a SYN-ACK.
      else packets.push({ ...out, flags: syn }, { ...back, flags: rst | ack, window: 0 });
    }
  };
  const scenario = { name: 'checks', class: 'benign', views: { oneWay: false, v6: false }, make };
  return (await judgeVariant(scenario, 'development', 1, false)).incidents.length > 0;
};

test.each([100, 200])('internal checks of %i mostly open ports are no scan', async (ports) => {
  expect(await isReported('10.0.0.9', ports, 8)).toBe(false);
});

test('a short scan is reported although it finds some open ports', async () => {
  expect(await isReported('10.0.0.9', 20, 3)).toBe(true);
});

test('an external scan is reported although every port answers', async () => {
  expect(await isReported('81.2.69.1', 20, 10)).toBe(true);
});
