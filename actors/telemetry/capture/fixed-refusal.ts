/** Recognises rejected logins in binary protocols whose rejection is always the same bytes. */

/** Source RCON (game server consoles) sends a ten-byte message with the id -1, either alone or after an empty message. */
const CONSOLE_BYTES = 10;
const ANSWER = 2;
const isRefusedByConsole = (view: DataView, at: number, end: number): boolean =>
  at + 12 <= end &&
  view.getUint32(at, true) === CONSOLE_BYTES &&
  view.getInt32(at + 4, true) === -1 &&
  view.getUint32(at + 8, true) === ANSWER;

/** The size of a SOCKS authentication reply (RFC 1929, 2). Any status other than 0 is a rejection. */
export const SOCKS_BYTES = 2;
/** A message broker closes the connection (AMQP 0-9-1, class 10, method 50) with the code 403. */
const CLOSE = 0x000a0032;
const ACCESS_REFUSED = 403;

const isRefusedByQueue = (view: DataView, at: number, end: number): boolean =>
  at + 13 <= end && view.getUint32(at + 7) === CLOSE && view.getUint16(at + 11) === ACCESS_REFUSED;

/** Cassandra: ERROR, and the code for bad credentials (CQL binary protocol, 9). */
const BAD_CREDENTIALS = 0x0100;
const isRefusedByTables = (view: DataView, at: number, end: number): boolean =>
  at + 13 <= end && view.getUint8(at + 4) === 0 && view.getUint32(at + 9) === BAD_CREDENTIALS;

/** CONNACK with the reasons 0x86 and 0x87 (MQTT 5, 3.2.2.2); the version before has four bytes and codes of its own. */
const isRefusedByBroker = (view: DataView, at: number, end: number): boolean =>
  at + 5 <= end &&
  view.getUint8(at + 1) === end - at - 2 &&
  (view.getUint16(at + 2) === 0x0086 || view.getUint16(at + 2) === 0x0087);

/** Whether the payload at `at`, of which the capture kept the bytes up to `end`, refuses a login. */
export const isFixedRefusal = (view: DataView, at: number, end: number): boolean => {
  switch (view.getUint8(at)) {
    case 0x01:
      if (end - at === SOCKS_BYTES) return view.getUint8(at + 1) !== 0;
      return isRefusedByQueue(view, at, end);
    case CONSOLE_BYTES:
      return (
        isRefusedByConsole(view, at, end) || isRefusedByConsole(view, at + 4 + CONSOLE_BYTES, end)
      );
    case 0x20:
      return isRefusedByBroker(view, at, end);
    case 0x83:
    case 0x84:
    case 0x85:
      return isRefusedByTables(view, at, end);
    default:
      return false;
  }
};
