/** The emergency brake of this node's agents: pull it, see who did, release it. */
import type { Agent } from '../node/answers.ts';
import { span } from '../words/format.ts';
import { pullerOf, RULES_MAY_REMAIN } from '../words/now.ts';
import { Moment, useNow } from './moment.tsx';
import { Order } from './order.tsx';

const Pull = () => (
  <Order
    needs="admin"
    method="PUT"
    path="/control/kill-switch"
    body={{ forS: 1800 }}
    label="Pull the brake"
    says="Everything of ours leaves the firewalls of this node’s agents for half an hour. Then they enforce again by themselves."
  />
);

const Pulled = ({
  brake,
  isCleared,
}: {
  brake: NonNullable<Agent['brake']>;
  isCleared: boolean;
}) => {
  const nowMs = useNow();
  const { code, said, sinceMs, untilMs } = brake;
  if (code === 'kill-switch') {
    return (
      <p>
        <b className="bad">{isCleared ? 'Nothing is enforced:' : RULES_MAY_REMAIN}</b>{' '}
        <code>killSwitch</code> is set in the topology. Remove it there and restart the node.
      </p>
    );
  }
  return (
    <>
      <p>
        <b className="bad">
          {isCleared ? 'The brake is on, so nothing is enforced.' : RULES_MAY_REMAIN}
        </b>{' '}
        {said}
      </p>
      <p className="soft">
        Pulled by {pullerOf(brake)}
        {sinceMs !== null && (
          <>
            {' at '}
            <Moment ms={sinceMs} />
          </>
        )}
        .{' '}
        {untilMs === null ? (
          'It holds until somebody releases it.'
        ) : (
          <>
            It ends by itself at <Moment ms={untilMs} />, in {span(untilMs - nowMs)}.
          </>
        )}
      </p>
      <Order
        needs="admin"
        method="DELETE"
        path="/control/kill-switch"
        hasReason={false}
        isFirst
        label="Release the brake"
        says="What the committee agreed on comes into force again."
      />
    </>
  );
};

export const Brake = ({ brake, fault }: Pick<Agent, 'brake' | 'fault'>) =>
  brake === null ? <Pull /> : <Pulled brake={brake} isCleared={fault === null} />;
