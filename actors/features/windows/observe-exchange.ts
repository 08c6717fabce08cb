/** Adds a request and its response to the windows, for logs that record them separately from their connection. */
import { EXCHANGE, intrusionCodeOf } from '#proto/exchange.ts';
import { FLOW, PACKET_MARK, SPEECH } from '#proto/flow-batch.ts';
import { TCP } from '#proto/ip.ts';
import { noteAnswerSize } from './answer-sizes.ts';
import { countBot } from './bots.ts';
import { C, plus } from './counters.ts';
import { countPorts } from './dealings.ts';
import { readEnds } from './flow-facts.ts';
import type { Host } from './host.ts';
import { heedIntrusion } from './intrusions.ts';
import { countTurn } from './observe.ts';
import { advanceToTold, countPeer, hostOf } from './observe-flow.ts';
import { noteLoggedRepeat, noteToldSizes } from './repeats.ts';
import { noteClient, noteUnanswered } from './shared-address.ts';
import { noteTold } from './told-services.ts';
import { clearTurn, isWeb, type Turn } from './turn.ts';
import { burst, type Windows } from './windows.ts';

/** Writes into `turn` what the packets of the request and of its answer would have done. */
const readTurn = (turn: Turn, columns: DataView, row: number): void => {
  const bits = FLOW.get.exchange(columns, row);
  const is = (bit: number): boolean => (bits & bit) !== 0;
  const loginHash = FLOW.get.loginHash(columns, row);
  clearTurn(turn);
  turn.fromInitiator = turn.asked = true;
  turn.speech = is(EXCHANGE.web) ? SPEECH.webRequest : SPEECH.other;
  turn.readBytes = FLOW.get.payloadBytes(columns, row);
  turn.pages = Number(is(EXCHANGE.page)) - Number(is(EXCHANGE.passedOn));
  turn.isSentToLogin = is(EXCHANGE.sentToLogin);
  if (is(EXCHANGE.missing) || turn.isSentToLogin) {
    turn.refusedRequest = FLOW.get.nameHash(columns, row);
  }
  if (is(EXCHANGE.refusedForm)) turn.refusedForm = loginHash;
  if (is(EXCHANGE.refusedLogin)) {
    turn.refusedLogins = 1;
    turn.guess = loginHash;
  }
};

/** The request counts as a packet, because its connection may be logged minutes later. The peer's address is at `peerAt`. */
const count = (
  windows: Windows,
  host: Host,
  columns: DataView,
  peerAt: number,
  peerHash: number,
): void => {
  const { protocol, sourcePort, destinationPort, second } = windows.segment;
  plus(host, C.packets);
  plus(host, protocol === TCP ? C.tcpPackets : C.udpPackets);
  countTurn(windows, host, windows.connections.turn, destinationPort);
  countPorts(host, sourcePort, destinationPort, protocol, second);
  countPeer(host, columns, peerAt, peerHash, second);
  burst(windows, host);
};

/** Adds row `row` of `columns` (FLOW records). */
export const observeExchange = (windows: Windows, columns: DataView, row: number): void => {
  windows.isOfFlows = true;
  windows.isInMinutes = false;
  if (!advanceToTold(windows, columns, row)) return;
  const { segment: p, connections } = windows;
  const bits = FLOW.get.exchange(columns, row);
  readEnds(p, columns, row);
  p.second = windows.moment.second;
  p.payloadBytes = 0;
  p.nameHash = FLOW.get.nameHash(columns, row);
  p.asksHome = (bits & EXCHANGE.homePage) !== 0;
  p.webMarks = (bits & EXCHANGE.passedOn) === 0 ? 0 : PACKET_MARK.passedOn;
  readTurn(connections.turn, columns, row);
  noteTold(windows);
  const intrusion = intrusionCodeOf(bits);
  const client = hostOf(windows, 'source', columns, intrusion > 0);
  const server = hostOf(windows, 'destination', columns, intrusion > 0);
  if (intrusion > 0) heedIntrusion(windows, columns, intrusion, connections.turn, client, server);
  if (client !== undefined) {
    noteClient(client, p, connections.turn, columns);
    noteAnswerSize(client, connections.turn, p.second);
    noteLoggedRepeat(client.repeats, p, connections.turn, FLOW.get.domainHead(columns, row));
    noteToldSizes(client.repeats, p, FLOW.get.nameBytes(columns, row), connections.turn.readBytes);
    if (isWeb(connections.turn) && connections.turn.readBytes === 0)
      noteUnanswered(client, p.second);
    count(windows, client, columns, p.destinationAt, p.destinationHash);
  }
  if (server === undefined) return;
  if (client !== undefined) countBot(windows, columns, client, server, connections.turn);
  count(windows, server, columns, p.sourceAt, p.sourceHash);
};
