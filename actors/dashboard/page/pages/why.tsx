/** The observed traffic and the reasons for a detection. The text comes from the code of `node runtime explain`. */
import type { Packets } from '#actors/ensemble/explain/packets.ts';
import type { WholeAnomaly, WholePolicy } from '../node/answers.ts';
import { useLive } from '../node/live.ts';
import { percent } from '../words/format.ts';
import { whyOf } from '../words/why.ts';

/** Lines with capture times are omitted, because the page shows those times above, in the user's time zone. */
const TIMES = / UTC /;

const WhichPackets = ({ packets }: { packets: Packets }) => (
  <details>
    <summary>Which packets show it</summary>
    <ul className="soft">
      {packets.text.map((line) => (
        <li key={line}>{line}</li>
      ))}
      {packets.displayFilter !== null && (
        <li>
          Wireshark: <code>{packets.displayFilter}</code>
        </li>
      )}
      {packets.bpf !== null && (
        <li>
          tcpdump: <code>{packets.bpf}</code>
        </li>
      )}
    </ul>
  </details>
);

const Why = ({ anomaly, policy }: { anomaly: WholeAnomaly; policy: WholePolicy | undefined }) => {
  const { overview } = useLive();
  const enforcement = overview?.enforcement ?? undefined;
  const why = whyOf(anomaly.id, { anomaly, policy, enforcement }, anomaly.detectedAtMs);
  return (
    <>
      <ul>
        {why.seen?.text
          .filter((line) => !TIMES.test(line))
          .map((line) => (
            <li key={line}>{line}</li>
          ))}
      </ul>
      <div>
        <h3>What decided it</h3>
        <ul className="soft">
          {why.ceiling && <li>{why.ceiling.text}</li>}
          {!why.ceiling && why.confidence !== null && why.threshold !== null && (
            <li>
              The confidence is {percent(why.confidence)}; {percent(why.threshold)} was needed to
              report it.
            </li>
          )}
          {why.calibration && <li>{why.calibration.text}</li>}
          {why.alternatives.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      </div>
      {why.engines.map(({ engine, score, weight, passed, noticed }) => (
        <details key={engine}>
          <summary>
            The {engine} engine scores {percent(score)} and has {percent(weight)} of the vote
          </summary>
          <ul className="soft">
            {[...passed, ...noticed].map(({ text }) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </details>
      ))}
      {why.packets !== null && <WhichPackets packets={why.packets} />}
      {why.missing.length > 0 && (
        <div>
          <h3>What is not known</h3>
          <ul className="soft">
            {why.missing.map((text) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </div>
      )}
    </>
  );
};

export default Why;
