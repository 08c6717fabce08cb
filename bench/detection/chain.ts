/**
 * The detection chain without threads: the production cores of features, rules, math, ml and
 * ensemble share one queue. A stub signer publishes everything at once. The output is
 * deterministic.
 */

import { config as ensembleConfig } from '#actors/ensemble/config.ts';
import { type State as EnsembleState, ensembleCore } from '#actors/ensemble/core.ts';
import { config as featuresConfig } from '#actors/features/config.ts';
import { core as features } from '#actors/features/core.ts';
import { io as featuresIo } from '#actors/features/io.ts';
import { config as mathConfig } from '#actors/math/config.ts';
import { core as math } from '#actors/math/core.ts';
import { config as mlConfig } from '#actors/ml/config.ts';
import { core as ml } from '#actors/ml/core.ts';
import { io as mlIo } from '#actors/ml/io.ts';
import { config as rulesConfig } from '#actors/rules/config.ts';
import { type State as RulesState, core as rules } from '#actors/rules/core.ts';
import { parseRules, type RuleSet } from '#actors/rules/table.ts';
import { crypto } from '#native/crypto.ts';
import { type AnomalyPayload, parseAnomalyPayload } from '#proto/anomaly-payload.ts';
import { hex, utf8 } from '#proto/bytes.ts';
import { messageId } from '#proto/wire/ai-signature.ts';
import type { Core, IoPort } from '#runtime/actor.ts';

export type Tell = { readonly kind: string; readonly [field: string]: unknown };
type Step = (message: Tell) => void;

/** One detection as the signer got it. */
export type Told = {
  readonly id: string;
  readonly payload: AnomalyPayload;
  readonly payloadBytes: Uint8Array;
  readonly evidence: Uint8Array;
  /** Capture time of the newest packet read when the detection was reported, in microseconds. */
  readonly readUs: number;
};

export type Chain = {
  /** Hands a batch to features, and runs until no message or io call is pending. */
  push(message: Tell, readUs: number): Promise<void>;
  readonly told: readonly Told[];
  readonly counters: ReadonlyMap<string, number>;
  readonly isEnded: () => boolean;
  close(): Promise<void>;
};

export type ChainOptions = {
  /** Text of the rule table. */
  readonly rules: string;
  /** If false, ml abstains on every batch. */
  readonly ml: boolean;
  /** Replaces the deployed model with one from the manifest that was trained without a class. */
  readonly model?: string | undefined;
  /** Settings of features. */
  readonly features?: { readonly [setting: string]: unknown };
  /** Settings of the ensemble. */
  readonly ensemble?: { readonly [setting: string]: unknown };
  /** Where features saves host relations for the next chain. If undefined, they are not saved. */
  readonly dataDir?: string;
  /** Called with each message to the ensemble, before it is delivered. */
  readonly watch?: (message: Tell) => void;
};

const PRODUCER = new Uint8Array(32);

/** The message queue between the cores, and their output. */
type Belt = {
  readonly queue: { readonly to: string; readonly message: Tell }[];
  readonly counters: Map<string, number>;
  readonly told: Told[];
  /** The io calls in progress. */
  readonly running: Set<Promise<void>>;
  readonly steps: Map<string, Step>;
  readUs: number;
  ended: boolean;
};

type IoFunctions = { readonly [command: string]: (argument: never) => unknown };
type Detection = Tell & {
  readonly epoch: number;
  readonly seq: number;
  readonly payload: Uint8Array;
  readonly evidence: Uint8Array;
};

/** Stands in for the signer: records each detection and confirms it as published. */
const play = (belt: Belt, message: Tell): void => {
  if (message.kind === 'ended') belt.ended = true;
  if (message.kind !== 'detection') return;
  const { epoch, seq, payload, evidence } = message as Detection;
  const parsed = parseAnomalyPayload(payload);
  if (!parsed.ok) throw new Error(`the ensemble wrote what is no payload: ${parsed.error}`);
  const id = messageId(PRODUCER, crypto.sha256(payload), crypto);
  const { readUs } = belt;
  belt.told.push({ id, payload: parsed.value, payloadBytes: payload, evidence, readUs });
  const answer = { kind: 'published', id, outcome: 'published', epoch, seq };
  belt.queue.push({ to: 'ensemble', message: answer });
};

const nothing = (): void => undefined;

const effects = (belt: Belt, name: string, commands: IoFunctions) => ({
  tell: (to: { readonly name: string }, message: Tell) => belt.queue.push({ to: to.name, message }),
  emit: (counter: string, value: number) => {
    const key = `${name}.${counter}`;
    belt.counters.set(key, (belt.counters.get(key) ?? 0) + value);
  },
  io: (command: string, argument: unknown) => {
    const done = Promise.resolve(commands[command]?.(argument as never)).then(nothing);
    belt.running.add(done);
    void done.finally(() => belt.running.delete(done));
  },
  log: (level: string, text: string, fields: unknown) => {
    if (level === 'error') throw new Error(`${name}: ${text} ${JSON.stringify(fields)}`);
  },
  stop: (reason: string, text: string) => {
    throw new Error(`${name} stops (${reason}): ${text}`);
  },
  ask: nothing,
  reply: nothing,
  after: nothing,
  cancel: nothing,
  watch: nothing,
  subscribe: nothing,
  gauge: nothing,
  signal: nothing,
});

/** Connects a core to the queue, starts it, and returns its state. */
const put = (
  belt: Belt,
  name: string,
  // biome-ignore lint/suspicious/noExplicitAny: a table of cores of every type
  core: Core<any, any, any, any>,
  config: unknown,
  commands: IoFunctions = {},
): unknown => {
  const state = core.init(config);
  // biome-ignore lint/suspicious/noExplicitAny: as above
  const fx = effects(belt, name, commands) as any;
  belt.steps.set(name, (message) => core.step(state, message, fx, 0));
  core.start?.(state, fx, 0);
  return state;
};

const portOf = (belt: Belt, name: string, dataDir?: string): IoPort<never> =>
  ({
    deliver: (message: Tell) => belt.queue.push({ to: name, message }) > 0,
    native: <T>(call: () => Promise<T>) => call(),
    now: () => 0,
    log: nothing,
    emit: nothing,
    dataDir,
  }) as unknown as IoPort<never>;

const openFeatures = async (belt: Belt, options: ChainOptions): Promise<void> => {
  const { dataDir } = options;
  const settings = featuresConfig.parse(options.features ?? {});
  const adapter =
    dataDir === undefined
      ? undefined
      : await featuresIo(settings, portOf(belt, 'features', dataDir));
  put(belt, 'features', features, settings, adapter?.commands);
};

const openMl = async (
  belt: Belt,
  { ml: isWanted, model }: ChainOptions,
): Promise<(() => Promise<void>) | undefined> => {
  if (!isWanted) {
    put(belt, 'ml', ml, mlConfig.parse({}));
    belt.queue.length = 0;
    return undefined;
  }
  const settings = mlConfig.parse(model === undefined ? {} : { model, evaluation: true });
  const adapter = await mlIo(settings, portOf(belt, 'ml'));
  put(belt, 'ml', ml, settings, adapter.commands);
  return async () => adapter.close?.();
};

const settle = async (belt: Belt): Promise<void> => {
  while (belt.queue.length > 0 || belt.running.size > 0) {
    const next = belt.queue.shift();
    if (next === undefined) await Promise.all(belt.running);
    else belt.steps.get(next.to)?.(next.message);
  }
};

let newest: { readonly text: string; readonly table: RuleSet } | undefined;

/** Parsing the rules takes longer than judging a short capture, so chains share the table, which nothing changes. */
const tableOf = (text: string): RuleSet => {
  if (newest?.text === text) return newest.table;
  const parsed = parseRules(text, hex(crypto.sha256(utf8(text))));
  if (!parsed.ok) throw new Error(`the table of rules is broken: ${parsed.error}`);
  newest = { text, table: parsed.value };
  return parsed.value;
};

export const openChain = async (options: ChainOptions): Promise<Chain> => {
  const belt: Belt = {
    queue: [],
    counters: new Map(),
    told: [],
    running: new Set(),
    steps: new Map(),
    readUs: 0,
    ended: false,
  };
  const ofRules = put(belt, 'rules', rules, rulesConfig.parse({})) as RulesState;
  ofRules.table = tableOf(options.rules);
  put(belt, 'math', math, mathConfig.parse({}));
  const settings = ensembleConfig.parse(options.ensemble ?? {});
  const state = put(belt, 'ensemble', ensembleCore(crypto), settings) as EnsembleState;
  const decide = belt.steps.get('ensemble');
  belt.steps.set('ensemble', (message) => {
    options.watch?.(message);
    decide?.(message);
  });
  const close = await openMl(belt, options);
  await openFeatures(belt, options);
  belt.steps.set('signer', (message) => play(belt, message));
  await settle(belt);
  return {
    push: async (message, readUs) => {
      belt.readUs = readUs;
      belt.queue.push({ to: 'features', message });
      await settle(belt);
      const waiting = state.pending.length;
      if (waiting > 0) throw new Error(`${waiting} batches wait for an engine that has answered`);
    },
    told: belt.told,
    counters: belt.counters,
    isEnded: () => belt.ended,
    close: async () => {
      if (options.dataDir !== undefined) belt.steps.get('features')?.({ kind: 'saveDue' });
      await close?.();
    },
  };
};
