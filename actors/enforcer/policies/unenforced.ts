/** Tells `status` which committed policies this agent does not enforce, and why. */
import { holderOf, isOfBadCopy } from '#proto/ack-codes.ts';
import { listedTargets } from '#proto/policy.ts';
import { firstOf, plain } from '#proto/text.ts';
import type { Refusal, VerifiedUpdate } from '../proof/verification.ts';
import type { Fx, State } from '../state.ts';
import { codedReason, type Entry, hasTimeLeft, type Unenforced } from './registry.ts';

const POLICIES_SHOWN = 5;
const TARGETS_SHOWN = 3;
const LINE_MAX = 512;

/** Remembers a refusal that leaves no entry in the registry. The chain's limit on policies in force bounds their number. */
export const noteRefusal = (state: State, update: VerifiedUpdate, why: Refusal): void => {
  const { id, rule, height, expiresMs } = update;
  if (rule === undefined || isOfBadCopy(why.code, why.reason)) return;
  state.refused.set(id, { id, rule, height, expiresMs, reason: codedReason(why), how: 'refused' });
};

const unenforcedOf = (entry: Entry): Unenforced | undefined => {
  const { status, rule, failedWith = 'failed', reason } = entry;
  if (status === 'held') return { ...entry, how: 'held' };
  // An entry that an operator has removed has the rule of the removal.
  if (status === 'removed' && rule.action !== 'remove') return { ...entry, how: 'refused' };
  // The brake stops every policy, and `status` has a section for it.
  if (status !== 'failed' || holderOf(failedWith) === 'brake') return undefined;
  return { ...entry, how: 'failed', reason: codedReason({ code: failedWith, reason }) };
};

const lineOf = ({ how, id, rule, reason }: Unenforced): string => {
  const what = `${rule.action} ${firstOf(listedTargets(rule), TARGETS_SHOWN)}`;
  return plain(`${how} ${id}: ${what} (${reason})`, LINE_MAX);
};

/** Reports the newest such policies, a line each, if they are not the same as last time. */
export const tellUnenforced = (state: State, fx: Fx, atMs: number): void => {
  const { refused, registry } = state;
  for (const { id, height, expiresMs } of refused.values()) {
    const isReplaced = (registry.entries.get(id)?.height ?? -1) >= height;
    if (isReplaced || expiresMs <= atMs) refused.delete(id);
  }
  const all = [...refused.values()];
  for (const entry of registry.entries.values()) {
    const one = hasTimeLeft(entry, atMs) ? unenforcedOf(entry) : undefined;
    if (one !== undefined) all.push(one);
  }
  all.sort((a, b) => b.height - a.height);
  const lines = all.slice(0, POLICIES_SHOWN).map(lineOf);
  if (all.length > lines.length) lines.push(`and ${all.length - lines.length} more`);
  const value = lines.join('\n');
  if (value !== state.unenforced) fx.signal({ kind: 'fact', name: 'unenforced', value });
  state.unenforced = value;
};
