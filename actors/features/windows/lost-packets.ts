/**
 * Allows for a sensor that loses some of a client's packets, as an overloaded mirror port does during a flood. A handshake that is seen
 * only in part shows that, because the connection would not go on if the packets had been lost on their way.
 */
import { CONTEXT } from '#proto/context.ts';
import { FLOW, flowCloseReason, flowFirstMs, flowLastMs } from '#proto/flow-batch.ts';
import type { Connections } from './conversation.ts';
import type { Segment } from './segment.ts';
import { isForgeable } from './shared-address.ts';
import { hasOneLogin } from './ssh-logins.ts';
import { isBeyondSeen } from './stalls.ts';
import type { Turn } from './turn.ts';

export type Losses = {
  /** When the sensor last missed a part of one of the host's handshakes; 0 = never. */
  missedSecond: number;
  /** The completed handshakes that have not yet paid for an unproven or a missed request. */
  spareHandshakes: number;
};

/** A slow attack makes most of its handshakes at its start. */
const LOSSY_FOR_S = 120;

const isLossy = ({ missedSecond }: Losses, second: number): boolean =>
  missedSecond > 0 && second - missedSecond <= LOSSY_FOR_S;

/** Loss leaves only a few of a client's connections unproven. More are a sign of forgery. */
const HANDSHAKES_PER_UNPROVEN = 5;
const SPARE_HANDSHAKES_MAX = 500;

type Known = { readonly connections: Connections; readonly segment: Segment };

/** Whether the current segment, from either side, shows that the client has sent something that the sensor has missed. */
const showsGap = ({ connections, segment: p }: Known, turn: Turn): boolean =>
  isBeyondSeen(connections, turn.at, turn.fromInitiator ? p.sequence : p.acknowledgement);

/** A client can feign loss, so only a few of its turns are disregarded. */
const disregard = (client: Losses, turn: Turn): void => {
  if (client.spareHandshakes < HANDSHAKES_PER_UNPROVEN) return;
  client.spareHandshakes -= HANDSHAKES_PER_UNPROVEN;
  turn.asked = turn.stalled = turn.closed = false;
  turn.readBytes = turn.refusedForm = turn.refusedRequest = turn.guess = 0;
  turn.refusedLogins = Math.min(0, turn.refusedLogins);
};

/**
 * Follows a packet from either side of a TCP conversation that `client` has begun. One unproven request keeps its source from a drop,
 * so those that loss explains are removed from `turn`. If they are forged after all, they thus count against nobody.
 */
export const allowForLoss = (known: Known, client: Losses, turn: Turn): void => {
  const { second } = known.segment;
  if (turn.isHandshakeMissed) client.missedSecond = second;
  if (turn.completed && client.spareHandshakes < SPARE_HANDSHAKES_MAX) client.spareHandshakes += 1;
  if (!isLossy(client, second)) return;
  // The missed request may have had no password, or the same one as before.
  if (turn.refusedLogins > 0 && turn.isProven && turn.initiatorBytes === 0) disregard(client, turn);
  // The missed segments may be the login and the FIN of an SSH client that gave up waiting for its result.
  if (turn.closed && hasOneLogin(turn) && showsGap(known, turn)) turn.isLoginUnseen = true;
  // Requests after the end of a connection are no effect of loss. Clients send them during an outage, and are protected by them.
  if (turn.isProven || turn.completed || turn.isAfterEnd) return;
  if (!turn.stalled && !isForgeable(turn)) return;
  // Loss also hides that a server without a backend ends such connections, so an innocent client needs this doubt.
  if (turn.initiatorBytes === 0) return;
  disregard(client, turn);
};

const BRIEF_MS_MAX = 2_000;

/**
 * Whether the sensor may have lost the end of a flow of `client`, which leaves no gap behind. A flow in which the client was seen to
 * stall for a while needs no end to be judged.
 */
export const mayLackEnd = (client: Losses, flows: DataView, row: number): boolean => {
  const lastMs = flowLastMs(flows, row);
  if (!isLossy(client, lastMs / 1_000)) return false;
  const reason = flowCloseReason(flows, row);
  if (reason === 'fin' || reason === 'rst' || reason === 'active') return false;
  const isStalled = (FLOW.get.context(flows, row) & CONTEXT.stalled) !== 0;
  return !isStalled || lastMs - flowFirstMs(flows, row) <= BRIEF_MS_MAX;
};
