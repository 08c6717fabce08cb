/** Answers each batch with the verdict of the rule table; a new table counts from the next batch on. */
import { ensemble } from '#actors/ensemble/protocol.ts';
import { unreachable } from '#proto/result.ts';
import { setScore } from '#proto/threats.ts';
import { ABSTAINED, encodeVerdict, FINDINGS_MAX } from '#proto/verdict.ts';
import type { Core, Effects, MessagesTo } from '#runtime/actor.ts';
import type { RulesConfig } from './config.ts';
import { evaluate, type Finding, type Judgement, type Memory, newMemory } from './evaluate.ts';
import type { rules } from './protocol.ts';
import { parseRules, type RuleSet } from './table.ts';
import { EVENTS_MAX } from './tally.ts';

export type Self =
  | MessagesTo<typeof rules>
  /** From io: the file as it is now, at the start and after each change. */
  | { readonly kind: 'file'; readonly text: string; readonly sha256: string }
  | { readonly kind: 'unreadable'; readonly reason: string };

type Fx = Effects<Self>;

export type State = {
  table: RuleSet | undefined;
  epoch: number;
  memory: Memory;
};

/** Without any rules the engine abstains. It keeps running, so that it loads the file as soon as that is mended. */
const refuse = (state: State, why: string, fields: Record<string, string>, fx: Fx): void => {
  fx.emit('tables_refused', 1);
  if (state.table !== undefined) {
    return fx.log('error', `${why}; the last valid rules stay in force`, fields);
  }
  fx.log('error', `${why}; no rules are in force until it is mended`, fields);
  fx.signal({ kind: 'fact', name: 'limitations', value: `no rules are in force: ${why}` });
};

const conditionsOf = (table: RuleSet | undefined, name: string): string | undefined =>
  JSON.stringify(table?.flows.find((rule) => rule.name === name)?.where);

/** The flows that met a rule's earlier conditions must not count towards its new ones. */
const forgetChanged = ({ table, memory: { tallies } }: State, next: RuleSet): void => {
  for (const name of tallies.keys()) {
    if (conditionsOf(table, name) !== conditionsOf(next, name)) tallies.delete(name);
  }
};

const onFile = (state: State, text: string, sha256: string, fx: Fx): void => {
  if (state.table?.sha256 === sha256) return;
  const parsed = parseRules(text, sha256);
  if (!parsed.ok) {
    const kept = state.table?.sha256 ?? 'none';
    return refuse(state, 'the rule file is invalid', { kept, problems: parsed.error }, fx);
  }
  forgetChanged(state, parsed.value);
  state.table = parsed.value;
  fx.emit('tables_loaded', 1);
  fx.signal({ kind: 'fact', name: 'rules', value: sha256.slice(0, 12) });
  fx.signal({ kind: 'fact', name: 'limitations', value: '' });
  fx.signal({ kind: 'ready' });
  const { windows, flows } = parsed.value;
  fx.log('info', 'rules loaded', { sha256, rules: windows.length + flows.length });
  for (const { name, limit } of flows) {
    if (limit <= EVENTS_MAX) continue;
    fx.log('warn', 'a flow rule can never reach its limit; lower the limit and shorten windowMs', {
      rule: name,
      limit,
      countMax: EVENTS_MAX,
    });
  }
  for (const { name, where } of [...windows, ...flows]) {
    for (const { statistic, atLeast, atMost } of where) {
      if (atLeast <= atMost) continue;
      const text = 'a condition can never hold, so its rule never reports: atLeast is above atMost';
      fx.log('warn', text, { rule: name, statistic, atLeast, atMost });
    }
  }
};

/**
 * Selects as many findings as fit in a verdict, round-robin by rule, so that a noisy rule hides no other. Those that name no target
 * come first, and lose their score if they do not fit, because a score alone would get the target rate-limited.
 */
const fitted = ({ scores, confidences, findings }: Judgement): readonly Finding[] => {
  if (findings.length <= FINDINGS_MAX) return findings;
  const ranked = [...Map.groupBy(findings, ({ reasons }) => reasons[0]?.feature).values()]
    .flatMap((group) =>
      group.map((finding, turn) => ({
        finding,
        turn: finding.about === 'source' ? turn - findings.length : turn,
      })),
    )
    .sort((a, b) => a.turn - b.turn)
    .map(({ finding }) => finding);
  for (const { subject, threat, about } of ranked.slice(FINDINGS_MAX)) {
    if (about !== 'source') continue;
    setScore(scores, subject, threat, Number.NaN);
    setScore(confidences, subject, threat, Number.NaN);
  }
  return ranked.slice(0, FINDINGS_MAX);
};

const onBatch = (state: State, batch: Extract<Self, { kind: 'batch' }>, fx: Fx): void => {
  const { epoch, seq, flows, windows } = batch;
  if (epoch < state.epoch) return;
  if (epoch > state.epoch) {
    state.epoch = epoch;
    state.memory = newMemory();
  }
  const verdict = { kind: 'verdict', engine: 'rules', epoch, seq } as const;
  if (state.table === undefined || flows + windows === 0) {
    fx.tell(ensemble, { ...verdict, ...ABSTAINED });
    return;
  }
  const judgement = evaluate(state.table, state.memory, batch);
  const { scores, confidences, findings } = judgement;
  fx.emit('findings', findings.length);
  fx.tell(ensemble, {
    ...verdict,
    ...encodeVerdict(scores, confidences, fitted(judgement)),
  });
};

export const core: Core<RulesConfig, State, Self> = {
  init: () => ({ table: undefined, epoch: 0, memory: newMemory() }),
  step: (state, message, fx) => {
    switch (message.kind) {
      case 'batch':
        return onBatch(state, message, fx);
      case 'file':
        return onFile(state, message.text, message.sha256, fx);
      case 'unreadable':
        return refuse(state, 'the rule file cannot be read', { reason: message.reason }, fx);
      default:
        return unreachable(message);
    }
  },
};
