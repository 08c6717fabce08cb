/** Ports by which several parts of detection recognise a kind of service when its payload is not seen. */

/** The usual ports of public web servers. */
export const WEB_PORTS: ReadonlySet<number> = new Set([
  80, 443, 8000, 8008, 8080, 8081, 8443, 8888,
]);

/** The web ports that use TLS. */
export const TLS_WEB_PORTS: ReadonlySet<number> = new Set([443, 8443]);

/**
 * Ports where TLS carries something other than HTTP: mail, DNS, MQTT, AMQP, Kafka and TURN, then LDAP, and then SQL Server, MySQL,
 * PostgreSQL, Redis, PgBouncer, Cassandra and MongoDB.
 */
export const NON_WEB_PORTS: ReadonlySet<number> = new Set([
  ...[25, 110, 143, 465, 587, 993, 995, 853, 8883, 5671, 9092, 9093, 9094, 5349],
  ...[389, 636, 3268, 3269],
  ...[1433, 3306, 5432, 6379, 6380, 6432, 9042, 27017],
]);

/** Mail and web ports, where client programs keep retrying an outdated password. */
export const FORGETFUL_PORTS: ReadonlySet<number> = new Set([
  ...[25, 80, 110, 143, 443, 465, 587, 993, 995, 5222, 8080, 8443],
]);

/** TCP ports that take logs and metrics without answering: syslog, Graphite, OpenTSDB, Fluentd, Telegraf, StatsD, GELF. */
export const LINE_PORTS: ReadonlySet<number> = new Set([
  514, 601, 1514, 2003, 2004, 4242, 5140, 5170, 8094, 8125, 12201, 24224,
]);

/** Ports where the client waits for the server's greeting: FTP, SMTP, POP3, IMAP, MySQL. */
export const GREETING_PORTS: ReadonlySet<number> = new Set([21, 25, 110, 143, 587, 3306]);

/** Behind a NAT, IPsec sends both its key exchange (IKE) and its tunnel (ESP) over this UDP port (RFC 3948). */
export const IPSEC_NAT_PORT = 4500;

/** Linux and Flannel send VXLAN to this port, instead of the one that IANA has assigned. */
export const LINUX_VXLAN_PORT = 8472;

export const DHCP_SERVER = 67;
export const SNMP = 161;
export const SIP = 5060;

/** Common TCP services whose clients may have a lower port: databases, brokers, remote desktops, proxies and the web. */
export const SERVICE_PORTS: ReadonlySet<number> = new Set([
  1433, 1521, 1883, 2049, 3128, 3306, 3389, 5432, 5672, 5900, 5985, 5986, 6379, 8000, 8080, 8443,
  8883, 9092, 9200, 27_017,
]);

/** UDP services that answer with more than they are asked (CISA alert TA14-017A), and IKE (500, 4500). */
export const REFLECTOR_PORTS: readonly number[] = [
  17, 19, 53, 69, 111, 123, 137, 161, 389, 500, 520, 1900, 3283, 3702, 4500, 5093, 5353, 5683,
  10001, 11211, 27015,
];

/** Many large datagrams also come from these reflector ports on request: TFTP, SNMP, IPsec, CoAP, media and games. */
const BULK_PORTS: ReadonlySet<number> = new Set([69, 161, 500, 4500, 5683, 10001, 27015]);

/** Signed DNS and authenticated NTP have larger ordinary responses than the others. */
const AMPLIFIED_BYTES: ReadonlyMap<number, number> = new Map([
  [53, 1_000],
  [123, 400],
]);
const AMPLIFIED_BYTES_MIN = 256;

/** Whether a response from this reflector port looks amplified by its size alone, when its request may not have been seen. */
export const hasAmplifiedSize = (port: number, payloadBytes: number): boolean =>
  !BULK_PORTS.has(port) && payloadBytes >= (AMPLIFIED_BYTES.get(port) ?? AMPLIFIED_BYTES_MIN);

/**
 * UDP services that take what they are sent and never answer: syslog, SNMP traps, flow records, statsd, collectd, GELF, Jaeger,
 * Graphite, and the ends of VXLAN and Geneve.
 */
export const COLLECTOR_PORTS: readonly number[] = [
  162, 514, 1514, 2003, 2055, 4739, 4789, 5140, 6081, 6343, 6831, 8089, 8094, 8125, 8472, 9995,
  9996, 12201, 25826,
];
