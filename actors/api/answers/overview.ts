/** Composes the dashboard's overview from the components that respond, and lists those that do not. */
import { hex } from '#proto/bytes.ts';
import { decodeCommittedList } from '#proto/consensus/committed.ts';
import type { Result } from '#proto/result.ts';
import type { AskFailure } from '#runtime/actor.ts';
import type { RequestOf } from '../requests/request.ts';
import type {
  AgentPolicyView,
  EnforcementView,
  FeedbackView,
  HourView,
  OverviewView,
} from '../views.ts';
import { blockSummary } from './chain-views.ts';
import { consensusView, wantStatuses } from './committee.ts';
import {
  type Answers,
  type Context,
  give,
  jsonOf,
  type Outcome,
  silent,
  type Want,
  want,
} from './composer.ts';

const BLOCKS_SHOWN = 5;
const POLICIES_SHOWN = 10;
const NOTICES_SHOWN = 10;

const firstWants = (c: Context): readonly Want[] => [
  { part: 'head' },
  { part: 'policies', limit: POLICIES_SHOWN },
  { part: 'enforcement' },
  { part: 'feedback' },
  ...wantStatuses(c),
];

/** The time series of the last hour, from the dashboard actor. */
export const composeHour = ({ hour }: Answers, c: Context): Outcome => {
  if (hour === undefined) return want({ part: 'hour' });
  return hour.ok ? give(jsonOf<HourView>(hour.value.json)) : silent('the dashboard', hour.error, c);
};

const isStalled = (answer: Result<unknown, AskFailure> | undefined): boolean =>
  answer?.ok === false && answer.error !== 'no-such-actor';

const stalledIn = ({ statuses, enforcement }: Answers): NonNullable<OverviewView['stalled']> => {
  const replicas = [...statuses.values()];
  const areStalled = replicas.some(isStalled) && !replicas.some(({ ok }) => ok);
  return [
    ...(areStalled ? (['replicas'] as const) : []),
    ...(isStalled(enforcement) ? (['enforcement'] as const) : []),
  ];
};

export const composeOverview = (
  { system, known }: RequestOf<'overview'>,
  have: Answers,
  c: Context,
): Outcome => {
  const { head, read, policies, enforcement, feedback } = have;
  if (head === undefined) return want(...firstWants(c));
  const height = head.ok ? head.value.height : null;
  const stateRoot = head.ok ? hex(head.value.stateRoot) : null;
  const isSame = height !== null && known?.height === height && known.stateRoot === stateRoot;
  const sameBlocks = isSame ? known.blocks : null;
  if (head.ok && read === undefined && sameBlocks === null) {
    const from = Math.max(1, head.value.height - BLOCKS_SHOWN + 1);
    return want({ part: 'read', from, limit: BLOCKS_SHOWN });
  }
  const consensus = consensusView(have, c);
  const missing = Object.entries({ executor: head, policies, enforcement, feedback })
    .filter(([, answer]) => answer?.ok !== true)
    .map(([name]) => name);
  return give({
    atMs: c.atMs,
    node: system.node,
    stages: system.stages,
    restarts: system.restarts,
    height,
    stateRoot,
    blocks: read?.ok
      ? decodeCommittedList(read.value.blocks).map((one) => blockSummary(one, c.crypto))
      : sameBlocks,
    consensus: consensus ?? null,
    policies: policies?.ok ? jsonOf<AgentPolicyView[]>(policies.value.policies) : null,
    enforcement: enforcement?.ok ? jsonOf<EnforcementView>(enforcement.value.json) : null,
    feedback: feedback?.ok ? jsonOf<FeedbackView>(feedback.value.json) : null,
    projection: system.projection,
    notices: system.notices.slice(-NOTICES_SHOWN),
    stalled: stalledIn(have),
    missing: [
      ...missing,
      ...(system.projection === null ? ['projection'] : []),
      ...(consensus === undefined ? ['replicas'] : []),
    ],
  });
};
