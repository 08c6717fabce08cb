/** The live supervision tree, with each actor's throughput, mailbox depth and restarts. */

import { useRef } from 'react';
import type { AnswerOf } from '#actors/api/client.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { useAnswer } from '../node/queries.ts';
import { Order } from '../parts/order.tsx';
import { Answer, Chip } from '../parts/states.tsx';
import { bytes, count, figure } from '../words/format.ts';
import type { Standing } from '../words/terms.ts';
import { linesOf } from '../words/tree.ts';
import { Traces } from './traces.tsx';

type Tree = AnswerOf<'GET /runtime/tree'>;
type Numbers = AnswerOf<'GET /runtime/actors'>;
type Actor = Numbers['actors'][number];
type Remote = Pick<Actor, 'path' | 'at' | 'state' | 'suspended'>;

const RENEWED_MS = 3000;
const INDENT_PX = 14;

const stateOf = ({ state, suspended }: Pick<Actor, 'state' | 'suspended'>): Standing => {
  if (suspended) return { text: 'suspended', tone: 'warn' };
  if (state === 'running') return { text: 'running', tone: 'good' };
  return { text: state, tone: state === 'failed' ? 'bad' : 'warn' };
};

/** Messages per second since the previous response, by actor path. */
const useRates = (now: Numbers | undefined): ReadonlyMap<string, number> => {
  const last = useRef<{ before?: Numbers; now?: Numbers; rates: ReadonlyMap<string, number> }>({
    rates: new Map(),
  });
  const { current } = last;
  if (now !== undefined && now.atMs !== current.now?.atMs) {
    const before = new Map(current.now?.actors.map((one) => [one.path, one.messages]));
    const seconds = (now.atMs - (current.now?.atMs ?? 0)) / 1000;
    const rates = now.actors.flatMap(({ path, messages }): [string, number][] => {
      const was = before.get(path);
      return was === undefined || messages < was ? [] : [[path, (messages - was) / seconds]];
    });
    last.current = { now, rates: new Map(rates) };
  }
  return last.current.rates;
};

const Interventions = ({ actor }: { actor: Actor }) => {
  const path = `/runtime/actors/${encodeURIComponent(actor.path)}`;
  const verb = actor.suspended ? 'resume' : 'suspend';
  const says = actor.suspended
    ? 'It goes on with the messages that have waited.'
    : 'It takes no step until somebody resumes it. What comes meanwhile waits.';
  const given = { needs: 'admin', hasReason: false } as const;
  return (
    <div className="row">
      <Order
        {...given}
        path={`${path}/${verb}`}
        label={actor.suspended ? 'Resume' : 'Suspend'}
        says={says}
      />
      <Order
        {...given}
        path={`${path}/restart`}
        label="Restart"
        says="It is closed in order and started anew. No message is lost."
      />
    </div>
  );
};

/** Actors on one thread share its memory, so it cannot be attributed to one of them. */
const Memory = ({ actor, sharers }: { actor: Actor; sharers: number }) => {
  const { threadMemoryBytes } = actor;
  if (threadMemoryBytes === null) return 'not known';
  return (
    <>
      {bytes(threadMemoryBytes)}
      {sharers > 1 && <small> for {sharers}</small>}
    </>
  );
};

const Row = ({
  actor,
  depth,
  name,
  rate,
  sharers,
}: {
  actor: Actor;
  depth: number;
  name: string;
  rate: number | undefined;
  /** The number of actors on this actor's thread. */
  sharers: number;
}) => (
  <tr>
    <td style={{ paddingLeft: depth * INDENT_PX }} title={actor.path}>
      {name}
    </td>
    <td>
      <Chip {...stateOf(actor)} />
      {actor.depth > 0 && <small className="narrow-only">{figure(actor.depth)} waiting</small>}
      {actor.restarts > 0 && (
        <small className="narrow-only">{count(actor.restarts, 'restart')}</small>
      )}
    </td>
    <td className="number narrow-hidden">{rate === undefined ? '…' : `${figure(rate)}/s`}</td>
    <td className="number narrow-hidden">{figure(actor.depth)}</td>
    <td className="number narrow-hidden">{figure(actor.handledMs.p50)} ms</td>
    <td className="number narrow-hidden">{figure(actor.handledMs.p99)} ms</td>
    <td className="number narrow-hidden">
      <Memory actor={actor} sharers={sharers} />
    </td>
    <td className={`number narrow-hidden ${actor.restarts > 0 ? 'warn' : ''}`}>{actor.restarts}</td>
    <td>
      <Interventions actor={actor} />
    </td>
  </tr>
);

/** This node has only a stand-in for the actor, so it knows no figures of it and cannot intervene. */
const RemoteRow = ({ actor, depth, name }: { actor: Remote; depth: number; name: string }) => {
  const standing = stateOf(actor);
  return (
    <tr>
      <td style={{ paddingLeft: depth * INDENT_PX }} title={actor.path}>
        {name}
      </td>
      <td>
        <Chip {...standing} text={actor.state === 'starting' ? 'unreachable' : standing.text} />
      </td>
      <td colSpan={7}>on the node {actor.at}</td>
    </tr>
  );
};

/** What happens to the others under a supervisor when one of them fails. */
const RESTARTS = lookupTable<string>({
  one_for_one: 'each restarts by itself',
  rest_for_one: 'those below restart with it',
  one_for_all: 'all restart together',
});

const Table = ({ tree, numbers }: { tree: Tree; numbers: Numbers }) => {
  const rates = useRates(numbers);
  const byPath = new Map(numbers.actors.map((one) => [one.path, one]));
  return (
    <section className="card wide" aria-label="Supervision tree">
      <table>
        <thead>
          <tr>
            <th>Actor</th>
            <th>State</th>
            <th className="number narrow-hidden">Messages</th>
            <th className="number narrow-hidden">Waiting</th>
            <th className="number narrow-hidden">Takes mostly</th>
            <th className="number narrow-hidden">Slowest 1 %</th>
            <th className="number narrow-hidden">Memory of its thread</th>
            <th className="number narrow-hidden">Restarts</th>
            <th>
              <span className="hidden">What you can do</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {linesOf(tree).map(({ node, depth }) => {
            const { path, name, strategy } = node;
            const actor = byPath.get(path);
            // The children of other nodes are listed only in the tree.
            if (node.kind === 'actor' && node.at !== undefined) {
              const shown = actor ?? { ...node, suspended: false };
              return <RemoteRow key={path} actor={shown} {...{ depth, name }} />;
            }
            if (actor !== undefined) {
              return (
                <Row
                  key={path}
                  {...{ actor, depth, name }}
                  rate={rates.get(path)}
                  sharers={numbers.actors.filter((one) => one.thread === actor.thread).length}
                />
              );
            }
            return (
              <tr key={path}>
                <th scope="row" colSpan={9} style={{ paddingLeft: depth * INDENT_PX }}>
                  {name}
                  <small> · {RESTARTS[strategy ?? ''] ?? strategy}</small>
                </th>
              </tr>
            );
          })}
        </tbody>
      </table>
    </section>
  );
};

export const Actors = () => {
  const tree = useAnswer<Tree>('/runtime/tree', RENEWED_MS);
  const numbers = useAnswer<Numbers>('/runtime/actors', RENEWED_MS);
  return (
    <Answer of={numbers}>
      {(data) => {
        const { actors, threads, residentBytes } = data;
        const bad = actors.filter(({ state, suspended }) => state !== 'running' || suspended);
        return (
          <>
            <div>
              <h1>
                {bad.length === 0
                  ? `All ${actors.length} actors run.`
                  : `${bad.length} of ${actors.length} actors do not run.`}
              </h1>
              <p className="soft">
                On {count(threads.length, 'thread')}, in {bytes(residentBytes)} of memory.
              </p>
            </div>
            <Answer of={tree}>{(root) => <Table tree={root} numbers={data} />}</Answer>
            <Traces />
          </>
        );
      }}
    </Answer>
  );
};
