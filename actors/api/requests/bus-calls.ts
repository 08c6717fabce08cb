/** What an order asks of the bus of this node, and what comes back. */
import type { AnswerTo } from '#runtime/actor.ts';
import type { bus } from '#runtime/bus/protocol.ts';

type Questions = (typeof bus)['declaration'];
type Fields = {
  readonly publish: {
    readonly topic: string;
    readonly key: string;
    readonly value: Uint8Array;
    /** JSON object whose values are text. */
    readonly headers: string;
  };
  readonly fetch: {
    readonly topic: string;
    readonly group: string;
    readonly positions: readonly number[];
    readonly maxRecords: number;
    readonly waitMs: number;
  };
  readonly ends: { readonly topic: string; readonly group: string };
};

export type BusCall = { [K in keyof Fields]: { readonly kind: K } & Fields[K] }[keyof Fields];
export type BusAnswer = { [K in keyof Fields]: AnswerTo<Questions, K> }[keyof Fields];
