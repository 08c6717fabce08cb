/** One incident: its timeline from the first packet to the firewall, its explanation, its policy with the proof, and actions. */
import { lazy, Suspense, useMemo, useState } from 'react';
import { Link, useParams } from 'wouter';
import type { Anomaly, WholeAnomaly } from '../node/answers.ts';
import { Refusal } from '../node/api.ts';
import { useAttacks } from '../node/attacks.ts';
import {
  useAnomalies,
  useAnomaly,
  useFirstReport,
  usePolicy,
  useTraffic,
} from '../node/queries.ts';
import { Way } from '../parts/attack-card.tsx';
import { Judgement } from '../parts/judgement.tsx';
import { Moment, useKnownUntil, useNow } from '../parts/moment.tsx';
import { PolicyCard } from '../parts/policy-card.tsx';
import { PolicyName } from '../parts/policy-name.tsx';
import { Answer, Chip } from '../parts/states.tsx';
import { TrafficAround } from '../parts/traffic.tsx';
import { type Attack, isUnderWay } from '../words/attacks.ts';
import { count, figure, percent, span } from '../words/format.ts';
import { ATTACK_STATES, action, threat } from '../words/terms.ts';
import { wayOf } from '../words/way.ts';

/** Loaded when an incident is opened, because it includes the domain's schemas. */
const Why = lazy(() => import('./why.tsx'));

const Heading = ({ anomaly, attack }: { anomaly: WholeAnomaly; attack: Attack }) => {
  const nowMs = useKnownUntil();
  const { type, srcIp, dstIp } = anomaly;
  const state = isUnderWay(attack, nowMs) ? 'under way' : `over for ${span(nowMs - attack.lastMs)}`;
  return (
    <div>
      <h1>
        {threat(type)}
        {srcIp !== '' && (
          <>
            {' '}
            from <code>{srcIp}</code>
          </>
        )}
        {dstIp !== '' && (
          <>
            {' '}
            against <code>{dstIp}</code>
          </>
        )}
        , {state}.
      </h1>
      <p className="soft">
        <Chip {...ATTACK_STATES[attack.state]} /> Severity {attack.severity} of 10, confidence{' '}
        {percent(attack.confidence)}, {count(attack.reports, 'report')}. First reported{' '}
        <Moment ms={attack.firstMs} seconds />.
      </p>
    </div>
  );
};

type Agreed = NonNullable<NonNullable<WholeAnomaly['chain']>['policy']>;

/** Shows a policy that has been pruned from the chain's state, using the data in its block. */
const Ended = ({ policy, height }: { policy: Agreed; height: number }) => (
  <section className="card stack" aria-labelledby="policy">
    <div className="top">
      <h2 id="policy">
        {action(policy.action)} <code>{policy.targets.join(', ')}</code>
      </h2>
      <Chip text="over" tone="" />
    </div>
    <p className="soft">
      Agreed on <Moment ms={policy.committedMs} seconds />, in{' '}
      <Link href={`/committee/blocks/${height}`}>block {figure(height)}</Link>. It was to end{' '}
      <Moment ms={policy.expiresMs} /> at the latest.
    </p>
  </section>
);

const isForgotten = (fault: Error | null): boolean =>
  fault instanceof Refusal && fault.status === 404;

/** The attack that a report belongs to. The report may be missing from the list of the newest. */
const useAttackOf = (
  anomaly: Anomaly,
  listed: readonly Anomaly[] | undefined,
  nowMs: number,
): Attack => {
  const related = useMemo(() => {
    const alike = (listed ?? []).filter(
      ({ type, srcIp, dstIp }) =>
        type === anomaly.type && srcIp === anomaly.srcIp && dstIp === anomaly.dstIp,
    );
    return [anomaly, ...alike.filter(({ id }) => id !== anomaly.id)];
  }, [anomaly, listed]);
  const atMs = anomaly.detectedAtMs;
  const attacks = useAttacks(related, nowMs)!;
  return attacks.find(({ firstMs, lastMs }) => firstMs <= atMs && atMs <= lastMs)!;
};

const Shown = ({ anomaly }: { anomaly: WholeAnomaly }) => {
  const nowMs = useKnownUntil();
  const { data: reported, isPending } = useAnomalies();
  const attack = useAttackOf(anomaly, reported?.anomalies, useNow(5000));
  // The displayed policy stays on the page even after it is removed or expires.
  const [answer, setAnswer] = useState(anomaly.chain?.policy?.id);
  const id = answer ?? attack.answers[0]?.id;
  if (id !== answer) setAnswer(id);
  const policy = usePolicy(id);
  const others = attack.answers.filter((one) => one.active && one.id !== id);
  const { chain } = anomaly;
  const first = useFirstReport(attack.firstId);
  const { data: traffic } = useTraffic(first.data?.id ?? attack.firstId, attack.lastMs);
  // If the node has deleted the first report, the timeline of this report is shown.
  const whole = isPending || first.isPending ? [] : wayOf(first.data ?? anomaly, attack, traffic);
  // An attack that is over has no pending steps.
  const way = whole.filter(({ atMs }) => atMs !== undefined || isUnderWay(attack, nowMs));
  return (
    <>
      <Heading anomaly={anomaly} attack={attack} />
      <Way way={way} />
      <div className="two">
        <div className="stack">
          {traffic !== undefined && <TrafficAround traffic={traffic} way={way} />}
          <section className="card stack" aria-labelledby="why">
            <h2 id="why">Why it was reported</h2>
            <Suspense fallback={<p className="soft">One moment …</p>}>
              <Why anomaly={anomaly} policy={policy.data} />
            </Suspense>
            {chain !== undefined && (
              <p className="soft">
                It stands in{' '}
                <Link href={`/committee/blocks/${chain.height}`}>block {figure(chain.height)}</Link>
                .
              </p>
            )}
          </section>
        </div>
        <div className="stack">
          {id === undefined ? (
            <section className="card" aria-label="Policy">
              {attack.state === 'unknown' ? (
                <h2>Whether a policy is in force against it is not known yet</h2>
              ) : attack.state === 'narrow' ? (
                <h2>A policy names its address, but only for some ports or protocols</h2>
              ) : (
                <>
                  <h2>No policy is in force against it</h2>
                  <p className="soft">The explanation on this page says why.</p>
                </>
              )}
            </section>
          ) : isForgotten(policy.error) && chain?.policy?.id === id ? (
            <Ended policy={chain.policy} height={chain.height} />
          ) : (
            <Answer of={policy}>{(data) => <PolicyCard policy={data} />}</Answer>
          )}
          {others.map((one) => (
            <p key={one.id}>
              Also in force:{' '}
              <Link href={`/enforcement/${encodeURIComponent(one.id)}`}>
                <PolicyName policy={one} />
              </Link>
            </p>
          ))}
          <Judgement anomaly={anomaly} />
        </div>
      </div>
    </>
  );
};

export const Incident = () => {
  const { id = '' } = useParams();
  const anomaly = useAnomaly(id);
  return <Answer of={anomaly}>{(data) => <Shown key={data.id} anomaly={data} />}</Answer>;
};
