/** An attack that is under way, and the progress of the response. */
import { Link } from 'wouter';
import { useFirstReport } from '../node/queries.ts';
import type { Attack } from '../words/attacks.ts';
import { unnamedSource } from '../words/ends.ts';
import { count, percent, span } from '../words/format.ts';
import { ATTACK_STATES, threat } from '../words/terms.ts';
import { type Step, wayOf } from '../words/way.ts';
import { exactly, Moment } from './moment.tsx';
import { PolicyName } from './policy-name.tsx';
import { Chip } from './states.tsx';

/** The timeline from the first packet to the firewall. */
export const Way = ({ way }: { way: readonly Step[] }) => (
  <ol className="way">
    {way.map(({ key, text, atMs, sinceMs }) => (
      <li key={key} className={atMs === undefined ? 'open' : ''}>
        <b {...(atMs !== undefined && exactly(atMs))}>
          {atMs === undefined ? (
            'not yet'
          ) : sinceMs === 0 ? (
            <Moment ms={atMs} seconds />
          ) : (
            `+${span(sinceMs)}`
          )}
        </b>
        {text}
      </li>
    ))}
  </ol>
);

export const AttackCard = ({ attack, others }: { attack: Attack; others: number }) => {
  const { data } = useFirstReport(attack.firstId);
  const state = ATTACK_STATES[attack.state];
  const [answer] = attack.answers;
  return (
    <section className={`card attack ${state.tone}-edge`} aria-label="The gravest attack">
      <div className="top">
        <div>
          <strong>
            <Link href={`/incidents/${attack.id}`}>{threat(attack.type)}</Link>
            {attack.dstIp !== '' && (
              <>
                {' on '}
                <code>{attack.dstIp}</code>
              </>
            )}
          </strong>
          <p className="soft">
            {attack.srcIp === '' ? (
              unnamedSource(data?.chain?.evidence)
            ) : (
              <>
                from <code>{attack.srcIp}</code>
              </>
            )}
            , severity {attack.severity} of 10, confidence {percent(attack.confidence)}
          </p>
        </div>
        <Chip {...state} />
      </div>
      {data !== undefined && <Way way={wayOf(data, attack)} />}
      <p>
        {answer !== undefined && (
          <>
            <PolicyName policy={answer} />.{' '}
          </>
        )}
        <Link href={`/incidents/${attack.id}`}>Why it was decided, and its proof</Link>
        {others > 0 && (
          <>
            {' · '}
            <Link href="/incidents">{count(others, 'more attack')} under way</Link>
          </>
        )}
      </p>
    </section>
  );
};
