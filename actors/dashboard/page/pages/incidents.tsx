/** Every attack that this node knows of, and what was done about it. */
import { Link, useSearchParams } from 'wouter';
import { searchable, searchFor } from '#proto/search.ts';
import { useAttacks } from '../node/attacks.ts';
import { useAnomalies } from '../node/queries.ts';
import { Moment, useKnownUntil, useNow } from '../parts/moment.tsx';
import { Answer, Blank, Chip } from '../parts/states.tsx';
import { type Attack, isUnderWay } from '../words/attacks.ts';
import { UNNAMED_TARGET, unnamedSource } from '../words/ends.ts';
import { count, inWords, span } from '../words/format.ts';
import { ATTACK_STATES, threat } from '../words/terms.ts';

const textOf = ({ srcIp, dstIp, type }: Attack): string =>
  searchable([srcIp, dstIp, type, threat(type)]);

const Row = ({ attack, nowMs }: { attack: Attack; nowMs: number }) => {
  const { id, type, srcIp, dstIp, severity, firstMs, lastMs, state } = attack;
  return (
    <tr>
      <td>
        <Moment ms={firstMs} />
      </td>
      <td className="broad">
        <Link href={`/incidents/${id}`}>{threat(type)}</Link>
        <br />
        <small>
          {srcIp === '' ? (
            unnamedSource()
          ) : (
            <>
              from <code>{srcIp}</code>
            </>
          )}
        </small>
      </td>
      <td className="narrow-hidden">{dstIp === '' ? UNNAMED_TARGET : <code>{dstIp}</code>}</td>
      <td className="number narrow-hidden">{severity} of 10</td>
      <td className="narrow-hidden">
        {isUnderWay(attack, nowMs) ? (
          <b>under way</b>
        ) : lastMs === firstMs ? (
          'a moment'
        ) : (
          span(lastMs - firstMs)
        )}
      </td>
      <td>
        <Chip {...ATTACK_STATES[state]} />
      </td>
    </tr>
  );
};

const Table = ({ attacks, nowMs }: { attacks: readonly Attack[]; nowMs: number }) => (
  <section className="card wide">
    <table>
      <thead>
        <tr>
          <th>Began</th>
          <th>What</th>
          <th className="narrow-hidden">Against</th>
          <th className="number narrow-hidden">Severity</th>
          <th className="narrow-hidden">Lasted</th>
          <th>Answer</th>
        </tr>
      </thead>
      <tbody>
        {attacks.map((one) => (
          <Row key={one.id} attack={one} nowMs={nowMs} />
        ))}
      </tbody>
    </table>
  </section>
);

export const Incidents = () => {
  const anomalies = useAnomalies();
  const nowMs = useKnownUntil();
  const all = useAttacks(anomalies.data?.anomalies, useNow(5000)) ?? [];
  const [search, setSearch] = useSearchParams();
  const words = search.get('find') ?? '';
  return (
    <Answer of={anomalies}>
      {({ anomalies: reported, total }) => {
        const isSought = searchFor(words.trim());
        const shown = words.trim() === '' ? all : all.filter((one) => isSought(textOf(one)));
        const current = all.filter((one) => isUnderWay(one, nowMs)).length;
        return (
          <>
            <div>
              <h1>
                {current === 0
                  ? 'Nothing is under attack.'
                  : `${inWords(current)} ${current === 1 ? 'attack is' : 'attacks are'} under way.`}
              </h1>
              <p className="soft">{count(all.length, 'incident')} on record.</p>
            </div>
            <div className="row">
              <input
                type="search"
                aria-label="Search incidents"
                placeholder="Address or kind of attack"
                value={words}
                onChange={({ target }) =>
                  setSearch(target.value === '' ? {} : { find: target.value }, { replace: true })
                }
              />
            </div>
            {shown.length === 0 ? (
              <Blank title={all.length === 0 ? 'No attack was reported yet.' : 'Nothing fits.'} />
            ) : (
              <Table attacks={shown} nowMs={nowMs} />
            )}
            {total > reported.length && (
              <p className="soft">
                Made from the newest {reported.length} of {count(total, 'report')}.
              </p>
            )}
          </>
        );
      }}
    </Answer>
  );
};
