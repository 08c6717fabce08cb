/** One policy by itself, for those that no incident led to, and for links. */
import { Link, useParams } from 'wouter';
import { usePolicy } from '../node/queries.ts';
import { PolicyCard } from '../parts/policy-card.tsx';
import { PolicyName } from '../parts/policy-name.tsx';
import { Answer } from '../parts/states.tsx';

/** Indents the rule for display only. The proof is checked against its exact bytes. */
const spaced = (rule: string): string => JSON.stringify(JSON.parse(rule), null, 2);

/** The router decodes all but the characters that are reserved in a URL, which the id of an operator's policy may have. */
const RESERVED = /%(?:2[346BCF]|3[ABDF]|40)/gi;

export const PolicyPage = () => {
  const { id = '' } = useParams();
  const policy = usePolicy(id.replace(RESERVED, decodeURIComponent));
  return (
    <Answer of={policy}>
      {(data) => (
        <>
          <div>
            <h1>
              <PolicyName policy={data} />
            </h1>
            <p>
              {data.anomaly === '' ? (
                'A person ordered it.'
              ) : (
                <Link href={`/incidents/${data.anomaly}`}>The incident that it answers</Link>
              )}
            </p>
          </div>
          <div className="two">
            <PolicyCard policy={data} isAlone />
            <section className="card" aria-labelledby="rule">
              <h2 id="rule">The rule, as it was agreed on</h2>
              <pre>
                <code>{spaced(data.rule)}</code>
              </pre>
            </section>
          </div>
        </>
      )}
    </Answer>
  );
};
