/** The first page: is something wrong, what was done, is there anything for me to do. */
import { Link } from 'wouter';
import type { Overview } from '../node/answers.ts';
import { useAttacks } from '../node/attacks.ts';
import { useLive } from '../node/live.ts';
import { useAnomalies, usePolicies } from '../node/queries.ts';
import { AttackCard } from '../parts/attack-card.tsx';
import { LastHour } from '../parts/last-hour.tsx';
import { Age, Moment, useNow } from '../parts/moment.tsx';
import { Pipeline } from '../parts/pipeline.tsx';
import { Chip } from '../parts/states.tsx';
import { Waits } from '../parts/waits.tsx';
import { type Attack, isUnderWay } from '../words/attacks.ts';
import { UNNAMED_TARGET } from '../words/ends.ts';
import { figure, percent } from '../words/format.ts';
import { headline, heardWeight, type Part } from '../words/now.ts';
import { ATTACK_STATES, threat } from '../words/terms.ts';

const SHOWN = 8;

const Said = ({ parts }: { parts: readonly Part[] }) => (
  <h1>
    {parts.map(({ text, to }, k) => (
      <span key={text}>
        {k > 0 && ' '}
        {to === undefined ? text : <Link href={to}>{text}</Link>}
      </span>
    ))}
  </h1>
);

const Incidents = ({ attacks }: { attacks: readonly Attack[] }) => (
  <section className="card wide" aria-labelledby="latest">
    <div className="top">
      <h2 id="latest">Latest incidents</h2>
      <Link href="/incidents">All of them</Link>
    </div>
    {attacks.length === 0 && <p className="soft">None since this node keeps its records.</p>}
    {attacks.length > 0 && (
      <table>
        <thead>
          <tr>
            <th>Last seen</th>
            <th>What</th>
            <th className="narrow-hidden">Against</th>
            <th>Answer</th>
          </tr>
        </thead>
        <tbody>
          {attacks.slice(0, SHOWN).map((one) => (
            <tr key={one.id}>
              <td>
                <Moment ms={one.lastMs} />
              </td>
              <td className="broad">
                <Link href={`/incidents/${one.id}`}>{threat(one.type)}</Link>
                {one.srcIp !== '' && (
                  <>
                    {' from '}
                    <code>{one.srcIp}</code>
                  </>
                )}
              </td>
              <td className="narrow-hidden">
                {one.dstIp === '' ? UNNAMED_TARGET : <code>{one.dstIp}</code>}
              </td>
              <td>
                <Chip {...ATTACK_STATES[one.state]} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    )}
  </section>
);

const Fact = ({ name, children }: { name: string; children: React.ReactNode }) => (
  <div>
    <dt>{name}</dt>
    <dd>{children}</dd>
  </div>
);

const Health = ({ overview }: { overview: Overview }) => {
  const { consensus, enforcement, blocks } = overview;
  const newest = blocks?.at(-1);
  const heard = consensus === null ? 0 : heardWeight(consensus);
  return (
    <section className="card" aria-labelledby="health">
      <h2 id="health">Who decides, and who enforces</h2>
      <dl className="facts">
        {consensus === null ? (
          <Fact name="Validators">none answers here</Fact>
        ) : (
          <>
            <Fact name="Votes that the committee hears">
              <span className={heard < consensus.totalWeight ? 'warn' : ''}>
                {heard} of {consensus.totalWeight}
              </span>
            </Fact>
            <Fact name="Votes that it can do without">
              {Math.max(0, heard - consensus.quorumWeight)}
            </Fact>
          </>
        )}
        {newest !== undefined && (
          <Fact name="Newest block">
            <Link href={`/committee/blocks/${newest.height}`}>{figure(newest.height)}</Link>,{' '}
            <Age ms={newest.timeMs} />
          </Fact>
        )}
        {enforcement === null ? (
          <Fact name="Firewall agent">none answers here</Fact>
        ) : (
          <>
            <Fact name="Firewall">
              {enforcement.backend === 'noop' ? 'only watched' : enforcement.backend}
            </Fact>
            {enforcement.backend !== 'noop' && (
              <Fact name="Its rules found in place">{percent(enforcement.coverage)}</Fact>
            )}
          </>
        )}
        <Fact name="Restarts of actors">{figure(overview.restarts)}</Fact>
      </dl>
    </section>
  );
};

export const Now = () => {
  const { overview, minute } = useLive();
  const anomalies = useAnomalies();
  const policies = usePolicies();
  const nowMs = useNow();
  const matched = useAttacks(anomalies.data?.anomalies, nowMs);
  if (overview === undefined) return <h1>Asking the node …</h1>;
  // Wait for the policies, or attacks would be shown as having none.
  const attacks = policies.isPending ? undefined : matched;
  // Attacks are judged at the node's last answer, because its silence does not end them.
  const facts = {
    nowMs: overview.atMs,
    attacks,
    consensus: overview.consensus,
    enforcement: overview.enforcement,
  };
  const isKnown = attacks !== undefined || anomalies.error !== null;
  const current = attacks?.filter((one) => isUnderWay(one, facts.nowMs)) ?? [];
  const gravest = current.toSorted((a, b) => b.severity - a.severity || b.lastMs - a.lastMs)[0];
  return (
    <>
      {isKnown ? <Said parts={headline(facts)} /> : <h1>Asking the node …</h1>}
      <div className="two first-page">
        <div className="stack">
          {gravest !== undefined && <AttackCard attack={gravest} others={current.length - 1} />}
          <LastHour />
          <Pipeline minute={minute} />
          {attacks !== undefined && <Incidents attacks={attacks} />}
        </div>
        <div className="stack">
          <Waits overview={overview} />
          <Health overview={overview} />
        </div>
      </div>
    </>
  );
};
