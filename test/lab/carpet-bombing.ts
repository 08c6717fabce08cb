/** Carpet bombing: a flood that is spread over a whole network, so that no address gets much of it (Heinrich et al., PAM 2021). */
import * as floods from './floods.ts';
import { type Scene, spread } from './scene.ts';

const LASTS_S = 12;

/** 2,000 to 6,000 packets a second, to 100 to 250 addresses. */
export const carpetBombing = (scene: Scene): void => {
  const { rng, inside, beganUs, packets } = scene;
  const { shape } = rng.pick([
    floods.synFlood,
    floods.ackFlood,
    floods.udpFlood,
    floods.icmpFlood,
    floods.synAckReflection,
    floods.amplification,
  ]);
  const [hosts, perSecond] = [rng.between(100, 250), spread(rng, 2_000, 6_000)];
  const victims = Array.from({ length: hosts }, (_, k) => inside(k + 1));
  const isInTurn = rng.unit() < 0.5;
  const next = shape(scene);
  for (let i = 0; i < LASTS_S * perSecond; i += 1) {
    const timeUs = Math.round(beganUs + 2e6 + (1e6 / perSecond) * (i + rng.unit()));
    const to = victims[isInTurn ? i % hosts : rng.between(0, hosts - 1)]!;
    packets.push({ ...next(), timeUs, to });
  }
};
