/** Reads one direction of a sampled or one-way flow. */
import { isOfLog } from '#proto/context.ts';
import { F, FEATURE_COUNT, FLOW, FLOW_MARK } from '#proto/flow-batch.ts';

const { get, size, offset } = FLOW;

export const MINUTE_S = 60;

export type Direction = {
  /** The batch's records, and the offsets of the two addresses in them. */
  readonly view: DataView;
  readonly from: number;
  readonly to: number;
  readonly protocol: number;
  readonly fromPort: number;
  readonly toPort: number;
  /** The packets that the exporter has seen, and their mean payload, which is NaN if it may be none. */
  readonly packets: number;
  readonly payloadBytes: number;
  /** The TCP flags of all those packets together; 0 if they are unknown. */
  readonly flags: number;
  readonly icmpType: number;
  readonly sampling: number;
  readonly seconds: number;
  /** The real packets, in at most one minute of the flow. */
  readonly estimate: number;
};

const UNUSABLE = FLOW_MARK.addressUnknown | FLOW_MARK.excerpt;

export const isPartial = (view: DataView, row: number): boolean => {
  const marks = get.marks(view, row);
  if ((marks & (FLOW_MARK.sampled | FLOW_MARK.oneWay)) === 0) return false;
  return (marks & (FLOW_MARK.exported | UNUSABLE)) === FLOW_MARK.exported && !isOfLog(view, row);
};

export const directionOf = (
  view: DataView,
  row: number,
  vectors: Float32Array,
  isBack: boolean,
): Direction => {
  const [source, destination] = [row * size + offset.source, row * size + offset.destination];
  const [sourcePort, destinationPort] = [get.sourcePort(view, row), get.destinationPort(view, row)];
  const first = row * FEATURE_COUNT;
  const packets = vectors[first + (isBack ? F.tot_bwd_pkts : F.tot_fwd_pkts)]!;
  const sampling = Math.max(1, get.sampling(view, row));
  const seconds = vectors[first + F.flow_duration]! / 1e6;
  return {
    view,
    from: isBack ? destination : source,
    to: isBack ? source : destination,
    fromPort: isBack ? destinationPort : sourcePort,
    toPort: isBack ? sourcePort : destinationPort,
    protocol: get.protocol(view, row),
    packets,
    payloadBytes: vectors[first + (isBack ? F.bwd_pkt_len_mean : F.fwd_pkt_len_mean)]!,
    flags: isBack ? get.sampledBackwardFlags(view, row) : get.sampledForwardFlags(view, row),
    icmpType: isBack ? 0 : get.icmpType(view, row),
    sampling,
    seconds,
    estimate: (packets * sampling) / Math.max(1, seconds / MINUTE_S),
  };
};
