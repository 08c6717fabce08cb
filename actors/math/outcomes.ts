/**
 * Scores how a host's attempts end, which needs no baseline. Ordinary clients succeed at most attempts and use the connections that
 * they open, while scanners, guessers and floods do not (threshold random walk: Jung, Paxson, Berger, Balakrishnan, IEEE S&P 2004).
 * So the engine can score from the first minute on, even for hosts that it has never seen.
 */
import { repeatedRequests, WINDOW } from '#proto/flow-batch.ts';
import type { HomeNetworks } from '#proto/home-networks.ts';
import type { Threat } from '#proto/threats.ts';
import { isInternal, serversOf, UNUSED_LIMIT, WAITING_LIMIT } from '#proto/window.ts';

export type Outcome = {
  readonly threat: Threat;
  readonly feature: string;
  /** The number of failures that are not offset by successes. */
  readonly value: number;
  readonly limit: number;
};

const { get } = WINDOW;

/** The counts that score 0.5 in a window of 10 s. */
const FAILURES_LIMIT = 20;
const REFUSALS_LIMIT = 8;
const REPEATED_LIMIT = 2_000;

/** A count for each server of one external machine, and otherwise 0. Internal proxies, load tests and NATs can look like a flood. */
const ofLoneStranger = (count: number, view: DataView, row: number, home: HomeNetworks): number =>
  count > 0 && get.clientKinds(view, row) <= 1 && !isInternal(view, row, home)
    ? Math.floor(count / serversOf(view, row))
    : 0;

/** Returns the outcomes that reach their limits in a source window of 10 s. */
export const outcomesOf = (view: DataView, row: number, home: HomeNetworks): readonly Outcome[] => {
  const failed = get.failedPairs(view, row);
  const answered = Math.max(0, get.flows(view, row) - failed);
  const isEmpty = get.payloadBytes(view, row) === 0;
  const outcomes: readonly Outcome[] = [
    {
      ...{ threat: 'port_scan', feature: 'walk.failures', limit: FAILURES_LIMIT },
      value: failed - answered,
    },
    {
      ...{ threat: 'brute_force', feature: 'walk.refusedLogins', limit: REFUSALS_LIMIT },
      value: get.authSessions(view, row),
    },
    {
      ...{ threat: 'dos', feature: 'walk.unusedConnections', limit: UNUSED_LIMIT },
      value: isEmpty ? get.handshakes(view, row) : 0,
    },
    {
      ...{ threat: 'dos', feature: 'walk.repeatedRequests', limit: REPEATED_LIMIT },
      value: ofLoneStranger(repeatedRequests(view, row), view, row, home),
    },
  ];
  return outcomes.filter(({ value, limit }) => value >= limit);
};

/** Like `outcomesOf`, for a window of 60 s. Slow reads do not count, because a downloader that limits its rate reads like that. */
export const slowOutcomesOf = (
  view: DataView,
  row: number,
  home: HomeNetworks,
): readonly Outcome[] => {
  const value = ofLoneStranger(get.slowRequests(view, row), view, row, home);
  if (value < WAITING_LIMIT) return [];
  return [{ threat: 'dos', feature: 'walk.waitingConnections', value, limit: WAITING_LIMIT }];
};
