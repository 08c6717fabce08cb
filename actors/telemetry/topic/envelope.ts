/** Shippers put the line of a log into an object of their own, beside the names of host and file. */
import { type Fields, objectIn } from '../logs/format.ts';

/**
 * Where they put it, as text or parsed: Filebeat, Logstash and Vector in `message`, rsyslog in `msg`, and Filebeat's JSON parser in
 * `json`. No other text is parsed, because a stranger may have chosen it, as he does a user agent.
 */
const LINE_FIELDS = ['json', 'message', 'msg'] as const;

const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null;

export type Content = { readonly fields: Fields } | { readonly fault: string };

/** What the record wraps; undefined where it is no envelope. */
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
