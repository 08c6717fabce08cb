/** The list of recorded traces, and a waterfall view of a single trace. */
import { useState } from 'react';
import { Link, useParams } from 'wouter';
import type { AnswerOf } from '#actors/api/client.ts';
import { useAnswer } from '../node/queries.ts';
import { Moment } from '../parts/moment.tsx';
import { Order } from '../parts/order.tsx';
import { Answer } from '../parts/states.tsx';
import { count, figure, span } from '../words/format.ts';

export const Traces = () => {
  const traces = useAnswer<AnswerOf<'GET /runtime/traces'>>('/runtime/traces?limit=10', 10_000);
  return (
    <section className="card stack" aria-labelledby="traces">
      <div className="top">
        <h2 id="traces">Ways of messages</h2>
        <Order
          needs="operator"
          method="PUT"
          path="/runtime/recording"
          body={{ ratio: 1, forS: 60 }}
          hasReason={false}
          label="Record for a minute"
          says="Every step of every message is kept for a minute. It costs some processor time."
        />
      </div>
      <Answer of={traces}>
        {({ traces: list }) =>
          list.length === 0 ? (
            <p className="soft">None is recorded.</p>
          ) : (
            <ul className="lines">
              {list.map(({ trace, startMs, kind, actor, actors, elapsedMs }) => (
                <li key={trace}>
                  <Link href={`/actors/traces/${trace}`}>
                    {kind} at {actor}
                  </Link>{' '}
                  <small>
                    <Moment ms={startMs} seconds />, {count(actors, 'actor')}, {span(elapsedMs)}
                  </small>
                </li>
              ))}
            </ul>
          )
        }
      </Answer>
    </section>
  );
};

/** The first steps show what a trace is about. The rest are shown on request. */
const STEPS_SHOWN = 100;

const shareOf = (part: number, whole: number): string =>
  `${(100 * part) / Math.max(whole, 0.001)}%`;

export const Trace = () => {
  const { id = '' } = useParams();
  const [isWhole, setWhole] = useState(false);
  const trace = useAnswer<AnswerOf<'GET /runtime/traces/:id'>>(
    `/runtime/traces/${encodeURIComponent(id)}`,
  );
  return (
    <Answer of={trace}>
      {({ spans }) => {
        const fromMs = Math.min(...spans.map((one) => one.startMs));
        const allMs = Math.max(...spans.map((one) => one.startMs + one.handledMs)) - fromMs;
        return (
          <>
            <h1>
              {spans[0]?.kind} took {count(spans.length, 'step')} and {figure(allMs)} ms.
            </h1>
            <ol className="card waterfall">
              {spans
                .slice(0, isWhole ? undefined : STEPS_SHOWN)
                .map(({ span: key, actor, kind, startMs, handledMs }) => (
                  <li key={key}>
                    <span>
                      {actor} <small>{kind}</small>
                    </span>
                    <span className="track">
                      <i
                        style={{
                          left: shareOf(startMs - fromMs, allMs),
                          width: shareOf(handledMs, allMs),
                        }}
                      />
                    </span>
                    <small>+{figure(startMs - fromMs)} ms</small>
                  </li>
                ))}
            </ol>
            {spans.length > STEPS_SHOWN && !isWhole && (
              <p>
                <button type="button" onClick={() => setWhole(true)}>
                  Show all {count(spans.length, 'step')}
                </button>
              </p>
            )}
          </>
        );
      }}
    </Answer>
  );
};
