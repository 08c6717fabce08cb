/** Records the control socket calls that change something. */
import { unixMs } from '#native/clock.ts';
import { newIntervention, type RecordIntervention } from '../intervention.ts';
import type { Inside } from './inside.ts';

/** The number of arguments of each call. The caller's name follows as an extra argument. */
const INTERVENTIONS = { suspend: 1, resume: 1, restart: 1, kill: 1, record: 2 } as const;
type Name = keyof typeof INTERVENTIONS;

export const isIntervention = (name: string): name is Name => Object.hasOwn(INTERVENTIONS, name);

type Call = (...given: readonly unknown[]) => Promise<void>;

const NAMES: { readonly [N in Name]?: string } = { record: 'trace --record' };

/** Wraps the calls so that each is passed to `record` before it acts, and again with its outcome before the caller gets its answer. */
export const recorded = (
  inside: Pick<Inside, Name>,
  record: RecordIntervention,
): Pick<Inside, Name> => {
  const calls = Object.entries(INTERVENTIONS).map(([key, count]) => {
    const name = key as Name;
    const act = inside[name] as Call;
    const call: Call = async (...given) => {
      const own = given.slice(0, count);
      const who = typeof given[count] === 'string' ? given[count] : '';
      const about = { who, action: NAMES[name] ?? name, target: own.join(' ') };
      const begun = newIntervention(about, unixMs());
      record(begun);
      try {
        await act(...own);
      } catch (fault) {
        record({ ...begun, outcome: 'failed', reason: (fault as Error).message });
        throw fault;
      }
      record({ ...begun, outcome: 'done' });
    };
    return [name, call] as const;
  });
  return Object.fromEntries(calls) as unknown as Pick<Inside, Name>;
};
