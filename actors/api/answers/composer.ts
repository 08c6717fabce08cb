/**
 * A response is composed from the answers of other actors. A composer looks at what it has, and returns further requests, a view or
 * a problem. It is called again when all its requests have been answered or have failed.
 */
import type { Crypto } from '#proto/crypto.ts';
import type { Result } from '#proto/result.ts';
import type { Answered, AskFailure } from '#runtime/actor.ts';
import type { dashboard } from '../../dashboard/protocol.ts';
import type { enforcer } from '../../enforcer/protocol.ts';
import type { executor } from '../../executor/protocol.ts';
import type { features } from '../../features/protocol.ts';
import type { feedback } from '../../feedback/protocol.ts';
import type { replica } from '../../replica/protocol.ts';
import type { ApiConfig } from '../config.ts';
import { type Problem, problem } from '../http/problem.ts';
import type { BusAnswer, BusCall } from '../requests/bus-calls.ts';
import type { RequestOf } from '../requests/request.ts';
import type { View } from '../views.ts';

/** What stands in a message of a detector, and who sent it. */
export type MessageContent = { readonly producerId: Uint8Array; readonly content: Uint8Array };
export type ContentPart = 'anomalyContent' | 'evidenceContent';

/** One question to one actor, or to the io of this one. */
export type Want =
  | { readonly part: 'head'; readonly withValidators?: true }
  | ({ readonly part: 'evidence' } & Omit<RequestOf<'evidenceList'>, 'kind'>)
  /** Proven misbehaviour. */
  | { readonly part: 'convictions'; readonly limit: number }
  | { readonly part: 'read'; readonly from: number; readonly limit: number }
  /** The block that carries the evidence of an anomaly, which may be another than that of the anomaly. */
  | { readonly part: 'evidenceBlock'; readonly from: number; readonly limit: number }
  | { readonly part: ContentPart; readonly bytes: Uint8Array }
  | { readonly part: 'state'; readonly key: string; readonly height: number }
  | { readonly part: 'status'; readonly validator: string }
  | {
      readonly part: 'committed';
      readonly page: Omit<RequestOf<'policies'>, 'kind'>;
      readonly atMs: number;
    }
  | {
      readonly part: 'anomalies';
      readonly state: string;
      readonly severityMin: number;
      readonly limit: number;
      readonly before: number;
      readonly beforeId?: string;
    }
  | { readonly part: 'anomaly'; readonly id: string }
  | ({ readonly part: 'judge' } & Omit<RequestOf<'judge'>, 'kind'>)
  /** What agents, of this node and others, have said of a policy. */
  | { readonly part: 'acks'; readonly policy: string }
  | { readonly part: 'feedback' }
  | { readonly part: 'bus'; readonly call: BusCall }
  | { readonly part: 'policies'; readonly limit: number; readonly ids?: readonly string[] }
  | { readonly part: 'enforcement' }
  | { readonly part: 'hour' }
  | {
      readonly part: 'traffic';
      readonly source: string;
      readonly target: string;
      readonly fromMs: number;
      readonly toMs: number;
    }
  | {
      readonly part: 'brake';
      readonly lastsS: number;
      readonly by: string;
      readonly reason: string;
    }
  | { readonly part: 'release'; readonly by: string };

/** What has come in for one request. */
export type Answers = {
  head?: Answered<typeof executor, 'head'>;
  evidence?: Answered<typeof executor, 'evidence'>;
  convictions?: Answered<typeof executor, 'convictions'>;
  read?: Answered<typeof executor, 'read'>;
  evidenceBlock?: Answered<typeof executor, 'read'>;
  anomalyContent?: Result<MessageContent | undefined, AskFailure>;
  evidenceContent?: Result<MessageContent | undefined, AskFailure>;
  /** By key. */
  readonly states: Map<string, Answered<typeof executor, 'state'>>;
  /** By validator branch. */
  readonly statuses: Map<string, Answered<typeof replica, 'status'>>;
  /** A page of the chain's policies. */
  committed?: Answered<typeof executor, 'policies'>;
  anomalies?: Answered<typeof feedback, 'list'>;
  anomaly?: Answered<typeof feedback, 'one'>;
  judge?: Answered<typeof feedback, 'judge'>;
  acks?: Answered<typeof feedback, 'acks'>;
  feedback?: Answered<typeof feedback, 'summary'>;
  policies?: Answered<typeof enforcer, 'list'>;
  enforcement?: Answered<typeof enforcer, 'summary'>;
  hour?: Answered<typeof dashboard, 'hour'>;
  traffic?: Answered<typeof features, 'traffic'>;
  brake?: Answered<typeof enforcer, 'brake'>;
  release?: Answered<typeof enforcer, 'release'>;
  bus?: Result<BusAnswer, AskFailure>;
};

export const noAnswers = (): Answers => ({ states: new Map(), statuses: new Map() });

export type Outcome =
  | { readonly kind: 'want'; readonly wants: readonly Want[] }
  | { readonly kind: 'view'; readonly view: View }
  | { readonly kind: 'problem'; readonly problem: Problem };

export const want = (...wants: readonly Want[]): Outcome => ({ kind: 'want', wants });
export const give = (view: View): Outcome => ({ kind: 'view', view });
export const refuse = (...given: Parameters<typeof problem>): Outcome => ({
  kind: 'problem',
  problem: problem(...given),
});

export type Context = {
  readonly config: ApiConfig;
  readonly crypto: Crypto;
  readonly atMs: number;
  /** How long each actor may take to answer for this request. */
  readonly answerMs: number;
};

const WORDS: { readonly [F in AskFailure]: (answerMs: number) => string } = {
  timeout: (answerMs) => `does not answer within ${answerMs} ms`,
  'mailbox-full': () => 'has a full mailbox',
  'target-restarted': () => 'is being restarted',
  'no-such-actor': () => 'does not run on this node',
};

/** Why there is no answer of `who`, as a sentence. */
export const silenceOf = (who: string, failure: AskFailure, { answerMs }: Context): string =>
  `${who} ${WORDS[failure](answerMs)}`;

/** `who` could not answer: nothing is wrong with the request. */
export const silent = (who: string, failure: AskFailure, c: Context): Outcome =>
  refuse('unavailable', silenceOf(who, failure, c));

/** JSON that an actor of ours has encoded. */
export const jsonOf = <T>(bytes: Uint8Array): T => JSON.parse(new TextDecoder().decode(bytes)) as T;
