/** The thresholds in force: the configured ones, as operators' verdicts on earlier incidents have adjusted them. */
import { unreachable } from '#proto/result.ts';
import { THREATS } from '#proto/threats.ts';
import type { Answered, Effects, Listing } from '#runtime/actor.ts';
import type { feedback, learning } from '../feedback/protocol.ts';
import type { EnsembleConfig } from './config.ts';

export type Thresholds = EnsembleConfig['thresholds'];
export type LearnedSelf =
  | { readonly kind: 'teachers'; readonly listing: Listing<typeof learning> }
  | { readonly kind: 'learn' }
  | { readonly kind: 'learned'; readonly result: Answered<typeof feedback, 'thresholds'> }
  | { readonly kind: 'waitOver' };

type Fx = Effects<LearnedSelf>;

export type Learner = {
  readonly configured: Thresholds;
  readonly waitMs: number;
  teachers: Listing<typeof learning>;
  /** A recording is held back until the first answer, so that its incidents do not depend on which actor has started first. */
  wait: 'due' | 'begun' | 'over';
};

const ANSWER_MS = 5_000;
const AGAIN_MS = 60_000;
const AGAIN_WHILE_WAITING_MS = 1_000;

export const newLearner = ({ thresholds, thresholdsWaitMs }: EnsembleConfig): Learner => ({
  configured: thresholds,
  waitMs: thresholdsWaitMs,
  teachers: [],
  wait: thresholdsWaitMs > 0 ? 'due' : 'over',
});

/** Returns whether a recording has to wait for the thresholds. The time limit counts from the first call. */
export const holdsBack = (learner: Learner, fx: Fx): boolean => {
  if (learner.wait === 'due') {
    learner.wait = 'begun';
    fx.after(learner.waitMs, { kind: 'waitOver' }, 'wait');
  }
  return learner.wait === 'begun';
};

/** Requests the thresholds now and again in a minute. Without a feedback actor or an answer, they stay unchanged. */
const ask = ({ teachers: [teacher], configured }: Learner, fx: Fx): void => {
  if (teacher === undefined) return fx.cancel('learn');
  const question = {
    kind: 'thresholds',
    configured: new TextEncoder().encode(JSON.stringify(configured)),
  } as const;
  fx.ask(teacher, question, { kind: 'learned' }, ANSWER_MS);
  fx.after(AGAIN_MS, { kind: 'learn' }, 'learn');
};

/** Returns the new thresholds if the message has brought them. */
export const learn = (learner: Learner, message: LearnedSelf, fx: Fx): Thresholds | undefined => {
  switch (message.kind) {
    case 'teachers':
      learner.teachers = message.listing;
      ask(learner, fx);
      return undefined;
    case 'learn':
      ask(learner, fx);
      return undefined;
    case 'learned': {
      const { result } = message;
      if (!result.ok) {
        if (learner.wait !== 'over') fx.after(AGAIN_WHILE_WAITING_MS, { kind: 'learn' }, 'learn');
        return undefined;
      }
      learner.wait = 'over';
      const thresholds = JSON.parse(new TextDecoder().decode(result.value.inForce)) as Thresholds;
      for (const threat of THREATS) fx.gauge(`threshold_${threat}`, thresholds[threat]);
      return thresholds;
    }
    case 'waitOver':
      if (learner.wait === 'over') return undefined;
      learner.wait = 'over';
      fx.log(
        'warn',
        'feedback has sent no thresholds, so the configured ones apply until it does',
        {
          thresholdsWaitMs: learner.waitMs,
        },
      );
      return undefined;
    default:
      return unreachable(message);
  }
};
