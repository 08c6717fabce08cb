/**
 * Recomputes a decision from the evidence that its detector signed. It is pure except for the function that scores the window, so
 * the same verdicts and settings give the same bytes.
 */
import { z } from 'zod';
import { crypto } from '#native/crypto.ts';
import type { AnomalyPayload } from '#proto/anomaly-payload.ts';
import { hex } from '#proto/bytes.ts';
import { canonicalJsonBytes, type JsonObject } from '#proto/json.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { THREATS, type Threat } from '#proto/threats.ts';
import { voicesOf } from '../evidence.ts';
import { ENGINES } from '../protocol.ts';
import { type Opinion, type Reason, vote } from '../vote.ts';
import { type Difference, differencesIn } from './differences.ts';

const reason = z.object({
  feature: z.string(),
  value: z.number(),
  limit: z.number(),
  technique: z.string().optional(),
});
const byEngine = <T extends z.ZodType>(value: T) =>
  z.object({ rules: value, math: value, ml: value });

/** The fields of the evidence that a replay needs. */
const recorded = z.object({
  threat: z.enum(THREATS),
  engines: z
    .array(
      z.object({
        engine: z.enum(ENGINES),
        score: z.number(),
        confidence: z.number(),
        reasons: z.array(reason),
      }),
    )
    .min(1),
  models: z.record(z.string(), z.string()),
  subject: z.record(z.string(), z.json()),
  settings: z.object({
    weights: byEngine(z.number()),
    thresholds: z.record(z.enum(THREATS), z.number()),
    calibration: byEngine(z.object({ slope: z.number(), offset: z.number() })),
    loneThreshold: z.number(),
    supportMin: z.number(),
  }),
});
type Recorded = z.output<typeof recorded>;

/** Scores a window with the rules again. An error says why that is not possible. */
export type JudgeAgain = (
  sha256: string,
  window: JsonObject,
  threat: Threat,
) => Result<Omit<Opinion, 'engine'> & { readonly unreached: readonly Reason[] }, string>;

export type Replayed = {
  /** The recomputed bytes equal those that the detector signed. */
  readonly same: boolean;
  readonly bytes: number;
  /** The hashes of the signed and the recomputed evidence, in hex. */
  readonly signed: string;
  readonly again: string;
  /** The engines that were run again, and those whose recorded scores were reused, with the reason. */
  readonly judged: readonly string[];
  readonly taken: readonly { readonly engine: string; readonly why: string }[];
  readonly differences: readonly Difference[];
};

/** The scores of the evidence are calibrated already. */
const AS_RECORDED = { slope: 1, offset: 0 };

const TAKEN: { readonly [engine: string]: string } = {
  math: 'it judges by the past of the host, which the evidence does not have',
  ml: 'it judges flows that came before, or with what it learnt elsewhere',
};

const RULES_REMEMBER = 'they counted flows that came before, of which the evidence has the last';
const RULES_RECALLED =
  'their score rests on earlier flows or windows, which the evidence does not have';
const RULES_UNNAMED =
  'they gave no reasons for this window, so the evidence does not name their file';

/** Runs the rules again if the evidence contains their whole input. */
const rulesAgain = (
  { subject, models, threat }: Recorded,
  judgeAgain: JudgeAgain,
): ReturnType<JudgeAgain> => {
  const sha256 = models.rules;
  // The hash comes with a finding on the subject itself, and the rules make none below a score of 0.5.
  const isNamed = sha256 !== undefined && sha256 !== 'recalled';
  if (subject.kind !== 'window') return err(isNamed ? RULES_REMEMBER : RULES_RECALLED);
  return isNamed ? judgeAgain(sha256, subject as JsonObject, threat) : err(RULES_UNNAMED);
};

/** The error says what is missing. */
export const replay = (
  { evidence_hash: signed }: Pick<AnomalyPayload, 'evidence_hash'>,
  evidence: JsonObject,
  judgeAgain: JudgeAgain,
): Result<Replayed, string> => {
  const parsed = recorded.safeParse(evidence);
  if (!parsed.success) {
    const at = parsed.error.issues[0]?.path.join('.') ?? '';
    return err(`its evidence does not have ${at}: an earlier version or another program made it`);
  }
  const { threat, engines, settings } = parsed.data;
  const calibration = { rules: AS_RECORDED, math: AS_RECORDED, ml: AS_RECORDED };
  const judged: string[] = [];
  const taken: Replayed['taken'][number][] = [];
  let { unreached } = evidence;
  const opinions = engines.map((then): Opinion => {
    const { engine } = then;
    const own = engine === 'rules' ? rulesAgain(parsed.data, judgeAgain) : err(TAKEN[engine]!);
    if (!own.ok) {
      taken.push({ engine, why: own.error });
      return then as Opinion;
    }
    judged.push(engine);
    calibration.rules = settings.calibration.rules;
    unreached = own.value.unreached.map((one) => ({ engine, ...one }));
    return { engine, ...own.value };
  });
  const decided = vote({ ...settings, calibration }, threat, opinions);
  const again: JsonObject = {
    ...evidence,
    unreached: unreached ?? [],
    confidence: decided?.confidence ?? null,
    threshold: decided?.threshold ?? null,
    engines: decided === undefined ? [] : voicesOf(decided),
  };
  const bytes = canonicalJsonBytes(again);
  const hash = hex(crypto.sha256(bytes));
  return ok({
    ...{ same: hash === signed, bytes: bytes.length, signed, again: hash, judged, taken },
    differences: differencesIn(evidence, again),
  });
};
