/** The validators, their connectivity, and the blocks that they commit. */
import { Link } from 'wouter';
import type { AnswerOf } from '#actors/api/client.ts';
import { useLive } from '../node/live.ts';
import { useAnswer } from '../node/queries.ts';
import { Blocks } from '../parts/blocks.tsx';
import { Age, Moment } from '../parts/moment.tsx';
import { Answer, Blank, Chip } from '../parts/states.tsx';
import { figure, inWords } from '../words/format.ts';
import { heardWeight, type Committee as Members } from '../words/now.ts';
import type { Standing } from '../words/terms.ts';

type Consensus = NonNullable<AnswerOf<'GET /consensus/overview'>>;
type Validators = AnswerOf<'GET /validators'>;

const saysOf = (consensus: Members): string => {
  const all = consensus.committee.length;
  const heard = heardWeight(consensus);
  if (heard < consensus.quorumWeight)
    return 'Too few validators are heard: nothing new is decided.';
  const total = consensus.committee.reduce((sum, { weight }) => sum + weight, 0);
  if (heard === total) return `All ${inWords(all).toLowerCase()} validators decide together.`;
  return 'Some validators are silent. The others go on deciding.';
};

const standingOf = (name: string, { silent, replicas, committee }: Consensus): Standing => {
  const replica = replicas.find((one) => one.name === name);
  if (replica?.halted) return { text: 'halted', tone: 'bad' };
  const member = committee.find((one) => one.name === name);
  if (silent.includes(name) || member?.connected === false) return { text: 'silent', tone: 'warn' };
  if (replica !== undefined && replica.standing !== 'member') {
    return { text: replica.standing, tone: 'warn' };
  }
  return { text: member?.leader ? 'leads' : 'votes', tone: 'good' };
};

const Figures = ({ consensus, list }: { consensus: Consensus; list: Validators }) => (
  <section className="card wide" aria-labelledby="validators">
    <h2 id="validators">Validators</h2>
    <table>
      <thead>
        <tr>
          <th>Name</th>
          <th>State</th>
          <th className="number">Weight</th>
          <th className="number narrow-hidden">Reputation</th>
          <th className="number narrow-hidden">Blocks proposed</th>
          <th className="number">View changes</th>
        </tr>
      </thead>
      <tbody>
        {list.validators
          .toSorted((a, b) => a.name.localeCompare(b.name))
          .map(({ id, name, weight, reputation, proposed }) => {
            const replica = consensus.replicas.find((one) => one.name === name);
            return (
              <tr key={id}>
                <td title={id}>{name}</td>
                <td>
                  <Chip {...standingOf(name, consensus)} />
                </td>
                <td className="number">{weight}</td>
                <td className="number narrow-hidden">{reputation}</td>
                <td className="number narrow-hidden">{figure(proposed)}</td>
                <td className="number">
                  {replica === undefined ? 'not known' : figure(replica.viewChanges)}
                </td>
              </tr>
            );
          })}
      </tbody>
    </table>
  </section>
);

const DEEDS = {
  'double-vote': 'signed two votes in one view',
  'double-proposal': 'proposed two blocks in one view',
  amnesia: 'denied a vote that it had given',
};

const Misbehaviour = () => {
  const { data } = useAnswer<Consensus>('/consensus/overview', 10_000);
  const found = data?.misbehaviour;
  return (
    <section className="card" aria-labelledby="misbehaviour">
      <h2 id="misbehaviour">Proven misbehaviour</h2>
      {!found && <p className="soft">{data === undefined ? 'One moment …' : 'Not known here.'}</p>}
      {found?.length === 0 && (
        <p className="soft">None: no validator has ever contradicted itself.</p>
      )}
      <ul>
        {found?.map(({ id, name, deed, view, height, committedMs }) => (
          <li key={`${id} ${deed} ${view}`}>
            <b>{name}</b> {DEEDS[deed]}, view {figure(view)}. The proof stands in{' '}
            <Link href={`/committee/blocks/${height}`}>block {figure(height)}</Link>,{' '}
            <Moment ms={committedMs} />.
          </li>
        ))}
      </ul>
    </section>
  );
};

const Changes = () => (
  <section className="card" aria-labelledby="changes">
    <h2 id="changes">Proposals to sign</h2>
    <p className="soft">
      There are none, and there will be none: members and keys are fixed when the chain is made. For
      another committee make a new chain.
    </p>
  </section>
);

export const Committee = () => {
  const { overview } = useLive();
  const validators = useAnswer<Validators>('/validators', 10_000);
  if (overview === undefined) return <p className="soft">Asking the node …</p>;
  const { consensus } = overview;
  if (consensus === null && overview.stalled?.includes('replicas')) {
    return (
      <Blank title="No validator of this node answers.">
        <Link href="/actors">See the actors</Link>
      </Blank>
    );
  }
  if (consensus === null) {
    return (
      <Blank title="No validator runs on this node.">Their own nodes show the committee.</Blank>
    );
  }
  const nameOf = (id: string): string =>
    consensus.committee.find((one) => one.id === id)?.name ?? id.slice(0, 12);
  const newest = overview.blocks?.at(-1);
  return (
    <>
      <div>
        <h1>{saysOf(consensus)}</h1>
        <p className="soft">
          View {figure(consensus.view)}, led by {consensus.leader}. {consensus.quorumWeight} of{' '}
          {consensus.totalWeight} votes decide.
          {newest !== undefined && (
            <>
              {' The newest block came '}
              <Age ms={newest.timeMs} />.
            </>
          )}
        </p>
      </div>
      <div className="two">
        <div className="stack">
          <Answer of={validators}>{(list) => <Figures consensus={consensus} list={list} />}</Answer>
          <Blocks newest={overview.height ?? consensus.height} nameOf={nameOf} />
        </div>
        <div className="stack">
          <Misbehaviour />
          <Changes />
        </div>
      </div>
    </>
  );
};
