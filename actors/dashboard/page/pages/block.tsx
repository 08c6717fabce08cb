/** One block, with its transactions and their results. */

import { Link, useParams } from 'wouter';
import type { AnswerOf } from '#actors/api/client.ts';
import { SUPPRESSED_WORDS } from '#actors/ensemble/explain/words.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { useLive } from '../node/live.ts';
import { useAnswer } from '../node/queries.ts';
import { Moment } from '../parts/moment.tsx';
import { Answer } from '../parts/states.tsx';
import { bytes, count, figure } from '../words/format.ts';

type Shown = AnswerOf<'GET /blocks/:height'>;

/** An order has no page of its own, and its id is not that of its policy. */
const PAGES = lookupTable<string>({
  anomaly: '/incidents/',
});

const Messages = ({ transactions, receipts }: Shown) => (
  <section className="card wide" aria-label="Messages of the block">
    <table>
      <thead>
        <tr>
          <th>Message</th>
          <th>What became of it</th>
          <th className="number narrow-hidden">Size</th>
        </tr>
      </thead>
      <tbody>
        {transactions.map(({ id, kind, bytes: size }, k) => {
          const receipt = receipts[k];
          const page = PAGES[kind];
          return (
            <tr key={id}>
              <td>
                {page === undefined || receipt === undefined ? (
                  kind
                ) : (
                  <Link href={page + receipt.id}>{kind}</Link>
                )}
                <br />
                <small>
                  <code>{receipt?.id ?? id}</code>
                </small>
              </td>
              <td>
                {receipt?.status ?? 'not known'}
                {receipt !== undefined && receipt.policyId !== '' && (
                  <>
                    {', led to '}
                    <Link href={`/enforcement/${encodeURIComponent(receipt.policyId)}`}>
                      a policy
                    </Link>
                  </>
                )}
                {receipt !== undefined && receipt.suppressed !== '' && (
                  <small>
                    {' · no policy: '}
                    {SUPPRESSED_WORDS[receipt.suppressed] ?? receipt.suppressed}
                  </small>
                )}
              </td>
              <td className="number narrow-hidden">{bytes(size)}</td>
            </tr>
          );
        })}
      </tbody>
    </table>
  </section>
);

export const Block = () => {
  const { height = '' } = useParams();
  const { overview } = useLive();
  const block = useAnswer<Shown>(`/blocks/${encodeURIComponent(height)}`);
  const nameOf = (id: string): string =>
    overview?.consensus?.committee.find((one) => one.id === id)?.name ?? id.slice(0, 12);
  return (
    <Answer of={block}>
      {(data) => {
        const { header, hash, proof, transactions } = data;
        return (
          <>
            <div>
              <h1>
                Block {figure(header.height)}, {count(transactions.length, 'message')}.
              </h1>
              <p className="soft">
                Proposed by {nameOf(header.proposerId)} in view {figure(header.view)} at{' '}
                <Moment ms={header.timeMs} seconds />, final by the signatures of{' '}
                {proof.signers.map(nameOf).join(', ')}.
              </p>
              <p className="soft">
                <code>{hash}</code>
              </p>
            </div>
            {transactions.length > 0 && <Messages {...data} />}
            <p className="row">
              {header.height > 1 && (
                <Link href={`/committee/blocks/${header.height - 1}`}>The one before</Link>
              )}
              <Link href={`/committee/blocks/${header.height + 1}`}>The next one</Link>
            </p>
          </>
        );
      }}
    </Answer>
  );
};
