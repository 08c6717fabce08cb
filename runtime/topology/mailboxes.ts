/** Checks that the mailboxes that a topology marks as durable can be stored. */
import { isDelivery } from '#native/lanes/fields.ts';
import type { Actor } from '#runtime/actor.ts';
import { unkept } from '#runtime/durable/lines.ts';
import { importable } from '../own-modules.ts';
import { hasBrokers } from './brokers.ts';
import { nodeAt } from './checks.ts';
import { get, type Located } from './document.ts';
import type { Problem } from './problem.ts';
import { supervisorOf } from './system-spec.ts';
import type { CheckedLine } from './topology.ts';

type Group = CheckedLine & { readonly kind: 'group' };
type Kept = CheckedLine & { readonly kind: 'actor' };

const keptIn = (checked: CheckedLine): readonly Kept[] =>
  checked.kind === 'group'
    ? checked.children.flatMap(keptIn)
    : checked.settings.durable
      ? [checked]
      : [];

/** Only deliveries are stored, so the actor must accept some. This check loads its module, so it runs only for durable mailboxes. */
const faultOf = async ({ settings, module }: Kept): Promise<string | undefined> => {
  try {
    const { default: actor } = (await import(importable(module))) as { readonly default: Actor };
    if (Object.values(actor.self.declaration).some(isDelivery)) return undefined;
    return `${settings.actor} receives only tells and requests, which are never stored; leave it out`;
  } catch (fault) {
    return `the actor ${settings.actor} cannot be loaded: ${(fault as Error).message}`;
  }
};

const checkDeliveries = async (kept: Kept): Promise<readonly Problem[]> => {
  const message = await faultOf(kept);
  if (message === undefined) return [];
  const { line } = kept;
  return [{ at: get(line.settings, 'durable')!.at, path: `${line.path}.durable`, message }];
};

export const checkMailboxes = async (root: Group, document: Located): Promise<Problem[]> => {
  const kept = keptIn(root);
  if (kept.length === 0) return [];
  const brokersAt = hasBrokers(root) ? undefined : 'the section bus, with driver: kafka';
  const problems = unkept(supervisorOf(root), brokersAt).map(({ path, message }): Problem => {
    const isLine = kept.some(({ line }) => line.path === path);
    const own = isLine ? `${path}.durable` : path;
    return { at: nodeAt(root.line, document, own).at, path: own, message };
  });
  for (const line of kept) problems.push(...(await checkDeliveries(line)));
  return problems;
};
