/**
 * Simulates the eve.json that Suricata writes by default: flow events on timeout, and DNS and HTTP
 * events at each response. It is for machines without Suricata; a test compares the two.
 */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { formatIp, isV4 } from '#proto/ip.ts';
import { loggedOf, type WebExchange, webExchangesIn } from './http.ts';
import {
  connectionKey,
  endOf,
  ICMP,
  ICMP6,
  ipBytesOf,
  type LabPacket,
  TCP,
  UDP,
} from './packet.ts';
import { jsonLines, questionIn } from './zeek.ts';

const { syn, ack, fin, rst } = TCP_FLAG;

/** `flow-timeouts`, in seconds. */
const TIMEOUTS = {
  tcp: { new: 60, established: 600, closed: 60 },
  other: { new: 30, established: 300, closed: 0 },
} as const;

const ETHERNET_BYTES = 14;
/** Shorter frames are padded on the wire. */
const FRAME_BYTES_MIN = 60;
const UNREACHABLE = 3;

type Side = { packets: number; bytes: number; flags: number };
type Flow = {
  readonly first: LabPacket;
  readonly toServer: Side;
  readonly toClient: Side;
  lastUs: number;
  state: 'new' | 'established' | 'closed';
  /** Suricata tracks TCP, and logs its flags, only after a SYN (`stream.midstream: false`). */
  isFollowed: boolean;
  isShell: boolean;
};

const expiryOf = ({ first, lastUs, state }: Flow): number =>
  lastUs + 1e6 * TIMEOUTS[first.protocol === TCP ? 'tcp' : 'other'][state];

const isError = ({ protocol, icmpType }: LabPacket): boolean =>
  protocol === ICMP && icmpType === UNREACHABLE;

/** A SYN on the ports of a connection that both sides have closed begins a new flow. */
const isReused = ({ toServer, toClient }: Flow, { flags }: LabPacket): boolean =>
  flags === syn && (toServer.flags & toClient.flags & fin) !== 0;

const stateAfter = (flow: Flow, packet: LabPacket): Flow['state'] => {
  const { toServer, toClient, state } = flow;
  if (isError(packet)) return state;
  if (packet.protocol !== TCP) return toClient.packets > 0 ? 'established' : state;
  if (((toServer.flags | toClient.flags) & rst) !== 0) return 'closed';
  if ((toServer.flags & toClient.flags & fin) !== 0) return 'closed';
  return (toServer.flags & toClient.flags & ack) === 0 ? state : 'established';
};

const add = (flow: Flow, packet: LabPacket): void => {
  const { from, flags = 0, text } = packet;
  const side = Buffer.compare(from, flow.first.from) === 0 ? flow.toServer : flow.toClient;
  side.packets += 1;
  side.bytes += Math.max(FRAME_BYTES_MIN, ETHERNET_BYTES + ipBytesOf(packet));
  flow.isFollowed ||= (flags & (syn | ack | fin | rst)) === syn;
  if (flow.isFollowed) side.flags |= flags;
  flow.isShell ||= flow.isFollowed && text?.startsWith('SSH-') === true;
  flow.lastUs = packet.timeUs;
  flow.state = stateAfter(flow, packet);
};

const timeOf = (timeUs: number): string =>
  `${new Date(timeUs / 1e3).toISOString().slice(0, 19)}.${`${timeUs % 1e6}`.padStart(6, '0')}+0000`;

const endsOf = ({
  from,
  to,
  fromPort,
  toPort,
  protocol,
  icmpType = 8,
  icmpCode = 0,
}: LabPacket) => ({
  ...{ src_ip: formatIp(from), src_port: fromPort, dest_ip: formatIp(to), dest_port: toPort },
  proto: String(protocol),
  ...((protocol === ICMP || protocol === ICMP6) && { icmp_type: icmpType, icmp_code: icmpCode }),
});

const hexOf = ({ flags }: Side): string => flags.toString(16).padStart(2, '0');

type Event = { readonly atUs: number; readonly line: object };

const eventOf = (flow: Flow): Event => {
  const { first, toServer, toClient, lastUs, state, isShell } = flow;
  const atUs = expiryOf(flow);
  const line = {
    ...{ timestamp: timeOf(atUs), event_type: 'flow', ...endsOf(first) },
    ...(isShell && { app_proto: 'ssh' }),
    flow: {
      ...{ pkts_toserver: toServer.packets, pkts_toclient: toClient.packets },
      ...{ bytes_toserver: toServer.bytes, bytes_toclient: toClient.bytes },
      ...{ start: timeOf(first.timeUs), end: timeOf(lastUs), state },
    },
    ...(first.protocol === TCP && {
      tcp: { tcp_flags_ts: hexOf(toServer), tcp_flags_tc: hexOf(toClient) },
    }),
  };
  return { atUs, line };
};

const NO_SUCH_NAME = 3;

const answerOf = ({ first }: Flow, packet: LabPacket): Event | undefined => {
  const question = questionIn(packet);
  if (question === undefined) return undefined;
  const { query: rrname, qtype, rcode } = question;
  const dns = {
    ...{ version: 2, type: 'answer', rrname, rrtype: String(qtype) },
    rcode: rcode === NO_SUCH_NAME ? 'NXDOMAIN' : 'NOERROR',
  };
  const line = { timestamp: timeOf(packet.timeUs), event_type: 'dns', ...endsOf(first), dns };
  return { atUs: packet.timeUs, line };
};

const requestOf = (exchange: WebExchange): Event => {
  const { method, target, host, agent, forwardedFor, status, type, location, answerBytes } =
    loggedOf(exchange);
  const atUs = Math.round((exchange.answer ?? exchange.request).first.timeUs);
  const http = {
    ...{ http_method: method, url: target, hostname: host, http_user_agent: agent },
    ...{ xff: forwardedFor, status, http_content_type: type, redirect: location },
    length: answerBytes,
  };
  const ends = endsOf(exchange.request.first);
  return { atUs, line: { timestamp: timeOf(atUs), event_type: 'http', ...ends, http } };
};

const keyOf = ({ from, to, fromPort, toPort, protocol }: LabPacket): string =>
  connectionKey(protocol, endOf(from, fromPort), endOf(to, toPort));

/**
 * An ICMPv4 error counts as a packet of the flow that caused it. The lab's errors do not quote that
 * flow, so they are assigned to the newest UDP flow between the two hosts.
 */
export const eveLogOf = (packets: readonly LabPacket[]): { readonly [file: string]: string } => {
  const open = new Map<string, Flow>();
  const newest = new Map<string, Flow>();
  const flows: Flow[] = [];
  const answers: Event[] = [];
  const ordered = packets.toSorted((a, b) => a.timeUs - b.timeUs);
  for (const whole of ordered) {
    if ((whole.fragmentAt ?? 0) > 0) continue;
    const packet = { ...whole, timeUs: Math.round(whole.timeUs) };
    const { from, to, timeUs, protocol } = packet;
    const about = isError(packet) ? newest.get(endOf(to) + endOf(from)) : undefined;
    let flow = about ?? open.get(keyOf(packet));
    if (flow === undefined || timeUs >= expiryOf(flow) || isReused(flow, packet)) {
      const nothing = { packets: 0, bytes: 0, flags: 0 };
      flow = {
        ...{ first: packet, toServer: nothing, toClient: { ...nothing }, lastUs: timeUs },
        ...{ state: 'new', isFollowed: false, isShell: false },
      };
      open.set(keyOf(packet), flow);
      if (protocol === UDP && isV4(from)) newest.set(endOf(from) + endOf(to), flow);
      flows.push(flow);
    }
    add(flow, packet);
    const answer = answerOf(flow, packet);
    if (answer !== undefined) answers.push(answer);
  }
  const isFollowed = ({ request }: WebExchange): boolean => {
    const flow = open.get(keyOf(request.first));
    return flow?.isFollowed === true && flow.toClient.packets > 0;
  };
  const requests = webExchangesIn(ordered).filter(isFollowed).map(requestOf);
  const events = [...flows.map(eventOf), ...answers, ...requests].sort((a, b) => a.atUs - b.atUs);
  return { 'eve.json': jsonLines(events.map(({ line }) => line)) };
};
