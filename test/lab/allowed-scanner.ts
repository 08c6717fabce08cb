/** The network's own scanner, which looks for open ports every hour. After its second round a person allows it. */
import { formatIp } from '#proto/ip.ts';
import { HOUR_S } from './routines.ts';
import { sweep } from './scans.ts';
import type { Scene } from './scene.ts';

export const ROUNDS = 4;
const SCANNER = 251;
const FIRST_S = 300;
/** The shortest block lasts ten minutes, so the allowance meets one that is in force. */
const ALLOWED_S = FIRST_S + HOUR_S + 300;

/** What a person does meanwhile: `decisions allow` of this address, at this time of the capture. */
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
