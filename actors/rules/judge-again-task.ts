/** Scores a window again, from its record in the evidence of a detection. */

import { crypto } from '#native/crypto.ts';
import { readNamed } from '#native/named-read.ts';
import { hex } from '#proto/bytes.ts';
import { recordsOf, WINDOW, WINDOW_SIDES } from '#proto/flow-batch.ts';
import { homeNetworksOf, withHome } from '#proto/home-networks.ts';
import { parseIp } from '#proto/ip.ts';
import type { JsonObject } from '#proto/json.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { textOf } from '#proto/text.ts';
import { scoreAt, type Threat } from '#proto/threats.ts';
import { evaluate, newMemory, type Reason } from './evaluate.ts';
import { pathOf } from './io.ts';
import { parseRules } from './table.ts';

export type JudgedAgain = {
  readonly score: number;
  readonly confidence: number;
  readonly reasons: readonly Reason[];
  readonly unreached: readonly Reason[];
};

const NOTHING = new Uint8Array(0);

/** Earlier versions did not record these, and their rules did not read them. */
const UNRECORDED = {
  presumedLogins: 0,
  presumedFlags: 0,
  repeats: 0,
  variedAnswers: 0,
  sharedSource: 0,
  forgeableSource: 0,
  freshSynPercent: 0,
  botPages: 0,
  botConnections: 0,
};

/** Rebuilds the window. Returns undefined if the record, made by an earlier version, lacks a field that rules may use. */
const windowOf = (recorded: JsonObject): Uint8Array | undefined => {
  const facts: JsonObject = { ...UNRECORDED, ...recorded };
  const bytes = new Uint8Array(WINDOW.size);
  const view = recordsOf(bytes);
  for (const [name, set] of Object.entries(WINDOW.set)) {
    const value = name === 'side' ? WINDOW_SIDES.indexOf(facts.side as never) : facts[name];
    if (typeof value !== 'number' || value < 0) return undefined;
    set(view, 0, value);
  }
  for (const [name, place] of Object.entries(WINDOW.address)) {
    const address = parseIp(String(facts[name]));
    if (address === undefined) return undefined;
    place(view, 0).set(address);
  }
  return bytes;
};

/** `sha256` is the hash of the rule table that was originally used. An error says why the window cannot be scored again. */
export const judgeAgain = (
  file: string,
  sha256: string,
  facts: JsonObject,
  threat: Threat,
): Result<JudgedAgain, string> => {
  const path = pathOf(file);
  let bytes: Uint8Array;
  try {
    bytes = readNamed(path);
  } catch (fault) {
    return err(`the rule file cannot be read: ${(fault as Error).message}`);
  }
  if (hex(crypto.sha256(bytes)) !== sha256) {
    return err(`the rule file was different at that time (${sha256.slice(0, 12)}), not ${path}`);
  }
  const set = parseRules(textOf(bytes), sha256);
  if (!set.ok) return set;
  const aggregates = windowOf(facts);
  if (aggregates === undefined) {
    return err('the evidence was made by an earlier version, which recorded less of the window');
  }
  const named = Array.isArray(facts.homeAddresses) ? facts.homeAddresses.map(String) : [];
  const home = withHome(homeNetworksOf(named));
  const batch = { flows: 0, windows: 1, vectors: NOTHING, columns: NOTHING, aggregates, ...home };
  const { scores, confidences, findings } = evaluate(set.value, newMemory(), batch);
  const found = findings.find((one) => one.threat === threat);
  return ok({
    score: scoreAt(scores, 0, threat),
    confidence: scoreAt(confidences, 0, threat),
    reasons: found?.reasons ?? [],
    unreached: found?.unreached === undefined ? [] : [found.unreached],
  });
};
