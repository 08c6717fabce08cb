/** Operators' allowances. While one lasts, no policy against its addresses enters the state. */
import type { Cidr } from '#proto/ip.ts';
import { type PolicyRule, targetNetworks } from '#proto/policy.ts';
import { ALLOWED_KEY, type AllowedState } from '#proto/state.ts';
import { read, type Scratch, write } from './scratch.ts';

/** Addresses and networks in all: each is compared with every new policy. */
const ALLOWED_MAX = 1024;

const all = (pad: Scratch): AllowedState => read(pad, ALLOWED_KEY) ?? [];

export const allowedAt = (pad: Scratch, timeMs: number): readonly Cidr[] =>
  all(pad).flatMap((one) => (one.expiresMs > timeMs ? targetNetworks(one) : []));

/** False where there would be too many. */
export const allow = (
  pad: Scratch,
  { policy_id: policy, target: { ips = [], cidrs = [] } }: PolicyRule,
  expiresMs: number,
): boolean => {
  const allowed = [...all(pad), { policy, ips, cidrs, expiresMs }];
  if (allowed.flatMap((one) => targetNetworks(one)).length > ALLOWED_MAX) return false;
  write(pad, ALLOWED_KEY, allowed);
  return true;
};

/** It was taken back, or its time is over. */
export const allowNoMore = (pad: Scratch, policyId: string): void => {
  const others = all(pad).filter(({ policy }) => policy !== policyId);
  write(pad, ALLOWED_KEY, others);
};
