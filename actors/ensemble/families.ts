/** The groups of threats that are voted on. */
import { THREAT_INDEX, type Threat } from '#proto/threats.ts';

/**
 * Threats that are two names for one attack are voted on together, so a score for `dos` supports a score for `ddos`. `about` says
 * under which end's address the scores are remembered.
 */
export type Family = {
  readonly name: string;
  readonly threats: readonly Threat[];
  readonly about: 'source' | 'target';
};

const ALL: readonly Family[] = [
  { name: 'denial', threats: ['ddos', 'dos'], about: 'target' },
  { name: 'port_scan', threats: ['port_scan'], about: 'source' },
  { name: 'brute_force', threats: ['brute_force'], about: 'source' },
  { name: 'malware_c2', threats: ['malware_c2'], about: 'source' },
  { name: 'data_exfil', threats: ['data_exfil'], about: 'source' },
  { name: 'anomaly', threats: ['anomaly'], about: 'source' },
];
export const FAMILIES = ALL.map((family) => ({
  ...family,
  bits: family.threats.reduce((bits, threat) => bits | (1 << THREAT_INDEX[threat]), 0),
}));
