/** What the dashboard's first page shows when some actors have not answered for the overview. */
import { expect, test } from 'vitest';
import type { OverviewView, Stages } from '#actors/api/views.ts';
import { waitingOf } from '#actors/dashboard/page/words/waiting.ts';
import { STAGES } from '#runtime/metrics/snapshot.ts';
import { type Answering, hostOf } from '../core-host.ts';

const stages = Object.fromEntries(STAGES.map(([stage]) => [stage, 0])) as Stages;
const system = { node: 'local', stages, restarts: 0, projection: null, notices: [] };

const waitingAfter = (answering: Answering): readonly string[] =>
  waitingOf(hostOf(answering).view<OverviewView>({ kind: 'overview', system })).map(
    ({ title }) => title,
  );

test('an agent or validators that hang wait for a person; those that the node does not have do not', () => {
  expect(waitingAfter({})).toEqual([]);
  expect(waitingAfter({ 'enforcer.summary': 'timeout', 'v1.replica.status': 'timeout' })).toEqual([
    'No validator of this node answers.',
    'The firewall agent does not answer.',
  ]);
});
