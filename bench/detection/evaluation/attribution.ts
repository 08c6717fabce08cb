/** Tells the incidents of a lab's attack from those about its background traffic, which may have the same threat. */
import { contains, parseNetwork } from '#proto/ip.ts';
import type { LabPacket } from '#test/lab/packet.ts';
import { address, NAT_ADDRESS } from '#test/lab/scene.ts';
import type { Sighted } from './incidents.ts';

/** Flow records and logs round their times. */
const ROUNDING_US = 1e3;

/** A sensor beyond a NAT sees its address in place of any internal one, and ARP requests count as broadcasts. */
const STAND_INS = [NAT_ADDRESS, address('255.255.255.255')];

const takesPart = (attack: readonly LabPacket[], named: string): boolean => {
  const network = parseNetwork(named);
  if (network === undefined || STAND_INS.some((one) => contains(network, one))) return true;
  return attack.some(({ from, to }) => contains(network, from) || contains(network, to));
};

/** Whether the incident is reported after the attack has begun, and names only hosts that take part in it. */
export const isOfAttack = (
  attack: readonly LabPacket[],
  attackUs: number,
  { alertUs, source, target }: Sighted,
): boolean =>
  alertUs >= attackUs - ROUNDING_US && takesPart(attack, source) && takesPart(attack, target);
