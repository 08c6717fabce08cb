/** Overlay networks of containers and virtual machines, in the flow exports of a router between their hosts. */
import { expect, test } from 'vitest';
import { threatsOf } from '#test/kit/traffic/staged.ts';
import { UDP } from '#test/lab/packet.ts';
import type { Scene } from '#test/lab/scene.ts';

const HOSTS = 60;

/** Tunnels between one host and many others. Each direction goes from its own port to `toPort`, so neither looks like a response. */
const overlay = (toPort: number, isInside: boolean) => (scene: Scene) => {
  const from = isInside ? scene.inside(40) : scene.outside();
  for (let i = 0; i < 6_000; i += 1) {
    const [timeUs, stream] = [scene.beganUs + i * 1_000, Math.floor(i / 20)];
    const [to, alike] = [
      scene.inside(100 + (stream % HOSTS)),
      { protocol: UDP, toPort, payload: 900 },
    ];
    scene.packets.push({ ...alike, timeUs, from, to, fromPort: 33_000 + stream });
    if (isInside)
      scene.packets.push({ ...alike, timeUs, from: to, to: from, fromPort: 45_000 + stream });
  }
};

test.each([
  ['VXLAN', 4_789],
  ['VXLAN of Linux', 8_472],
  ['Geneve', 6_081],
])('%s is no flood and no scan', async (_, port) => {
  expect(await threatsOf(overlay(port, true), 'router')).toEqual([]);
});

test('a stranger who looks for such hosts scans', async () => {
  expect(await threatsOf(overlay(4_789, false), 'router')).toEqual(['port_scan']);
});
