/** Recognises an exporter that has restarted and sends from the same port, and forgets what it had announced before. */
import { type Clock, type Domain, type Domains, forgetUnread } from './domain.ts';
import { hasRestarted, untilOf } from './moments.ts';
import { BOOT_US, isRenumbered } from './sequence.ts';
import { newTemplates } from './templates.ts';

const IPFIX_HEAD_BYTES = 16;
const TEMPLATE_SETS: readonly number[] = [2, 3];

/**
 * IPFIX has no uptime. A restart shows as a pause, after which numbering begins again with templates. Lower numbers alone do not
 * prove it, and a rate that is forgotten in error would let samples pass for complete flows.
 */
const beginsAnew = ({ sequence }: Domain, pauseUs: number, packet: DataView): boolean =>
  pauseUs >= BOOT_US &&
  isRenumbered(sequence, packet.getUint32(8, false)) &&
  packet.byteLength >= IPFIX_HEAD_BYTES + 2 &&
  TEMPLATE_SETS.includes(packet.getUint16(IPFIX_HEAD_BYTES, false));

/** Returns whether the exporter has restarted since its last packet. `clock` is that of `packet`. */
export const noteStart = (
  domains: Domains,
  domain: Domain,
  clock: Clock,
  packet: DataView,
): boolean => {
  const before = domain.clock;
  if (before === undefined) return false;
  if (clock.uptimeMs === undefined) {
    // Without an uptime the restart is not certain, so the templates are kept until new ones replace them.
    if (!beginsAnew(domain, untilOf(clock) - untilOf(before), packet)) return false;
  } else {
    if (!hasRestarted(before, clock)) return false;
    domain.templates = newTemplates();
  }
  domain.sequence.last = undefined;
  domain.samplings.clear();
  domain.interfaces = undefined;
  domain.announced = undefined;
  domain.bootUs = undefined;
  domain.direction = undefined;
  forgetUnread(domains, domain);
  return true;
};
