/** Schemas of each resource's path and query parameters. They validate requests and describe the parameters to clients. */
import { z } from 'zod';
import { utf8Bytes } from '#proto/bytes.ts';
import { STATES, WORDS } from '../../feedback/protocol.ts';

export const BLOCKS_MAX = 100;
export const ANOMALIES_MAX = 500;
/** Feedback lists 1,000 anomalies at most: the skipped ones and a whole page fit into that. */
const SKIPPED_MAX = 500;
export const POLICIES_MAX = 200;
const EVIDENCE_MAX = 500;
const TRACES_MAX = 200;
/** The most messages per second that a live trace shows. */
const RATE_MAX = 200;
const SEARCH_BYTES_MAX = 256;
const KEY_BYTES_MAX = 512;
const ID_BYTES_MAX = 128;

/** A parameter that is not text is either missing, or a list because it was repeated. */
const single = z.string({
  error: ({ input }) =>
    input === undefined ? 'a value, but it is missing' : 'one value; give it once',
});

/** Accepts digits only, because `1e3`, ` 5` and `0x5` are usually mistakes. */
const integer = (from: number, to: number) =>
  single
    .regex(/^\d{1,16}$/, `a whole number from ${from} to ${to}`)
    .transform(Number)
    .refine((n) => n >= from && n <= to, `a whole number from ${from} to ${to}`)
    .meta({ type: 'integer', minimum: from, maximum: to });

const height = integer(1, Number.MAX_SAFE_INTEGER);
const limit = (max: number, otherwise: number) =>
  integer(1, max).default(otherwise).describe('The largest number of entries to return');
const text = (bytesMax: number) =>
  single.refine((s) => s !== '' && utf8Bytes(s) <= bytesMax, `1 to ${bytesMax} bytes of text`);
const state = single
  .transform((word) => word.toUpperCase())
  .pipe(z.enum(STATES, { error: `one of ${STATES.join(', ')}` }))
  .meta({ enum: STATES });
const flag = z.enum(['true', 'false'], { error: 'true or false' }).transform((s) => s === 'true');

const before = single
  .regex(/^\d{1,16}\..{1,128}$/, 'the one that `next` of the page before names')
  .optional()
  .describe('The cursor from `next` of the previous page');

const format = z
  .enum(['json', 'csv'], { error: 'json or csv' })
  .optional()
  .describe('csv returns a table for spreadsheets, as text/csv');

const nothing = z.strictObject({});
const query = <const S extends z.core.$ZodLooseShape>(shape: S) => ({
  params: nothing,
  query: z.strictObject(shape),
});
const params = <const S extends z.core.$ZodLooseShape>(shape: S) => ({
  params: z.strictObject(shape),
  query: nothing,
});
const none = { params: nothing, query: nothing };
const byId = params({ id: text(ID_BYTES_MAX) });
const actor = params({ path: text(ID_BYTES_MAX).describe("The actor's path, or its last part") });

/** Keyed by route pattern below /api/v1. A route that is not listed takes no parameters. */
export const PARAMETERS = {
  '/ready': none,
  '/blocks': query({
    from: height.default(1).describe('The height of the first block'),
    limit: limit(BLOCKS_MAX, 20),
  }),
  '/blocks/latest': none,
  '/blocks/:height': params({ height }),
  '/state/root': none,
  '/state/*': {
    params: z.strictObject({ '*': text(KEY_BYTES_MAX) }),
    query: z.strictObject({
      height: height.optional().describe('The block height of the state; by default the newest'),
    }),
  },
  '/validators': none,
  '/validators/:id': byId,
  '/anomalies': query({
    state: state.optional(),
    severity: integer(1, 10).optional().describe('The lowest severity to return'),
    limit: limit(ANOMALIES_MAX, 50),
    before: integer(1, Number.MAX_SAFE_INTEGER)
      .optional()
      .describe('Only those detected before this time, in Unix milliseconds'),
    beforeId: text(ID_BYTES_MAX)
      .optional()
      .describe('Also those that follow this anomaly in the millisecond `before`; `next` sets it'),
    skip: integer(0, SKIPPED_MAX).optional().describe('How many of the newest to skip'),
    format,
  }),
  '/anomalies/:id': byId,
  '/anomalies/:id/explanation': byId,
  '/anomalies/:id/traffic': {
    params: byId.params,
    query: z.strictObject({
      until: integer(1, Number.MAX_SAFE_INTEGER)
        .optional()
        .describe(
          'When the attack was last reported, if that happened more than once, in Unix milliseconds',
        ),
    }),
  },
  '/anomalies/:id/judge/:word': params({
    id: text(ID_BYTES_MAX),
    word: z.enum(WORDS, { error: `one of ${WORDS.join(', ')}` }),
  }),
  '/policies': query({
    active: flag.optional().describe('Only policies that are in force, or only those that are not'),
    search: text(SEARCH_BYTES_MAX)
      .optional()
      .describe('Words that must all occur in the id, action, targets or anomaly'),
    limit: limit(POLICIES_MAX, 50),
    format,
    before,
  }),
  '/policies/:id': byId,
  '/policies/:id/trace': byId,
  '/policies/:id/remove': byId,
  '/policies/:id/extend': byId,
  '/policies/:id/approve': byId,
  '/orders/block': none,
  '/orders/allow': none,
  '/policies/acks': query({
    policy: text(ID_BYTES_MAX).describe('The id of the policy'),
  }),
  '/evidence': query({ limit: limit(EVIDENCE_MAX, 50), before }),
  '/evidence/:id': byId,
  '/ai/metrics': none,
  '/network/overview': none,
  '/enforcement': none,
  '/consensus/overview': none,
  '/runtime/actors': none,
  '/runtime/actors/:path/suspend': actor,
  '/runtime/actors/:path/resume': actor,
  '/runtime/actors/:path/restart': actor,
  '/runtime/settings': none,
  '/runtime/recording': none,
  '/runtime/traces': query({ limit: limit(TRACES_MAX, 20) }),
  '/runtime/traces/:id': params({
    id: z.string().regex(/^[0-9a-f]{4,32}$/, 'the first 4 to 32 hexadecimal digits of its id'),
  }),
  '/runtime/trace': query({
    actor: text(ID_BYTES_MAX)
      .optional()
      .describe('Only messages to or from this actor, given by its path or the last part of that'),
    from: text(ID_BYTES_MAX).optional(),
    to: text(ID_BYTES_MAX).optional(),
    kind: text(ID_BYTES_MAX).optional().describe('Only messages of this kind'),
    rate: integer(1, RATE_MAX).default(50).describe('The largest number of messages per second'),
  }),
  '/dashboard/hour': none,
  '/audit': query({
    before: integer(0, Number.MAX_SAFE_INTEGER)
      .default(0)
      .describe('The sequence number before which the page begins; 0 begins with the newest entry'),
    limit: limit(500, 100),
  }),
} as const;
export type ResourcePath = keyof typeof PARAMETERS;

export const NO_PARAMETERS = nothing;
