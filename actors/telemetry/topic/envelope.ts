/** Log shippers wrap each line in their own object, together with the host and file names. */
import { type Fields, objectIn } from '../logs/format.ts';

/**
 * The fields that hold the line, as text or parsed: `message` (Filebeat, Logstash, Vector), `msg` (rsyslog), `MESSAGE` (syslog-ng) and
 * `json` (Filebeat's JSON parser). No other field is parsed, because an attacker may control its text, as with a user agent.
 */
const LINE_FIELDS = ['json', 'message', 'msg', 'MESSAGE'] as const;

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;

export type Content = { readonly fields: Fields } | { readonly fault: string };

/** Unwraps a record. Returns undefined if it is not an envelope. */
export const contentOf = (record: Fields): Content | undefined => {
  const name = LINE_FIELDS.find((one) => record[one] !== undefined);
  if (name !== undefined) {
    const value = record[name];
    const fields = typeof value === 'string' ? objectIn(value) : value;
    if (isObject(fields)) return { fields };
    return { fault: `its field ${name} holds no JSON object: have Zeek or Suricata write JSON` };
  }
  // With `tag_json`, the plugin zeek-kafka puts each line under the name of its log.
  for (const [tag, value] of Object.entries(record)) {
    if (isObject(value) && value.ts !== undefined) return { fields: { ...value, _path: tag } };
  }
  return undefined;
};
