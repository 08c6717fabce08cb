/** The module that other actors load to explain an incident (protocol.ts), so that they use the same texts as the command. */
import { ok, type Result } from '#proto/result.ts';
import { type Get, gather } from './asking.ts';
import { type Explanation, explain } from './explanation.ts';

/** `get` answers as the HTTP API does. The error says why there is nothing to explain. */
export const explainIncident = async (
  get: Get,
  id: string,
  atMs: number,
): Promise<Result<Explanation, string>> => {
  const known = await gather(get, id, atMs);
  return known.ok ? ok(explain(known.value, undefined)) : known;
};
