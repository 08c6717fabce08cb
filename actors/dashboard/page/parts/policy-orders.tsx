/** What a person can do about a policy. Nothing is offered that would change nothing. */
import { useState } from 'react';
import type { Policy } from '../node/answers.ts';
import { useAnswer } from '../node/queries.ts';
import { span } from '../words/format.ts';
import { useNow } from './moment.tsx';
import { Order } from './order.tsx';

const DAY_S = 86_400;

const pathOf = ({ id }: Policy): string => `/policies/${encodeURIComponent(id)}`;

/** A policy cannot be approved while the agent cannot inspect its host. */
const isApprovable = ({ enforcement }: Policy): boolean =>
  enforcement?.reason.startsWith('host-unseen') === false;

/** The actions for a policy that this node's agent holds for approval. */
export const HeldOrders = ({ policy }: { policy: Policy }) => (
  <>
    {isApprovable(policy) && (
      <Order
        needs="operator"
        path={`${pathOf(policy)}/approve`}
        isFirst
        label="Approve"
        says="The agent of this node puts it into force, beyond its own limits."
      />
    )}
    <Order
      needs="operator"
      path={`${pathOf(policy)}/remove`}
      label="Refuse"
      says="The committee takes the policy back, and no agent puts it into force any more."
    />
  </>
);

type Lifetimes = { readonly parameters?: { readonly ttlLadderS?: readonly number[] } };

/** An order counts from now, so it asks for the time that is left plus a day, up to the longest lifetime on the chain. */
const Extension = ({ policy }: { policy: Policy }) => {
  const leftS = Math.max(0, Math.ceil((policy.expiresMs - useNow()) / 1000));
  const { data, isPending } = useAnswer<{ readonly genesis: Lifetimes }>('/genesis');
  // If the genesis cannot be read, the node refuses what is too long.
  const longestS = Math.max(...(data?.genesis.parameters?.ttlLadderS ?? [Infinity]));
  const forS = Math.min(leftS + DAY_S, longestS);
  if (isPending || forS <= leftS) return null;
  const isCut = forS < leftS + DAY_S;
  return (
    <Order
      needs="operator"
      path={`${pathOf(policy)}/extend`}
      body={{ forS }}
      label={isCut ? 'Extend as far as allowed' : 'Extend by a day'}
      says={
        isCut
          ? `It goes on for ${span(forS * 1000)} from now, the longest that this chain allows.`
          : 'It goes on for a day after its present end.'
      }
    />
  );
};

export const PolicyOrders = ({ policy }: { policy: Policy }) => {
  const { active, targets, enforcement } = policy;
  const [removal, setRemoval] = useState('');
  if (!active) return removal !== '' && <p role="status">{removal}</p>;
  const names = targets.join(', ');
  return (
    <div className="row">
      {enforcement?.status === 'held' ? (
        <HeldOrders policy={policy} />
      ) : (
        <Order
          needs="operator"
          path={`${pathOf(policy)}/remove`}
          label={policy.action === 'allow' ? 'Let it be judged again' : 'Take back the block'}
          says="The committee takes the policy back, and every agent removes it from its firewall."
          onSaid={setRemoval}
        />
      )}
      <Extension policy={policy} />
      {policy.action !== 'allow' && (
        <Order
          needs="operator"
          path="/orders/allow"
          body={{ targets, forS: DAY_S }}
          label="Let through for a day"
          says={`Whatever is detected, ${names} is not blocked until tomorrow, and no flood against it is limited.`}
        />
      )}
    </div>
  );
};
