/** Ports by which several parts of detection recognise a kind of service when its payload is not seen. */

/** The usual ports of public web servers. */
export const WEB_PORTS: ReadonlySet<number> = new Set([
  80, 443, 8000, 8008, 8080, 8081, 8443, 8888,
]);

/** The web ports that use TLS. */
export const TLS_WEB_PORTS: ReadonlySet<number> = new Set([443, 8443]);

/**
 * Ports where TLS carries something other than HTTP: mail, DNS, MQTT, AMQP, Kafka and TURN, and then SQL Server, MySQL, PostgreSQL,
 * Redis, PgBouncer, Cassandra and MongoDB.
 */
export const NON_WEB_PORTS: ReadonlySet<number> = new Set([
  ...[25, 110, 143, 465, 587, 993, 995, 853, 8883, 5671, 9092, 9093, 9094, 5349],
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
