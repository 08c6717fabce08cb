/** The settings of the windows: ports that are treated specially, and limits on memory. */
import { COLLECTOR_PORTS, REFLECTOR_PORTS } from '#proto/service-ports.ts';

export type WindowSettings = {
  /** Addresses remembered on each side: 20 KiB as a source, 10 as a destination. */
  readonly hostsMax: number;
  /** Conversations followed, 64 bytes each. */
  readonly connectionsMax: number;
  /** Ports where people log in: FTP, SSH, Telnet, RDP, VNC. Programs log in to mail and databases all the time. */
  readonly authPorts: readonly number[];
  readonly reflectorPorts: readonly number[];
  readonly collectorPorts: readonly number[];
  /** A smaller datagram amplifies nothing. */
  readonly reflectedPayloadBytesMin: number;
  /** The largest payload that the initiator sends in a session that counts as a failed login. */
  readonly authSessionBytesMax: number;
  readonly authSessionSecondsMax: number;
  /** Whether requests count as repeated by their sizes alone. That gets more floods dropped, and some busy legitimate clients too. */
  readonly repeatsBySize: boolean;
  /** A window gets a record once it has this many packets (1 s and 10 s) or new flows (any span). */
  readonly floorPackets: number;
  readonly floorFlows: number;
  /** A packet more than `lateMaxS` behind the clock is late. `lateRunMax` late packets in a row set the clock back. */
  readonly lateMaxS: number;
  readonly lateRunMax: number;
};

export const WINDOW_DEFAULTS: WindowSettings = {
  hostsMax: 2_048,
  connectionsMax: 65_536,
  authPorts: [21, 22, 23, 3389, 5900],
  reflectorPorts: REFLECTOR_PORTS,
  collectorPorts: COLLECTOR_PORTS,
  reflectedPayloadBytesMin: 64,
  authSessionBytesMax: 8_192,
  authSessionSecondsMax: 30,
  repeatsBySize: false,
  floorPackets: 16,
  floorFlows: 6,
  lateMaxS: 10,
  lateRunMax: 64,
};
