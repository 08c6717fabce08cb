/** Ports by which more than one part of detection knows a kind of service, where its words are not heard. */

/** Where web servers stand that are meant for strangers. */
export const WEB_PORTS: ReadonlySet<number> = new Set([
  80, 443, 8000, 8008, 8080, 8081, 8443, 8888,
]);

/** Mail and web, which forgetful programs ask with an old password. */
export const FORGETFUL_PORTS: ReadonlySet<number> = new Set([
  ...[25, 80, 110, 143, 443, 465, 587, 993, 995, 5222, 8080, 8443],
]);
