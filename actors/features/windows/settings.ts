/** The settings of the windows: ports that are treated specially, and limits on memory. */
export type WindowSettings = {
  /** Addresses remembered on each side: 20 KiB as a source, 10 as a destination. */
  readonly hostsMax: number;
  /** Conversations followed, 64 bytes each. */
  readonly connectionsMax: number;
  /** Ports where people log in: FTP, SSH, Telnet, RDP, VNC. Programs log in to mail and databases all the time. */
  readonly authPorts: readonly number[];
  /** UDP services that answer with more than they are asked (CISA alert TA14-017A), and IKE (500, 4500). */
  readonly reflectorPorts: readonly number[];
  /**
   * UDP services that take what they are sent and never answer: syslog, SNMP traps, flow records, statsd, collectd, GELF, Jaeger,
   * Graphite, and the ends of VXLAN and Geneve.
   */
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
  reflectorPorts: [
    17, 19, 53, 69, 111, 123, 137, 161, 389, 500, 520, 1900, 3283, 3702, 4500, 5093, 5353, 5683,
    10001, 11211, 27015,
  ],
  collectorPorts: [
    162, 514, 1514, 2003, 2055, 4739, 4789, 5140, 6081, 6343, 6831, 8089, 8094, 8125, 8472, 9995,
    9996, 12201, 25826,
  ],
  reflectedPayloadBytesMin: 64,
  authSessionBytesMax: 8_192,
  authSessionSecondsMax: 30,
  repeatsBySize: false,
  floorPackets: 16,
  floorFlows: 6,
  lateMaxS: 10,
  lateRunMax: 64,
};
