/**
 * Recognises appliances that report to their service periodically in a proprietary protocol. Only the format of their messages
 * distinguishes them from malware that polls for commands.
 */
import { lettersAt } from './letters.ts';

/** UniFi access points and switches report their status to their controller. */
export const isInforming = (request: string, body: string): boolean =>
  body.startsWith('TNBU') && request.startsWith('POST /inform ');

const LINE_FEED = 0x0a;
/** A line feed, a checksum, the length of the rest, and the kind of the message; a star says that it is encrypted (SIA DC-09). */
const ALARM = /^\n[0-9A-F]{4}(0[0-9A-F]{3})"\*?(?:NULL|SIA-DCS|ADM-CID)"/;
const ALARM_HEAD_BYTES = 20;
/** The bytes that the length field excludes: the prefix and the final carriage return. */
const ALARM_FRAME_BYTES = 10;

/** An alarm panel tests its line to the receiver of a security firm, or reports an event. */
export const isAlarmAt = (view: DataView, at: number, end: number): boolean => {
  if (view.getUint8(at) !== LINE_FEED) return false;
  const length = ALARM.exec(lettersAt(view, at, end, ALARM_HEAD_BYTES))?.[1];
  return length !== undefined && Number.parseInt(length, 16) + ALARM_FRAME_BYTES === end - at;
};
