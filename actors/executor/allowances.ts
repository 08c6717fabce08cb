/** Operators' allowances. While one lasts, no policy against its addresses enters the state. */
import type { Cidr } from '#proto/ip.ts';
import { type PolicyRule, targetNetworks } from '#proto/policy.ts';
import { ALLOWED_KEY, type AllowedState } from '#proto/state.ts';
import { read, type Scratch, write } from './scratch.ts';

/** The total of allowed addresses and networks is bounded, because every new policy is compared with each of them. */
const ALLOWED_MAX = 1024;

const all = (pad: Scratch): AllowedState => read(pad, ALLOWED_KEY) ?? [];

export const allowedAt = (pad: Scratch, timeMs: number): readonly Cidr[] =>
  all(pad).flatMap((one) => (one.expiresMs > timeMs ? targetNetworks(one) : []));

/** Adds an allowance. Returns false if that would exceed `ALLOWED_MAX`. */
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

/** Removes an allowance that was revoked or has expired. */
export const allowNoMore = (pad: Scratch, policyId: string): void => {
  const others = all(pad).filter(({ policy }) => policy !== policyId);
  write(pad, ALLOWED_KEY, others);
};
