/** All policies, their status at this node's agent, and the brake. */
import { useMemo } from 'react';
import { useSearchParams } from 'wouter';
import { scopeText } from '#proto/policy-scope.ts';
import { searchable, searchFor } from '#proto/search.ts';
import { useAllPolicies } from '../node/all-policies.ts';
import type { Agent, Policy } from '../node/answers.ts';
import { useLive } from '../node/live.ts';
import { Brake } from '../parts/brake.tsx';
import { ByHand } from '../parts/by-hand.tsx';
import { useNow } from '../parts/moment.tsx';
import { PolicyTable } from '../parts/policy-table.tsx';
import { Blank, Failed } from '../parts/states.tsx';
import { count, figure, percent } from '../words/format.ts';
import { inForceSays } from '../words/in-force.ts';
import { action, isStuck, policyState, policyStatus } from '../words/terms.ts';

const STATES = [
  ['', 'All'],
  ['active', 'Agreed on, not over'],
  ['held', 'Wait for approval'],
  ['failed', 'Failed'],
  ['over', 'Over'],
] as const;

const fits = (policy: Policy, state: string): boolean => {
  if (state === '') return true;
  if (isStuck(policy.enforcement)) return state === 'failed';
  if (state === 'active') return policy.active;
  return state === 'over' ? !policy.active : policy.enforcement?.status === state;
};

const textOf = (policy: Policy): string => {
  const { id, targets, type, anomaly } = policy;
  const names = [id, ...targets, type, anomaly, action(policy.action), policyState(policy).text];
  return searchable([...names, scopeText(policy)]);
};

/** `knownPackets` is the number of packets from known clients that the agent's policies have stopped, if the policies are known. */
const AgentCard = ({ agent, knownPackets }: { agent: Agent; knownPackets?: number }) => {
  const { backend, coverage, packets, byStatus } = agent;
  const stopped = (packets.drop ?? 0) + (packets.reject ?? 0) + (packets.rate_limit ?? 0);
  return (
    <section className="card stack" aria-labelledby="agent">
      <h2 id="agent">The agent of this node</h2>
      <dl className="facts">
        <div>
          <dt>Firewall</dt>
          <dd>{backend === 'noop' ? 'only watched' : backend}</dd>
        </div>
        {backend !== 'noop' && (
          <div>
            <dt>Its rules found in place</dt>
            <dd>{percent(coverage)}</dd>
          </div>
        )}
        <div>
          <dt>Stopped so far</dt>
          <dd>{backend === 'noop' ? 'nothing' : count(stopped, 'packet')}</dd>
        </div>
        {knownPackets !== undefined && (
          <div>
            <dt>Of these from known clients</dt>
            <dd>{count(knownPackets, 'packet')}</dd>
          </div>
        )}
        {Object.entries(byStatus).map(([status, n]) => (
          <div key={status}>
            <dt>Policies: {policyStatus(status, backend)}</dt>
            <dd>{figure(n)}</dd>
          </div>
        ))}
      </dl>
      {backend === 'noop' && (
        <p className="soft">
          To block for real, start the node as root with <code>enforcer.config.backend</code> set to{' '}
          <code>nftables</code>.
        </p>
      )}
      {agent.limitations.map((text) => (
        <p className="soft" key={text}>
          {text}
        </p>
      ))}
      <Brake brake={agent.brake} fault={agent.fault} />
    </section>
  );
};

const Filters = ({ find, state }: { find: string; state: string }) => {
  const [, setSearch] = useSearchParams();
  const change = (next: { readonly find?: string; readonly state?: string }): void => {
    const words = Object.entries({ find, state, ...next }).filter(([, value]) => value !== '');
    setSearch(Object.fromEntries(words), { replace: true });
  };
  return (
    <div className="row">
      <input
        type="search"
        aria-label="Search policies"
        placeholder="Address, port, action or id"
        value={find}
        onChange={({ target }) => change({ find: target.value })}
      />
      <select
        aria-label="State"
        value={state}
        onChange={({ target }) => change({ state: target.value })}
      >
        {STATES.map(([value, name]) => (
          <option key={value} value={value}>
            {name}
          </option>
        ))}
      </select>
    </div>
  );
};

export const Enforcement = () => {
  const { overview } = useLive();
  const { policies, knownPackets, inForce, isWhole, isKnown, error } = useAllPolicies(useNow(5000));
  const [search] = useSearchParams();
  const find = search.get('find') ?? '';
  const state = search.get('state') ?? '';
  const shown = useMemo(() => {
    const isSought = searchFor(find);
    return policies.filter((one) => fits(one, state) && (find === '' || isSought(textOf(one))));
  }, [policies, find, state]);
  const agent = overview?.enforcement ?? null;
  if (error !== null && !isKnown) {
    // The brake needs no chain, and a node that runs only an agent has none.
    return (
      <>
        <Failed fault={error} />
        {agent !== null && <AgentCard agent={agent} />}
      </>
    );
  }
  return (
    <>
      <div>
        <h1>{inForce === undefined ? 'Asking the node …' : inForceSays(inForce, agent)}</h1>
        {agent !== null && inForce !== undefined && (
          <p className="soft">
            The committee has agreed on {count(inForce, 'policy', 'policies')}.
          </p>
        )}
      </div>
      <div className="two">
        <div className="stack">
          <Filters find={find} state={state} />
          <ByHand />
          {shown.length > 0 && <PolicyTable policies={shown} />}
          {shown.length === 0 && isKnown && (
            <Blank title={policies.length === 0 ? 'There is no policy yet.' : 'Nothing fits.'} />
          )}
          <p className="soft" role="status">
            {count(shown.length, 'policy', 'policies')} shown
            {isWhole ? '.' : ', more are on their way …'}
          </p>
        </div>
        {agent !== null && <AgentCard agent={agent} knownPackets={knownPackets} />}
      </div>
    </>
  );
};
