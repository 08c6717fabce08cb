/** The pipeline from packets to firewalls, with the throughput, latency and stalls of each stage. */
import type { Overview } from '../node/answers.ts';
import { useAnomalies, usePolicies } from '../node/queries.ts';
import { figure, span } from '../words/format.ts';
import { flowOf, median, standsStill } from '../words/rates.ts';

type Stage = keyof Overview['stages'];
const AGAIN_MS = 30_000;

type Step = {
  readonly stage: Stage;
  /** One label, or its singular and plural. */
  readonly label: string | readonly [string, string];
  /** The step is stalled if items have reached the first stage, but none has reached any stage in the list. */
  readonly still?: readonly [Stage, readonly Stage[]];
};

const STEPS: readonly Step[] = [
  { stage: 'flows', label: 'flows of packets a second' },
  { stage: 'detections', label: ['detection', 'detections'], still: ['flows', ['vectors']] },
  {
    ...{ stage: 'committed', label: 'agreed by the committee' },
    still: ['published', ['committed', 'rejected']],
  },
  { stage: 'policies', label: ['new policy', 'new policies'] },
  { stage: 'applied', label: 'taken up by the agent', still: ['policies', ['applied', 'acked']] },
];

/** The median time that recent items took to reach each stage, by this node's clocks. */
const useDelays = (): { readonly [S in Stage]?: number | undefined } => {
  const anomalies = useAnomalies().data?.anomalies ?? [];
  const policies = usePolicies().data?.policies ?? [];
  const agreed = anomalies.flatMap(({ detectedAtMs, transitions }) => {
    const committed = transitions.find(({ state }) => state === 'COMMITTED');
    return committed === undefined ? [] : [committed.atMs - detectedAtMs];
  });
  const applied = policies.flatMap(({ committedMs, enforcement }) =>
    enforcement?.status === 'applied' ? [enforcement.appliedAtMs - committedMs] : [],
  );
  // Ignore policies that were applied again after the brake was released, since that time is not latency.
  const first = applied.filter((ms) => ms < AGAIN_MS);
  return { committed: median(agreed), applied: median(first) };
};

/** A stage that runs on another node is never counted here. */
const runs = ({ consensus, enforcement, stalled = [] }: Overview, stage: Stage): boolean => {
  if (stage === 'committed') return consensus !== null || stalled.includes('replicas');
  return stage !== 'applied' || enforcement !== null || stalled.includes('enforcement');
};

export const Pipeline = ({ minute }: { minute: readonly Overview[] }) => {
  const delays = useDelays();
  return (
    <section className="card" aria-labelledby="pipeline">
      <h2 id="pipeline">
        From packets to firewalls, the last {span(flowOf(minute, 'flows')?.overMs ?? 0)}
      </h2>
      <ol className="pipe">
        {STEPS.map(({ stage, label, still }) => {
          const flow = flowOf(minute, stage);
          // Flows are numerous and shown as a rate. The other stages are shown as counts.
          const shown = stage === 'flows' ? flow?.perSecond : flow?.passed;
          const delay = delays[stage];
          const isHere = minute.some((frame) => runs(frame, stage));
          return (
            <li key={stage}>
              <b>{shown === undefined ? '…' : figure(shown)}</b>
              <small>
                {typeof label === 'string' ? label : label[shown === 1 ? 0 : 1]}
                {delay !== undefined && `, mostly in ${span(delay)}`}
              </small>
              {isHere && still !== undefined && standsStill(minute, ...still) && (
                <small className="bad">
                  <br />
                  stands still
                </small>
              )}
            </li>
          );
        })}
      </ol>
    </section>
  );
};
