/**
 * Slow activity after a compromise: C2 beacons, lateral movement and exfiltration. The ranges are
 * those of published C2 frameworks: sleeps from seconds to 15 minutes, with up to 50% jitter.
 */
import { type Address, ICMP, ICMP6 } from './packet.ts';
import { exchange, HOUR_S, reading, upload } from './routines.ts';
import { type Scene, spread } from './scene.ts';

/** Derived from the start time, so that the history and the attack use the same host. */
const victimNumber = ({ beganUs }: Scene): number => 20 + (Math.floor(beganUs / 1e6) % 30);
const victimOf = (scene: Scene): Address => scene.inside(victimNumber(scene));

/** The history before an attack: twelve hosts browse the web, including the later victim. */
export const before =
  (hours: number) =>
  (scene: Scene): void => {
    const victim = victimNumber(scene);
    const others = Array.from({ length: 12 }, (_, i) => 20 + ((victim - 20 + i) % 30));
    reading(scene, others, hours * HOUR_S, 900);
    const { beganUs, outside } = scene;
    // Every host is seen within the first minute.
    for (const host of others) {
      const ends = { client: scene.inside(host), server: outside(), port: 443 };
      exchange(scene, { ...ends, atUs: beganUs + host * 1e6 }, 900, 9_000);
    }
  };

/** Sends `count` beacons. Returns when the next would be due, in seconds since the scene began. */
const callHome = (scene: Scene, fromS: number, count: number, everyS: number): number => {
  const { rng, beganUs, outside } = scene;
  const ends = { client: victimOf(scene), server: outside() };
  const port = rng.pick([443, 443, 80, 8080, rng.between(1_024, 65_000)]);
  const jitter = 0.5 * rng.unit();
  const isAround = rng.unit() < 0.5;
  const [up, down] = [rng.between(120, 2_500), rng.between(60, 1_500)];
  const noise = rng.pick([0, 0, 0.1]);
  let atS = fromS;
  for (let i = 0; i < count; i += 1) {
    const varied = (bytes: number): number => Math.round(bytes * (1 + noise * rng.unit()));
    // Occasionally the server sends a task, and the host returns the result.
    const isOrder = rng.unit() < 0.06;
    const sizes = isOrder ? [varied(up) * 6, varied(down) * 20] : [varied(up), varied(down)];
    exchange(scene, { ...ends, port, atUs: beganUs + atS * 1e6 }, sizes[0]!, sizes[1]!);
    atS += everyS * (1 + jitter * (isAround ? 2 * rng.unit() - 1 : -rng.unit()));
  }
  return atS;
};

export const callbacks = (scene: Scene): void => {
  const { rng } = scene;
  callHome(scene, rng.between(4_000, 7_000), rng.between(45, 90), spread(rng, 4, 900));
};

/** Lateral movement: a beaconing host logs in to its neighbours with a reused password. */
export const spreading = (scene: Scene): void => {
  const { rng, inside, beganUs } = scene;
  const victim = victimNumber(scene);
  const fromS = rng.between(4_000, 7_000);
  const untilS = callHome(scene, fromS, rng.between(45, 90), spread(rng, 4, 300));
  const port = rng.pick([22, 135, 445, 3389, 5985]);
  const gapS = spread(rng, 1, 240);
  let atS = fromS + (untilS - fromS) * (0.4 + 0.5 * rng.unit());
  for (let i = rng.between(8, 28); i > 0; i -= 1) {
    const ends = { client: inside(victim), server: inside(20 + ((victim - 20 + i) % 30)), port };
    exchange(
      scene,
      { ...ends, atUs: beganUs + atS * 1e6, tripUs: 600 },
      rng.between(900, 90_000),
      4_000,
    );
    atS += gapS * (0.5 + rng.unit());
  }
};

/** Exfiltration to one external address, in one upload or split into several. */
export const theft = (scene: Scene): void => {
  const { rng, beganUs, outside } = scene;
  const ends = { client: victimOf(scene), server: outside(), port: rng.pick([443, 22, 21, 8443]) };
  const [megabytes, pieces] = [spread(rng, 60, 2_000), rng.pick([1, 4, 30])];
  const lastsS = spread(rng, 60, 3_000);
  for (let i = 0; i < pieces; i += 1) {
    const atUs = beganUs + (26 * HOUR_S + (i * lastsS) / pieces) * 1e6;
    upload(scene, { ...ends, atUs }, megabytes / pieces, (0.9 * lastsS) / pieces);
  }
};

/** Commands and files in the payload of pings, both ways (ptunnel, icmpsh and their like). */
export const pingChannel = (scene: Scene): void => {
  const { rng, outside, beganUs, packets, isV6 } = scene;
  const [from, to] = [victimOf(scene), outside()];
  const protocol = isV6 ? ICMP6 : ICMP;
  const gapS = spread(rng, 0.02, 1.5);
  const isServer = rng.unit() < 0.5;
  const sizes = (): number => Math.round(spread(rng, 8, 1_000));
  for (let i = 0, atS = 5; i < 400; i += 1, atS += gapS * (0.5 + rng.unit())) {
    const timeUs = Math.round(beganUs + atS * 1e6);
    const [asked, answered] = isServer ? [32, sizes()] : [sizes(), sizes()];
    packets.push({ timeUs, from, to, protocol, icmpType: isV6 ? 128 : 8, payload: asked });
    const back = { from: to, to: from, protocol, icmpType: isV6 ? 129 : 0 };
    packets.push({ ...back, timeUs: timeUs + rng.between(2_000, 9_000), payload: answered });
  }
};
