/** The network's own hourly port scanner. An operator allows it after its second scan. */
import { formatIp } from '#proto/ip.ts';
import { HOUR_S } from './routines.ts';
import { sweep } from './scans.ts';
import type { Scene } from './scene.ts';

export const ROUNDS = 4;
const SCANNER = 251;
const FIRST_S = 300;
/** The shortest block lasts ten minutes, so one is still in force when the scanner is allowed. */
const ALLOWED_S = FIRST_S + HOUR_S + 300;

/** An operator runs `decisions allow` for this address at this capture time. */
export type Allowed = { readonly address: string; readonly atUs: number };

export const hourlyScans = (scene: Scene): void => {
  const { rng, inside, beganUs } = scene;
  const probe = rng.pick(['syn', 'connect'] as const);
  const kind = rng.pick(['vertical', 'horizontal'] as const);
  for (let round = 0; round < ROUNDS; round += 1) {
    const atUs = beganUs + (FIRST_S + round * HOUR_S) * 1e6;
    sweep(scene, { probe, kind, slow: false }, inside(SCANNER), atUs);
  }
};

export const scannerAllowed = ({ inside, beganUs }: Scene): Allowed => ({
  address: formatIp(inside(SCANNER)),
  atUs: beganUs + ALLOWED_S * 1e6,
});
