/**
 * `iptables-save` shows nothing of a table into which `nft` has written a rule that iptables cannot express, or it fails at that rule.
 * Our rules can still be written and deleted there, so they are found by rehearsing their deletion.
 */
import { err, ok, type Result } from '#proto/result.ts';
import { type Fault, NO_PACKETS } from '../backend.ts';
import type { Program } from '../program.ts';
import { NO_TRACKING } from '../tracking-gaps.ts';
import type { Rules } from './listing.ts';
import { CHAIN, CHAINS, HOOKS } from './script.ts';

/** At some rules of `nft`, iptables fails with this message. It finds only the rules that precede such a rule in their chain. */
export const UNPARSED = /Parsing nftables rule failed/;

export const isUnlisted = (saved: Awaited<ReturnType<Program>>): boolean =>
  saved.ok ? /^# Table .* is incompatible/m.test(saved.value) : UNPARSED.test(saved.error.text);

export const UNLISTED =
  'iptables cannot list the table filter, because it has rules that were written with nft: the agent counts no packets, and does not notice rules that precede or alter its own; use the backend nftables';

const UNREADABLE =
  'iptables fails at a rule that was written with nft into the table filter: use the backend nftables';

type Restore = (script: string) => ReturnType<Program>;

/** Further copies of a rule are found once these have been deleted. */
const COPIES_MAX = 1024;
/** There is no such chain, so this line makes its transaction fail. */
const FAILING = `-D ${CHAIN}-NONE -j DROP`;
/** How iptables fails at a jump into a missing chain. It then names the line of the commit, not that of the jump. */
const NO_TARGET = new RegExp(`Chain '${CHAIN}-(?:${HOOKS.join('|')})' does not exist`);

const lineIn = (text: string): number => Number(/\bline:? (\d+)/.exec(text)?.[1]);

/** Returns `rule` once if the table has it at all. */
const oneCopyOf = async (
  restore: Restore,
  rule: string,
): Promise<Result<readonly string[], Fault>> => {
  const checked = await restore(['*filter', rule.replace(/^-A/, '-C'), 'COMMIT\n'].join('\n'));
  if (checked.ok) return ok([rule]);
  return lineIn(checked.error.text) >= 2 ? ok([]) : checked;
};

/**
 * Returns `rule` as many times as the table has it. A transaction that is never committed deletes the rule again and again, and the
 * error names the first line that finds no copy. The option `--test` would not look at the table.
 */
const copiesOf = async (
  restore: Restore,
  rule: string,
  most = COPIES_MAX,
): Promise<Result<readonly string[], Fault>> => {
  const deletions = Array<string>(most).fill(rule.replace(/^-A/, '-D'));
  const lines = ['*filter', ...deletions, FAILING, 'COMMIT\n'];
  const tried = await restore(lines.join('\n'));
  if (tried.ok || NO_TARGET.test(tried.error.text)) return ok([]);
  if (UNPARSED.test(tried.error.text)) {
    // This error names no line. If even the first copy may be behind that rule, a further one could meter each packet twice.
    return most > 1 ? copiesOf(restore, rule, 1) : err({ code: 'rejected', reason: UNREADABLE });
  }
  const line = lineIn(tried.error.text);
  // Version 1.8.7 names the line of the commit for every error, so it cannot count copies.
  if (line === lines.length) return oneCopyOf(restore, rule);
  return line >= 2 ? ok(Array<string>(line - 2).fill(rule)) : tried;
};

/** Finds our jumps, and one rule that stands for the contents of our chains. */
export const unlistedRules = async (restore: Restore): Promise<Result<Rules, Fault>> => {
  const sample = `-A ${CHAIN}-DO-DROP -j DROP`;
  const found: string[] = [];
  for (const rule of [...HOOKS.map((hook) => `-A ${hook} -j ${CHAIN}-${hook}`), sample]) {
    const copies = await copiesOf(restore, rule);
    if (!copies.ok) return copies;
    found.push(...copies.value);
  }
  return ok({
    chains: found.length === 0 ? [] : CHAINS,
    jumps: found.filter((rule) => rule !== sample),
    structure: found.join('\n'),
    isOvertaken: false,
    packets: NO_PACKETS,
    tracking: NO_TRACKING,
  });
};
