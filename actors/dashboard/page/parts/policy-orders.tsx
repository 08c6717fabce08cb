/** What a person can do about a policy. Nothing is offered that would change nothing. */
import { useState } from 'react';
import type { Policy } from '../node/answers.ts';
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
      <Order
        needs="operator"
        path={`${pathOf(policy)}/extend`}
        body={{ forS: DAY_S }}
        label="Extend by a day"
        says="It goes on for another day."
      />
      {policy.action !== 'allow' && (
        <Order
          needs="operator"
          path="/orders/allow"
          body={{ targets, forS: DAY_S }}
          label="Let through for a day"
          says={`Whatever is detected, ${names} is not blocked until tomorrow.`}
        />
      )}
    </div>
  );
};
