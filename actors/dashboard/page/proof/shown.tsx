/** Says whether a policy is what the committee agreed on, as this browser has found out. */
import { memo, useState } from 'react';
import type { WholePolicy } from '../node/answers.ts';
import { useAnswer } from '../node/queries.ts';
import { Moment } from '../parts/moment.tsx';
import { Answer, Chip } from '../parts/states.tsx';
import { figure } from '../words/format.ts';
import { checkPolicy } from './check.ts';
import { crypto } from './crypto.ts';
import { type Pinned, pin, pinnedBy } from './pinned.ts';

/** The hash that was pinned since the page was loaded. Only one drawing finds it new, which is too short to read the advice. */
let newlyPinned: string | undefined;

const Another = ({
  sha256,
  pinned,
  onPin,
}: {
  sha256: string;
  pinned: string;
  onPin: () => void;
}) => (
  <div className="stack" role="alert">
    <p>
      <Chip text="another genesis" tone="bad" /> This node belongs to another chain than the one
      that this browser knows under its address. Nothing that it says is proven.
    </p>
    <p>
      Known: <code>{pinned}</code>
      <br />
      Now: <code>{sha256}</code>
    </p>
    <p className="soft">
      If the chain was made anew, compare the second one with what <code>node runtime genesis</code>{' '}
      prints for its file.
    </p>
    <p>
      <button type="button" onClick={onPin}>
        It is the same: trust it from now on
      </button>
    </p>
  </div>
);

const Checked = ({
  policy,
  trusted,
}: {
  policy: WholePolicy;
  trusted: Pinned & { kind: 'trusted' };
}) => {
  const verdict = checkPolicy(policy, trusted.genesis, crypto);
  if (verdict.kind === 'refuted') {
    return (
      <p role="alert">
        <Chip text="not proven" tone="bad" /> Do not trust what stands here: {verdict.why}.
      </p>
    );
  }
  const { signers, validators, height, atMs } = verdict;
  return (
    <>
      <p>
        <Chip text="proven" tone="good" /> {signers.length} of {validators} validators signed it (
        {signers.join(', ')}), under block {figure(height)} of <Moment ms={atMs} seconds />.
      </p>
      <p className="soft">
        Your browser checked the signatures itself, against the genesis{' '}
        <code>{trusted.sha256}</code>.
        {trusted.sha256 === newlyPinned &&
          ' It has seen that one for the first time: compare it with what node runtime genesis prints.'}
      </p>
    </>
  );
};

const Proof = ({ policy }: { policy: WholePolicy }) => {
  const genesis = useAnswer<{ readonly genesis: unknown }>('/genesis');
  const [, setPins] = useState(0);
  return (
    <Answer of={genesis}>
      {(data) => {
        const found = pinnedBy(localStorage, data.genesis, crypto);
        if (found.kind === 'trusted' && found.isFirst) newlyPinned = found.sha256;
        if (found.kind === 'trusted') return <Checked policy={policy} trusted={found} />;
        if (found.kind === 'unreadable') {
          return (
            <p role="alert">
              <Chip text="not proven" tone="bad" /> The genesis of this node cannot be read:{' '}
              {found.why}.
            </p>
          );
        }
        const { sha256, pinned } = found;
        const onPin = (): void => {
          pin(localStorage, sha256);
          setPins((pins) => pins + 1);
        };
        return <Another sha256={sha256} pinned={pinned} onPin={onPin} />;
      }}
    </Answer>
  );
};

// Its card is drawn every second, which is too often to verify signatures.
export default memo(Proof);
