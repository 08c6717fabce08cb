/** Warnings about the flows of routers, whether they arrive over UDP or through a topic. */
import type { Reporter } from '../step.ts';
import type { Exporter } from './domain.ts';
import type { FlowRecord } from './record.ts';
import { tellsOneWay } from './sight.ts';

export const FULL = 'more flows are waiting than source.flowsMax allows: some are dropped';
const ONE_WAY =
  'an exporter reports many connections in one direction only, so fewer attacks are detected: let it meter all interfaces, ' +
  'and if it does NAT, export the translated addresses (postNATDestinationIPv4Address)';
const SLOW =
  'exporters send flows late, so flows wait longer and attacks are detected later: ' +
  'set their inactive timeout to 15 seconds';

/** Warns once, and again if the exporter has reported both directions in between. */
export const warnOfOneWay = ({ name, sight }: Exporter, report: Reporter): void => {
  if (sight.isOneWayTold === true || !tellsOneWay(sight)) return;
  sight.isOneWayTold = true;
  report.log('warn', ONE_WAY, { exporter: name });
};

const UNTIMED =
  "an exporter's flows have no duration, so slow attacks and some floods are missed: " +
  'have it send flowStartMilliseconds and flowEndMilliseconds (softflowd -A milli)';
/** Among this many flows of so many packets each, some would last a while. */
const UNTIMED_RUN = 100;
const LONG_PACKETS = 10;

export const warnOfUntimed = (
  record: FlowRecord,
  { name, sight }: Exporter,
  report: Reporter,
): void => {
  if (record.forward.packets < LONG_PACKETS || sight.untimed === UNTIMED_RUN) return;
  sight.untimed =
    record.isTimeUnknown && record.firstUs === record.lastUs ? (sight.untimed ?? 0) + 1 : 0;
  if (sight.untimed === UNTIMED_RUN) report.log('warn', UNTIMED, { exporter: name });
};

/** A warning is logged each time the wait has grown by this factor. */
const WAIT_GROWTH_TOLD = 1.25;

/** The returned function takes the current wait of flows. `leastS` is the configured one. */
export const waitWarning = (leastS: number, report: Reporter): ((waitS: number) => void) => {
  let longestS = leastS;
  return (waitS) => {
    if (waitS < longestS * WAIT_GROWTH_TOLD) return;
    longestS = waitS;
    report.log('warn', SLOW, { waitS });
  };
};
