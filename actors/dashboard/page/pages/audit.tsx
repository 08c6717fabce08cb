/** Who changed what, and who was refused. */

import { useSearchParams } from 'wouter';
import type { AnswerOf } from '#actors/api/client.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { useAnswer } from '../node/queries.ts';
import { type Session, useHasRole, useSession } from '../node/session.ts';
import { Moment } from '../parts/moment.tsx';
import { Answer, Blank, Chip } from '../parts/states.tsx';
import { deed } from '../words/deeds.ts';
import { count } from '../words/format.ts';
import type { Standing } from '../words/terms.ts';

type Entries = AnswerOf<'GET /audit'>['entries'];

const OUTCOMES = lookupTable<Standing>({
  done: { text: 'done', tone: 'good' },
  refused: { text: 'refused', tone: 'warn' },
  failed: { text: 'failed', tone: 'bad' },
});

const standingOf = (outcome: string): Standing => OUTCOMES[outcome] ?? { text: outcome, tone: '' };

const Table = ({ entries }: { entries: Entries }) => (
  <section className="card wide" aria-label="Entries">
    <table>
      <thead>
        <tr>
          <th>When</th>
          <th>Who</th>
          <th>What</th>
          <th className="narrow-hidden">Outcome</th>
          <th className="narrow-hidden">Reason</th>
        </tr>
      </thead>
      <tbody>
        {entries.map(({ seq, at, who, role, via, from, action, target, outcome, reason }) => (
          <tr key={seq}>
            <td>
              <Moment ms={Date.parse(at)} seconds />
            </td>
            <td>
              {who || 'nobody who is known'}
              <br />
              <small className="narrow-hidden">
                {[role, via, from].filter((one) => one !== '').join(' · ')}
              </small>
            </td>
            <td className="broad">
              {deed(action, target)}
              {deed(action, target) !== undefined && <br />}
              <small>
                <code>{action}</code>
              </small>
              <br />
              {!action.endsWith(target) && <small>{target}</small>}
              {reason !== '' && <small className="narrow-only">{reason}</small>}
              <span className="narrow-only">
                <Chip {...standingOf(outcome)} />
              </span>
            </td>
            <td className="narrow-hidden">
              <Chip {...standingOf(outcome)} />
            </td>
            <td className="narrow-hidden">{reason}</td>
          </tr>
        ))}
      </tbody>
    </table>
  </section>
);

const Entries = () => {
  const [search, setSearch] = useSearchParams();
  const before = Number(search.get('before') ?? 0);
  const entries = useAnswer<AnswerOf<'GET /audit'>>(
    before > 0 ? `/audit?before=${before}` : '/audit',
    before > 0 ? undefined : 5000,
  );
  return (
    <Answer of={entries}>
      {({ entries: list }) => {
        const last = list.at(-1);
        return (
          <>
            {list.length === 0 && (
              <Blank
                title={
                  before > 1 ? 'Older entries are no longer kept.' : 'Nobody has changed anything.'
                }
              />
            )}
            {list.length > 0 && <Table entries={list} />}
            <div className="row">
              <span className="soft">{count(list.length, 'entry', 'entries')}</span>
              {last !== undefined && last.seq > 1 && (
                <button type="button" onClick={() => setSearch({ before: String(last.seq) })}>
                  Older ones
                </button>
              )}
            </div>
          </>
        );
      }}
    </Answer>
  );
};

/** Shown to users who may not read the log. It is not requested for them, because each refusal would add an entry. */
const Closed = ({ logins }: Pick<Session, 'logins'>) => (
  <Blank title="Only operators may read the entries here.">
    {logins.length > 0 ? (
      'Log in as one of them.'
    ) : (
      <>
        This node knows none: the setting <code>api.operatorTokenFile</code> names a file with their
        token. On its own machine <code>node runtime audit list</code> shows the same.
      </>
    )}
  </Blank>
);

export const Audit = () => {
  const session = useSession();
  const mayRead = useHasRole('operator');
  return (
    <>
      <div>
        <h1>Who changed what, and who was refused.</h1>
        <p className="soft">
          Each entry is signed and names the one before. <code>node runtime audit verify</code>{' '}
          tells whether anybody has tampered with them.
        </p>
      </div>
      {mayRead && <Entries />}
      {!mayRead && session !== undefined && <Closed logins={session.logins} />}
    </>
  );
};
