/** Finds orders that are on the bus and that the validators have neither committed nor refused, as happens without a quorum. */
import { type PolicyTarget, parsePolicyRule } from '#proto/policy.ts';
import { decodeControl } from '#proto/wire/control.ts';
import { decodePolicyEvent } from '#proto/wire/policy-event.ts';
import { DLQ_HEADERS, TOPICS } from '#proto/wire/topics.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { type PolicySelector, recordsOf, touches } from './active-policies.ts';

const MS_PER_S = 1000;

export type WaitingOrder = { readonly id: string; readonly target: PolicyTarget };

/** No signature is checked, because the result only explains an error. */
export const waitingOrders = async (
  bus: Bus,
  wanted: PolicySelector,
  nowMs: number,
): Promise<readonly WaitingOrder[]> => {
  const byPlace = new Map<string, WaitingOrder>();
  for await (const { value, partition, offset } of recordsOf(bus, TOPICS.policy)) {
    const event = decodePolicyEvent(value);
    if (!event.ok) continue;
    const rule = parsePolicyRule(event.value.params);
    if (!rule.ok || rule.value.action === 'remove') continue;
    const { policy_id: id, target, guardrails } = rule.value;
    // The bus may have dropped the proof or the dead letter of an old order.
    const isOld = (event.value.ts + guardrails.ttl_seconds) * MS_PER_S <= nowMs;
    if (!isOld && touches(wanted, id, target))
      byPlace.set(`${partition} ${offset}`, { id, target });
  }
  if (byPlace.size === 0) return [];
  const placeOf = new Map(byPlace.entries().map(([place, { id }]) => [id, place]));
  for await (const { value } of recordsOf(bus, TOPICS.policyUpdates)) {
    const update = decodeControl('policy-update', value);
    if (update.ok) placeOf.delete(update.value.policyId);
  }
  // Dead letters can be many, so they are read only if an order is left.
  if (placeOf.size === 0) return [];
  for await (const { headers } of recordsOf(bus, TOPICS.dlq)) {
    if (headers[DLQ_HEADERS.topic] !== TOPICS.policy) continue;
    byPlace.delete(`${headers[DLQ_HEADERS.partition]} ${headers[DLQ_HEADERS.offset]}`);
  }
  return [...placeOf.values()].flatMap((place) => byPlace.get(place) ?? []);
};
