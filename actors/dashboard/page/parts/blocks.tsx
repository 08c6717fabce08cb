/** The blocks of the chain: the newest, those before them, and one by its height. */
import { type FormEvent, useState } from 'react';
import { Link, useLocation, useSearchParams } from 'wouter';
import type { AnswerOf } from '#actors/api/client.ts';
import { useAnswer } from '../node/queries.ts';
import { bytes, figure } from '../words/format.ts';
import { Moment } from './moment.tsx';
import { Answer } from './states.tsx';

type List = AnswerOf<'GET /blocks'>;
type Names = { readonly nameOf: (id: string) => string };

const SHOWN = 20;
const PACE_MS = 5000;

const Table = ({ blocks, nameOf }: { blocks: List['blocks'] } & Names) => (
  <table>
    <thead>
      <tr>
        <th>Height</th>
        <th>When</th>
        <th>By</th>
        <th className="number">Messages</th>
        <th className="number narrow-hidden">Size</th>
      </tr>
    </thead>
    <tbody>
      {blocks.toReversed().map(({ height, timeMs, proposerId, txCount, payloadBytes }) => (
        <tr key={height}>
          <td>
            <Link href={`/committee/blocks/${height}`}>{figure(height)}</Link>
          </td>
          <td>
            <Moment ms={timeMs} seconds />
          </td>
          <td>{nameOf(proposerId)}</td>
          <td className="number">{txCount}</td>
          <td className="number narrow-hidden">{bytes(payloadBytes)}</td>
        </tr>
      ))}
    </tbody>
  </table>
);

const ByHeight = ({ head }: { head: number }) => {
  const [, go] = useLocation();
  const find = (event: FormEvent<HTMLFormElement>): void => {
    event.preventDefault();
    go(`/committee/blocks/${new FormData(event.currentTarget).get('height')}`);
  };
  return (
    <form className="row" onSubmit={find}>
      <input
        name="height"
        type="number"
        aria-label="Height of a block"
        placeholder="Height"
        required
        min={1}
        max={head}
      />
      <button type="submit">Show the block</button>
    </form>
  );
};

/** Throttles the block height. During an attack there are several blocks per second, which is too fast to read. */
const usePaced = (value: number): number => {
  const [held, hold] = useState({ value, atMs: Date.now() });
  if (value !== held.value && Date.now() - held.atMs >= PACE_MS) {
    hold({ value, atMs: Date.now() });
  }
  return held.value;
};

/** `newest` is the height of the newest block. */
export const Blocks = ({ newest, nameOf }: { newest: number } & Names) => {
  const head = usePaced(newest);
  const [search, setSearch] = useSearchParams();
  const last = Math.min(head, Number(search.get('blocks') ?? head) || head);
  const from = Math.max(1, last - SHOWN + 1);
  const list = useAnswer<List>(`/blocks?from=${from}&limit=${Math.max(1, last - from + 1)}`);
  return (
    <section className="card wide stack" aria-labelledby="blocks">
      <div className="top">
        <h2 id="blocks">{last === head ? 'Newest blocks' : `Blocks up to ${figure(last)}`}</h2>
        <ByHeight head={head} />
      </div>
      <Answer of={list}>{({ blocks }) => <Table blocks={blocks} nameOf={nameOf} />}</Answer>
      <div className="row">
        {from > 1 && (
          <button type="button" onClick={() => setSearch({ blocks: String(from - 1) })}>
            Older ones
          </button>
        )}
        {last < head && (
          <button type="button" onClick={() => setSearch({})}>
            The newest
          </button>
        )}
      </div>
    </section>
  );
};
