/** What the windows know of those who began flows. A flow by itself does not show that others are behind its address. */
import { CONTEXT } from '#proto/context.ts';
import { FLOW } from '#proto/flow-batch.ts';
import { find } from './host-table.ts';
import { clientKindsOf, isProxy } from './shared-address.ts';
import { hashAddress } from './sketch.ts';
import type { Windows } from './windows.ts';

/** Adds it to the context of the first `count` flows of `view`. */
export const describeInitiators = (
  { sources, second }: Windows,
  view: DataView,
  count: number,
): void => {
  for (let row = 0; row < count; row += 1) {
    const at = row * FLOW.size + FLOW.offset.source;
    const host = find(sources, hashAddress(view, at), view, at);
    if (host === undefined || clientKindsOf(host, second) <= 1) continue;
    const known = CONTEXT.shared | (isProxy(host, second) ? CONTEXT.proxy : 0);
    FLOW.set.context(view, row, FLOW.get.context(view, row) | known);
  }
};
