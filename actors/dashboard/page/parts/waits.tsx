/** The items that wait for an operator, with buttons where one click is enough. */
import { Link } from 'wouter';
import { useHeld } from '../node/all-policies.ts';
import type { Overview, Policy } from '../node/answers.ts';
import { reasonOf, waitingOf } from '../words/waiting.ts';
import { useNow } from './moment.tsx';
import { PolicyName } from './policy-name.tsx';
import { HeldOrders } from './policy-orders.tsx';

/** How many held policies are listed. A link leads to the rest. */
const HELD_SHOWN = 3;

const Held = ({ policy }: { policy: Policy }) => (
  <div className="lines">
    <Link href={`/enforcement/${encodeURIComponent(policy.id)}`}>
      <PolicyName policy={policy} />
    </Link>
    <p className="soft">Held because {reasonOf(policy.enforcement?.reason ?? '')}.</p>
    <div className="row">
      <HeldOrders policy={policy} />
    </div>
  </div>
);

export const Waits = ({ overview }: { overview: Overview }) => {
  const all = waitingOf(overview);
  const wanted = Math.min(overview.enforcement?.byStatus.held ?? 0, HELD_SHOWN);
  const held = useHeld(wanted, useNow(5000));
  return (
    <section className="card needs" aria-labelledby="waits">
      <h2 id="waits">Waits for you</h2>
      {all.length === 0 && <p className="soft">Nothing. The node decides and acts by itself.</p>}
      <ul>
        {all.map(({ key, title, text, to, link }) => (
          <li key={key}>
            <div>
              <b>{title}</b> {text}
            </div>
            {key === 'held' && held.map((one) => <Held key={one.id} policy={one} />)}
            <div>
              <Link href={to}>{link}</Link>
            </div>
          </li>
        ))}
      </ul>
    </section>
  );
};
