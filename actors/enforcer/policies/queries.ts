/** Answers questions of other actors about the agent's policies and state. */
import { unpublishedCount } from '#runtime/bus/publisher.ts';
import { parseFailsafe } from '../guardrails/failsafe-ports.ts';
import type { Fx, Self, State } from '../state.ts';
import { inForce, isHeld, statusAt, viewOf } from './registry.ts';

const encoder = new TextEncoder();

export const listed = (
  state: State,
  message: Extract<Self, { kind: 'list' }>,
  fx: Fx,
  atMs: number,
): void => {
  const { entries, history } = state.registry;
  const named = message.ids?.flatMap((id) => entries.get(id) ?? history.get(id) ?? []);
  const views = (named ?? [...entries.values()])
    .filter((entry) => !message.activeOnly || inForce(entry))
    .sort((a, b) => b.committedMs - a.committedMs || (a.id < b.id ? -1 : 1))
    .slice(0, message.limit)
    .map((entry) => viewOf(entry, atMs));
  fx.reply(message.replyTo, { policies: encoder.encode(JSON.stringify(views)) });
};

export const summary = (
  state: State,
  message: Extract<Self, { kind: 'summary' }>,
  fx: Fx,
  atMs: number,
): void => {
  // Clients read `applied` without checking that it exists.
  const byStatus: Record<string, number> = { applied: 0 };
  for (const entry of state.registry.entries.values()) {
    // A held policy that has expired no longer needs approval.
    const isLate = entry.status === 'held' && !isHeld(entry, atMs);
    const status = isLate ? 'expired' : statusAt(entry, atMs);
    byStatus[status] = (byStatus[status] ?? 0) + 1;
  }
  const { config, coverage, outbox, packets, brake, fault, host } = state;
  const json = {
    backend: config.backend,
    byStatus,
    coverage,
    acksWaiting: unpublishedCount(outbox),
    packets,
    brake: brake ?? null,
    fault: fault ?? null,
    limitations: host.limitations ?? [],
    failsafePorts: config.failsafePorts.flatMap((text) => parseFailsafe(text) ?? []),
  };
  fx.reply(message.replyTo, { json: encoder.encode(JSON.stringify(json)) });
};
