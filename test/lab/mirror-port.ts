/** What a sensor captures on a misconfigured or overloaded mirror port. Hosts are unaffected. */
import { CLIENT_PORT_FROM } from '#proto/ip.ts';
import { type Address, type LabPacket, TCP } from './packet.ts';
import { exchange } from './routines.ts';
import type { Scenario } from './scenarios.ts';
import { insideOf, NAT_ADDRESS, recorded, type Scene } from './scene.ts';

/** Returns the captured copies of a packet, if any. `serial` is its index in the scene. */
type Fault = (scene: Scene, packet: LabPacket, serial: number) => readonly LabPacket[];

const losing =
  (share: number): Fault =>
  ({ rng }, packet) =>
    rng.unit() < share ? [] : [packet];

/** Duplicates packets. Each copy has passed one more switch; copies 3 and 4 also a router. */
const repeating =
  (times: number): Fault =>
  ({ rng }, packet, serial) =>
    Array.from({ length: times }, (_, copy) => ({
      ...packet,
      serial,
      timeUs: packet.timeUs + copy * rng.between(1, 200),
      ttl: (packet.ttl ?? 64) - (copy >> 1),
    }));

/** TCP retransmissions, caused by the path, not the port. They come later than duplicates do. */
const resending =
  (share: number): Fault =>
  ({ rng }, packet) => {
    if (packet.protocol !== TCP || !packet.payload || rng.unit() >= share) return [packet];
    return [packet, { ...packet, timeUs: packet.timeUs + rng.between(6_000, 20_000) }];
  };

/** The mirror port is outside a NAT, which maps all hosts to one address and rewrites ports. */
const translated: Fault = (scene, packet) => {
  const [isOut, isIn] = [insideOf(scene)(packet.from), insideOf(scene)(packet.to)];
  if (isOut === isIn) return [];
  const portOf = (host: Address, port = 0): number =>
    port < CLIENT_PORT_FROM
      ? port
      : CLIENT_PORT_FROM + ((port + 127 * host[15]!) % CLIENT_PORT_FROM);
  if (isIn) return [{ ...packet, to: NAT_ADDRESS, toPort: portOf(packet.to, packet.toPort) }];
  return [{ ...packet, from: NAT_ADDRESS, fromPort: portOf(packet.from, packet.fromPort) }];
};

export const MIRROR_FAULTS = {
  in: (scene, packet) => (insideOf(scene)(packet.to) ? [packet] : []),
  out: (scene, packet) => (insideOf(scene)(packet.from) ? [packet] : []),
  'loses-5': losing(0.05),
  'loses-25': losing(0.25),
  'resends-1': resending(0.01),
  'resends-3': resending(0.03),
  'behind-nat': translated,
  twice: repeating(2),
  'four-times': repeating(4),
} as const satisfies { readonly [name: string]: Fault };

export type MirrorFault = keyof typeof MIRROR_FAULTS;

export const isMirrorFault = (name: string): name is MirrorFault =>
  Object.hasOwn(MIRROR_FAULTS, name);

export const mirrored = (scenario: Scenario, fault: MirrorFault): Scenario => ({
  ...scenario,
  oneWay: fault === 'in' || fault === 'out',
  heard: (scene) => {
    // Of a variant that is captured inbound only, an outbound port would leave nothing.
    const seen = fault === 'out' ? { ...scene, oneWay: false } : scene;
    return (scenario.heard ?? recorded)(seen).flatMap((one, i) =>
      MIRROR_FAULTS[fault](scene, one, i),
    );
  },
});

/** Opens a scene with web visits of internal hosts, which show the sensor which directions it sees. */
export const firstVisits = (scene: Scene, count: number): void => {
  const { beganUs, inside, outside } = scene;
  for (let i = 0; i < count; i += 1) {
    const ends = { client: inside(100 + i), server: outside(), port: 443 };
    exchange(scene, { ...ends, atUs: beganUs + i * 1e5 }, 20_000, 5_000);
  }
};
