/**
 * Detects worm scanning: a compromised host tries login ports all over the Internet. An administrator of remote machines has reached
 * them before, and a commissioned scan stays within the customer's network.
 */

import { hex } from '#proto/bytes.ts';
import { hasPresumedFlags } from '#proto/context.ts';
import { PADDING_BYTES } from '#proto/features.ts';
import { F, FEATURE_COUNT, FLOW, flowCloseReason, flowHandshake } from '#proto/flow-batch.ts';
import { TCP, UDP } from '#proto/ip.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import { goesOnUnheard, isAttempt } from './attempts.ts';
import { goesOut, type Home, networkOf } from './home.ts';
import { type Hosts, noteAudience } from './hosts.ts';

/** SSH, Telnet, SMB, SQL Server, RDP, Android debugging (ADB) and router management (TR-069). */
const PORTS: ReadonlySet<number> = new Set([22, 23, 445, 1433, 2222, 2323, 3389, 5555, 7547]);
/** SQL Server's UDP port, which the Slammer worm exploits with a single datagram. */
const DATAGRAM_PORTS: ReadonlySet<number> = new Set([1434]);
/** By host, the external networks that it failed to reach within ten minutes. The least recently seen host is evicted. */
export type Strangers = Lru<string, { readonly sinceS: number; readonly networks: string[] }>;

const WITHIN_S = 600;
export const STRANGE_NETWORKS = 16;
const { get, address } = FLOW;

/** Some tables prove no handshake, so their rows may not become contacts. The server's data still shows that it was reached. */
const isReachedInTable = (view: DataView, row: number, vectors: Float32Array): boolean =>
  flowCloseReason(view, row) === 'row' &&
  (flowHandshake(view, row) === 'syn' || hasPresumedFlags(view, row)) &&
  vectors[row * FEATURE_COUNT + F.totlen_bwd_pkts]! >
    PADDING_BYTES * vectors[row * FEATURE_COUNT + F.tot_bwd_pkts]!;

const isServedUnheard = (view: DataView, row: number, vectors: Float32Array): boolean =>
  get.payloadBytes(view, row) > 0 && goesOnUnheard(view, row, vectors);

/** Returns the number of external networks that the host has probed without a response, if it reaches the limit. */
export const seek = (
  strangers: Strangers,
  home: Home,
  hosts: Hosts,
  view: DataView,
  row: number,
  vectors: Float32Array,
): number | undefined => {
  const protocol = get.protocol(view, row);
  if (protocol !== TCP && protocol !== UDP) return undefined;
  const ports = protocol === TCP ? PORTS : DATAGRAM_PORTS;
  if (!ports.has(get.destinationPort(view, row))) return undefined;
  const isReached = isReachedInTable(view, row, vectors) || isServedUnheard(view, row, vectors);
  if (isReached && goesOut(home, view, row)) {
    noteAudience(hosts, hex(address.destination(view, row)), hex(address.source(view, row)));
  }
  if (get.forwardPackets(view, row) !== get.packets(view, row)) return undefined;
  if (protocol === TCP && !isAttempt(view, row, vectors)) return undefined;
  if (!goesOut(home, view, row)) return undefined;
  const to = address.destination(view, row);
  const source = hex(address.source(view, row));
  if (peek(hosts.audiences, hex(to))?.includes(source) === true) return undefined;
  const atS = get.firstUs(view, row) / 1e6;
  const known = peek(strangers, source);
  const isRecent = known !== undefined && Math.abs(atS - known.sinceS) <= WITHIN_S;
  const tried = isRecent ? known : { sinceS: atS, networks: [] };
  touch(strangers, source, tried, hosts.sizeMax);
  const { networks } = tried;
  const network = networkOf(to);
  if (networks.length < 4 * STRANGE_NETWORKS && !networks.includes(network)) networks.push(network);
  return networks.length >= STRANGE_NETWORKS ? networks.length : undefined;
};
