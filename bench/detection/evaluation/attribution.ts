/** Tells the incidents of a lab's attack from those about its background traffic, which may have the same threat. */
import { contains, parseNetwork } from '#proto/ip.ts';
import type { LabPacket } from '#test/lab/packet.ts';
import { NAT_ADDRESS } from '#test/lab/scene.ts';
import type { Sighted } from './incidents.ts';

/** Flow records and logs round their times. */
const ROUNDING_US = 1e3;

/** A sensor beyond a NAT sees its address in place of any internal one. */
const takesPart = (attack: readonly LabPacket[], named: string): boolean => {
  const network = parseNetwork(named);
  if (network === undefined || contains(network, NAT_ADDRESS)) return true;
  return attack.some(({ from, to }) => contains(network, from) || contains(network, to));
};

/** Whether the incident is reported after the attack has begun, and names only hosts that take part in it. */
export const isOfAttack = (
  attack: readonly LabPacket[],
  attackUs: number,
  { alertUs, source, target }: Sighted,
): boolean =>
  alertUs >= attackUs - ROUNDING_US && takesPart(attack, source) && takesPart(attack, target);
