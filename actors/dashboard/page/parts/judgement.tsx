/** The form for a verdict on an incident, from which thresholds are learned. */
import type { WholeAnomaly } from '../node/answers.ts';
import { Moment } from './moment.tsx';
import { Order } from './order.tsx';

type Word = NonNullable<WholeAnomaly['judgement']>['word'];

const WORDS: { readonly [W in Word]: { readonly label: string; readonly says: string } } = {
  right: { label: 'It was right', says: 'It was an attack, of the kind that stands here.' },
  wrong: {
    label: 'It was wrong',
    says: 'Nothing was attacked. When several such reports were wrong, more certainty is asked for.',
  },
  expected: {
    label: 'It was expected',
    says: 'Somebody meant to do this, as a scanner or a backup of our own does.',
  },
};

export const Judgement = ({ anomaly }: { anomaly: WholeAnomaly }) => {
  const { id, judgement } = anomaly;
  return (
    <section className="card stack" aria-labelledby="judgement">
      <h2 id="judgement">Was it right?</h2>
      {judgement === undefined ? (
        <p className="soft">Nobody has said yet.</p>
      ) : (
        <p>
          {WORDS[judgement.word].label}, says {judgement.by}, <Moment ms={judgement.atMs} />
          {judgement.reason === '' ? '.' : `: ${judgement.reason}`}
        </p>
      )}
      <div className="row">
        {(Object.keys(WORDS) as Word[])
          .filter((word) => word !== judgement?.word)
          .map((word) => (
            <Order
              key={word}
              needs="operator"
              path={`/anomalies/${encodeURIComponent(id)}/judge/${word}`}
              body={{}}
              hasReason={word !== 'right'}
              {...WORDS[word]}
            />
          ))}
      </div>
    </section>
  );
};
