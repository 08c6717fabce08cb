/** Attributes exploits, and what their victims do next, to the host that is responsible. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { intrusionCode } from '#proto/intrusions.ts';
import { UDP } from '#proto/ip.ts';
import { isLocalAt } from '#proto/private-networks.ts';
import { expose } from './exposed.ts';
import { areKnownPeers } from './failures.ts';
import type { Host } from './host.ts';
import { addSign, newSigns } from './signs.ts';
import type { Turn } from './turn.ts';
import { open, touchAgain, type Windows } from './windows.ts';

/** Adds a sign to a host. For the receiver of a request, the sign records what was tried against it. */
const blame = (host: Host | undefined, code: number, print: number, second: number): void => {
  if (host === undefined) return;
  host.signs ??= newSigns();
  addSign(host.signs, code, print, second);
};

/** An exploited server makes its outbound connection within this time. */
const OBEYS_WITHIN_S = 5;

const COMMANDS = intrusionCode('commands');
const LOADS = intrusionCode('loads');
const SHELLS = intrusionCode('shells');
const ODDITIES = intrusionCode('oddities');
const CALLOUTS = intrusionCode('callouts');

/** A response with command output shows that the client ran a command. External servers can fake that to internal clients. */
const blameClient = (windows: Windows, view: DataView): void => {
  const { home, sourceHash, sourceAt, destinationHash, destinationAt, second } = windows.segment;
  if (isLocalAt(home, view, destinationAt) && !isLocalAt(home, view, sourceAt)) return;
  const client = open(windows, 'source', destinationHash, view, destinationAt);
  blame(client, COMMANDS, sourceHash, second);
  blame(open(windows, 'destination', sourceHash, view, sourceAt), COMMANDS, sourceHash, second);
};

/** Records the intrusion of kind `code` in the current packet. `sender` and `receiver` are undefined if they are not tracked. */
export const heedIntrusion = (
  windows: Windows,
  view: DataView,
  code: number,
  turn: Turn,
  sender: Host | undefined,
  receiver: Host | undefined,
): void => {
  const { destinationHash, destinationAt, nameHash, second, protocol } = windows.segment;
  if (code === LOADS) {
    if (turn.fromInitiator) return;
    const client = open(windows, 'source', destinationHash, view, destinationAt);
    return blame(client, code, windows.segment.sourceHash, second);
  }
  if (!turn.fromInitiator) {
    if (code === COMMANDS && !turn.stray) blameClient(windows, view);
    return;
  }
  // A segment outside a connection may be spoofed.
  const kind = turn.stray ? ODDITIES : code;
  // A spoofed SYN is enough to appear inside a connection. Logs have no handshakes, and are judged by their responses.
  const isUnproven = !windows.isOfFlows && !turn.isProven && !turn.completed;
  if (isUnproven && sender !== undefined) sender.unprovenSecond = second;
  blame(sender, kind, code === SHELLS ? destinationHash : nameHash, second);
  // A datagram that claims a name does not exploit the host that sent the query.
  if (code === SHELLS || protocol === UDP) return;
  blame(receiver, kind, nameHash, second);
  const from = view.byteOffset + windows.segment.sourceAt;
  const by = new DataView(view.buffer.slice(from, from + 16));
  expose(windows.exposed, destinationHash, by, second);
};

/** Blames the sender of an exploit if the server connects to an unknown peer right afterwards. */
export const heedCallout = (windows: Windows, turn: Turn): void => {
  const { sourceHash, destinationHash, second, tcpFlags } = windows.segment;
  const asked = windows.exposed.get(sourceHash);
  if (asked === undefined || !turn.began || (tcpFlags & TCP_FLAG.syn) === 0) return;
  if (second - asked.second > OBEYS_WITHIN_S) return;
  if (areKnownPeers(windows)) return;
  blame(touchAgain(windows, asked.by), CALLOUTS, destinationHash, second);
};
