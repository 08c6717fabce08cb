/** A policy: how long it lasts, what agents made of it, its proof, and what a person can do about it. */
import { lazy, Suspense } from 'react';
import type { WholePolicy } from '../node/answers.ts';
import { count, span } from '../words/format.ts';
import { endOf } from '../words/in-force.ts';
import { policyState } from '../words/terms.ts';
import { answerOf, reasonOf } from '../words/waiting.ts';
import { Moment, useNow } from './moment.tsx';
import { PolicyName } from './policy-name.tsx';
import { PolicyOrders } from './policy-orders.tsx';
import { Chip } from './states.tsx';

/** Loaded when a policy is shown, because it includes cryptography and the domain's schemas. */
const Proof = lazy(() => import('../proof/shown.tsx'));

const Agents = ({ acks, status }: Pick<WholePolicy, 'acks' | 'status'>) => {
  if (acks === null) return <p className="soft">This node does not hear what agents answer.</p>;
  if (acks.length === 0) return <p className="soft">No agent has answered yet.</p>;
  return (
    <div className="wide">
      <table>
        <thead>
          <tr>
            <th>Agent</th>
            <th>Answer</th>
            <th>When</th>
          </tr>
        </thead>
        <tbody>
          {acks.map((ack) => {
            const { key, agent, atMs } = ack;
            const { text, why } = answerOf(ack, status);
            return (
              <tr key={`${key} ${agent}`}>
                <td className="name">{agent}</td>
                <td>
                  {text}
                  {why !== '' && <small> · {why}</small>}
                </td>
                <td>
                  <Moment ms={atMs} seconds />
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
};

type Props = {
  readonly policy: WholePolicy;
  /** Hides the card's heading, because the page's heading already names the policy. */
  readonly isAlone?: boolean;
};

export const PolicyCard = ({ policy, isAlone = false }: Props) => {
  const nowMs = useNow();
  const { enforcement, offence } = policy;
  const endMs = endOf(policy);
  const lasts = policy.status !== 'removed' && endMs > nowMs;
  return (
    <section className="card stack" aria-labelledby="policy">
      <div className="top">
        <h2 id="policy" className={isAlone ? 'hidden' : ''}>
          <PolicyName policy={policy} />
        </h2>
        <Chip {...policyState(policy)} />
      </div>
      {policy.active && enforcement?.status === 'held' && (
        <p>The agent of this node holds it back because {reasonOf(enforcement.reason)}.</p>
      )}
      <dl className="facts">
        <div>
          <dt>{lasts ? 'Ends' : 'Ended'}</dt>
          <dd>
            <Moment ms={endMs} />
            {lasts && `, in ${span(endMs - nowMs)}`}
          </dd>
        </div>
        {offence > 0 && (
          <div>
            <dt>Answered before</dt>
            <dd>{offence === 1 ? 'never' : count(offence - 1, 'time')}</dd>
          </div>
        )}
        {enforcement !== null && (
          <div>
            <dt>Stopped from known clients</dt>
            <dd>{count(enforcement.knownPackets, 'packet')}</dd>
          </div>
        )}
      </dl>
      <Suspense fallback={<p className="soft">Checking the proof …</p>}>
        <Proof policy={policy} />
      </Suspense>
      <Agents acks={policy.acks} status={policy.status} />
      <PolicyOrders policy={policy} />
    </section>
  );
};
