/** The thresholds in force: the configured ones, as operators' verdicts on earlier incidents have adjusted them. */
import type { Answered, Effects, Listing } from '#runtime/actor.ts';
import type { feedback, learning } from '../feedback/protocol.ts';
import type { EnsembleConfig } from './config.ts';

export type Thresholds = EnsembleConfig['thresholds'];
export type LearnedSelf =
  | { readonly kind: 'teachers'; readonly listing: Listing<typeof learning> }
  | { readonly kind: 'learn' }
  | { readonly kind: 'learned'; readonly result: Answered<typeof feedback, 'thresholds'> };

type Fx = Effects<LearnedSelf>;

const ANSWER_MS = 5_000;
const AGAIN_MS = 60_000;

/** Requests the thresholds now and again in a minute. Without a feedback actor or an answer, they stay unchanged. */
export const askThresholds = (
  teachers: Listing<typeof learning>,
  configured: Thresholds,
  fx: Fx,
): void => {
  const [teacher] = teachers;
  if (teacher === undefined) return fx.cancel('learn');
  const question = {
    kind: 'thresholds',
    configured: new TextEncoder().encode(JSON.stringify(configured)),
  } as const;
  fx.ask(teacher, question, { kind: 'learned' }, ANSWER_MS);
  fx.after(AGAIN_MS, { kind: 'learn' }, 'learn');
};

/** Returns undefined if the request failed. */
export const thresholdsIn = (
  result: Answered<typeof feedback, 'thresholds'>,
): Thresholds | undefined =>
  result.ok
    ? (JSON.parse(new TextDecoder().decode(result.value.inForce)) as Thresholds)
    : undefined;
