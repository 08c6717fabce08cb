/** Formats a syslog message according to RFC 5424. */
import { plain } from '#proto/text.ts';
import type { SyslogSettings } from '../config.ts';
import type { Facts, Notice } from '../notice.ts';
import { messageOf } from './syslog-message.ts';

/** Every receiver should take so many bytes in one message (RFC 5424, section 6.1). */
const MESSAGE_BYTES_MAX = 2048;
const DATA_BYTES_MAX = 1024;
/** 32473 is the enterprise number that RFC 5612 reserves for examples. The project has no number of its own. */
const DATA_ID = 'cybermesh@32473';
const HOST_MAX = 255;
const BOM = '\ufeff';

const CRITICAL = 2;
const ERROR = 3;
const WARNING = 4;
const NOTICE = 5;

/** Maps severity 1..10 to a syslog severity, where lower is more severe. */
const levelOf = (severity: number): number => {
  if (severity >= 9) return CRITICAL;
  if (severity >= 7) return ERROR;
  return severity >= 4 ? WARNING : NOTICE;
};

const bytesOf = (text: string): number => Buffer.byteLength(text);

/** Adds as many whole `name="value"` pairs as fit, because a truncated value would make the message unparsable. */
const dataOf = (facts: Facts): string => {
  let data = `[${DATA_ID}`;
  for (const [name, value] of Object.entries(facts)) {
    const escaped = plain(String(value)).replace(/["\\\]]/g, '\\$&');
    const param = ` ${name}="${escaped}"`;
    if (bytesOf(data) + bytesOf(param) < DATA_BYTES_MAX) data += param;
  }
  return `${data}]`;
};

/** Truncates the text to `bytesMax` bytes, at a character boundary. */
const cut = (text: string, bytesMax: number): string => {
  const room = new Uint8Array(bytesMax);
  const { written } = new TextEncoder().encodeInto(text, room);
  return new TextDecoder('utf-8', { ignoreBOM: true }).decode(room.subarray(0, written));
};

export type Origin = {
  readonly facility: number;
  readonly host: string;
  readonly node: string;
  readonly format: SyslogSettings['format'];
};

export const syslogLine = (notice: Notice, { facility, host, node, format }: Origin): string => {
  const { kind, severity, atMs, change, matter, id, facts, text } = notice;
  const name = host.replace(/[^\x21-\x7e]/g, '').slice(0, HOST_MAX) || '-';
  const priority = facility * 8 + levelOf(severity);
  const at = new Date(atMs).toISOString();
  const start = `<${priority}>1 ${at} ${name} cybermesh - ${kind}`;
  // ECS and CEF carry all fields in the message body, which would be unusable if truncated.
  if (format !== 'text') return `${start} - ${messageOf(notice, node, format)}`;
  const head = `${start} ${dataOf({ id, node, severity, change, matter, ...facts })} `;
  const line = plain(text, MESSAGE_BYTES_MAX);
  // ASCII text needs no byte order mark, which older receivers would display.
  const mark = /^[\x20-\x7e]*$/.test(line) ? '' : BOM;
  return head + cut(mark + line, MESSAGE_BYTES_MAX - bytesOf(head));
};
