/** Ports by which several parts of detection recognise a kind of service when its payload is not seen. */

/** Where web servers stand that are meant for strangers. */
export const WEB_PORTS: ReadonlySet<number> = new Set([
  80, 443, 8000, 8008, 8080, 8081, 8443, 8888,
]);

/** Those of them that speak TLS. */
export const TLS_WEB_PORTS: ReadonlySet<number> = new Set([443, 8443]);

/** Mail and web, which forgetful programs ask with an old password. */
export const FORGETFUL_PORTS: ReadonlySet<number> = new Set([
  ...[25, 80, 110, 143, 443, 465, 587, 993, 995, 5222, 8080, 8443],
]);

/** Where lines of logs and figures are taken over TCP without any answer: syslog, Graphite, OpenTSDB, Fluentd, Telegraf, StatsD, GELF. */
export const LINE_PORTS: ReadonlySet<number> = new Set([
  514, 601, 1514, 2003, 2004, 4242, 5140, 5170, 8094, 8125, 12201, 24224,
]);

/** Where a client says nothing before the server has greeted it: FTP, SMTP, POP3, IMAP, MySQL. */
export const GREETING_PORTS: ReadonlySet<number> = new Set([21, 25, 110, 143, 587, 3306]);
