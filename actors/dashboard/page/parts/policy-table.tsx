/** A virtualised table for thousands of policies. Only visible rows are rendered, and screen readers get the total count. */
import { useVirtualizer } from '@tanstack/react-virtual';
import { memo, useRef } from 'react';
import { Link } from 'wouter';
import type { Policy } from '../node/answers.ts';
import { endOf } from '../words/in-force.ts';
import { policyState } from '../words/terms.ts';
import { Moment } from './moment.tsx';
import { PolicyName } from './policy-name.tsx';
import { Chip } from './states.tsx';

const ROW_PX = 44;

/** Memoised, so that scrolling renders only the rows that come into view. */
const Row = memo(({ policy, at }: { policy: Policy; at: number }) => (
  <tr aria-rowindex={at + 2}>
    <td className="narrow-hidden">
      {policy.status !== 'removed' && <Moment ms={policy.committedMs} />}
    </td>
    <td>
      <Link href={`/enforcement/${encodeURIComponent(policy.id)}`}>
        <PolicyName policy={policy} />
      </Link>
    </td>
    <td className="narrow-hidden">
      <Moment ms={endOf(policy)} />
    </td>
    <td>
      <Chip {...policyState(policy)} />
    </td>
  </tr>
));

/** Stands for the rows that are not drawn. */
const Room = ({ px }: { px: number }) =>
  px > 0 && (
    <tr>
      <td style={{ height: px, padding: 0, border: 0 }} />
    </tr>
  );

export const PolicyTable = ({ policies }: { policies: readonly Policy[] }) => {
  const place = useRef<HTMLElement>(null);
  const rows = useVirtualizer({
    count: policies.length,
    getScrollElement: () => place.current,
    estimateSize: () => ROW_PX,
    overscan: 12,
  });
  const drawn = rows.getVirtualItems();
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: what scrolls is reached by keyboard, too
    <section ref={place} className="card rows" tabIndex={0} aria-label="Policies">
      <table aria-rowcount={policies.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            <th className="narrow-hidden">Since</th>
            <th>What</th>
            <th className="narrow-hidden">Ends</th>
            <th>State</th>
          </tr>
        </thead>
        <tbody>
          <Room px={drawn[0]?.start ?? 0} />
          {drawn.map(({ index }) => (
            <Row key={policies[index]!.id} policy={policies[index]!} at={index} />
          ))}
          <Room px={rows.getTotalSize() - (drawn.at(-1)?.end ?? 0)} />
        </tbody>
      </table>
    </section>
  );
};
