/**
 * Detects a download followed by unknown traffic. A host that fetches an executable from a little-known web server, and soon
 * afterwards talks to external hosts in an unknown protocol, is probably controlled by that program.
 */
import { renew } from '#proto/bounded-map.ts';
import { CLUE } from '#proto/clues.ts';
import { DOUBT } from '#proto/doubts.ts';
import { type Contact, has, isStated, isUnheard } from './contact.ts';
import { type Hosts, isRare } from './hosts.ts';
import { isService } from './services.ts';

/** By host, when it last downloaded such an executable, s. */
export type Fetches = Map<string, number>;

const FETCHES_MAX = 256;
const AFTER_S = 900;

/** Whether the host has fetched such a program a short while before. */
export const isSoonAfter = (fetches: Fetches, source: string, beganS: number): boolean => {
  const atS = fetches.get(source);
  return atS !== undefined && beganS > atS && beganS - atS <= AFTER_S;
};

/** Whether this external connection looks like traffic of a recently downloaded executable. */
export const isAfterProgram = (fetches: Fetches, hosts: Hosts, contact: Contact): boolean => {
  const { source, target, beganS, isBegun, toPort } = contact;
  // Launchers, updaters and installers identify themselves or use named servers. Command-line tools get no such exemption.
  const isNamed = has(contact, CLUE.fetches) && !has(contact, CLUE.numbered);
  const isOwn = (isStated(contact) || isNamed) && (contact.doubts & DOUBT.scripted) === 0;
  if (has(contact, CLUE.program, CLUE.asks) && !isOwn && isRare(hosts, target, source))
    renew(fetches, source, beganS, FETCHES_MAX);
  if (!isSoonAfter(fetches, source, beganS)) return false;
  return isBegun && isUnheard(contact) && !isService(toPort) && isRare(hosts, target, source);
};
