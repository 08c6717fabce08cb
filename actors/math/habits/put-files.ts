/**
 * Detects TFTP uploads (RFC 1350) to external servers. TFTP has no authentication. Routers save their configuration with it inside a
 * network, and an upload across the Internet is probably the theft of one.
 */
import { DOUBT } from '#proto/doubts.ts';
import { FLOW, FLOW_MARK } from '#proto/flow-batch.ts';
import { UDP } from '#proto/ip.ts';
import { type Home, isHome, networkOf } from './home.ts';

const TFTP = 69;
const UNUSABLE = FLOW_MARK.addressUnknown | FLOW_MARK.timeUnknown;
const { get, address } = FLOW;

/** Whether the flow is a TFTP write request to an external server. */
export const isPutOutside = (home: Home, view: DataView, row: number): boolean => {
  if (get.protocol(view, row) !== UDP || get.destinationPort(view, row) !== TFTP) return false;
  if ((get.doubts(view, row) & DOUBT.delivers) === 0) return false;
  if ((get.marks(view, row) & UNUSABLE) !== 0) return false;
  const [from, to] = [address.source(view, row), address.destination(view, row)];
  return !isHome(home, to) && networkOf(from) !== networkOf(to);
};
