/**
 * The reasons for an accusation, as values and limits. The first value has reached its limit, and a limit of 0 means that there is
 * none.
 */
import { unreachable } from '#proto/result.ts';
import { GAP_SPREAD_MAX, type Regular, SIZE_SPREAD_MAX } from './callbacks.ts';
import { CONTROL_SIGNS, type Grasp } from './control.ts';
import { POINTS_MIN } from './doubts.ts';
import { SLOW_GUESSES } from './guesses.ts';
import { type Host, SUSPICIONS } from './hosts.ts';
import { KNOCKS } from './knocks.ts';
import type { Led } from './leads.ts';
import { MAIL_SERVERS } from './mailings.ts';
import { type Channel, LOST_DOMAINS, type Search } from './names.ts';
import { TAKEN_BYTES } from './open-stores.ts';
import { type Order, PATHS_MIN, SAME_ANSWERS, SAME_SHARE_MIN } from './orders.ts';
import { PING_BYTES } from './pings.ts';
import { type Point, sumOf } from './points.ts';
import { STEADY_PARTS } from './resolver-tunnels.ts';
import type { SamePage } from './same-page.ts';
import { HOSTS_MIN, SHARES_MIN } from './spread.ts';
import type { Strange } from './strange-keys.ts';
import { STRANGE_NETWORKS } from './strangers.ts';
import { SWARM_PEERS } from './swarm.ts';
import { THEFT_POINTS } from './thefts.ts';
import { DIRECTION_TIMES, PAST_TIMES, type Upload } from './uploads.ts';

export type Reason = { readonly feature: string; readonly value: number; readonly limit: number };

export type Reasons = readonly [Reason, ...Reason[]];

const reason = (feature: string, value: number, limit: number): Reason => ({
  feature: `habit.${feature}`,
  value: Number(value.toPrecision(4)),
  limit,
});

export const ofCallbacks = ({ calls, callsMin, gapS, gapSpread, sizeSpread }: Regular): Reasons => [
  reason('calls', calls, callsMin),
  reason('gapSeconds', gapS, 0),
  reason('gapSpread', gapSpread, GAP_SPREAD_MAX),
  reason('sizeSpread', sizeSpread, SIZE_SPREAD_MAX),
];

export const ofUpload = (upload: Upload, minBytes: number): Reasons => [
  reason('uploadBytes', upload.upBytes, minBytes),
  reason('uploadPerPast', upload.upBytes / Math.max(1, upload.pastBytes), PAST_TIMES),
  reason('uploadPerDownload', upload.upBytes / Math.max(1, upload.downBytes), DIRECTION_TIMES),
];

export const ofSpread = (hosts: number, { suspectFor }: Host): Reasons => [
  reason('administered', hosts, HOSTS_MIN),
  reason(`suspect.${suspectFor}`, SUSPICIONS.indexOf(suspectFor), 0),
];

export const ofChannel = (channel: Channel): Reasons => [
  reason(channel.isTold ? 'answerBytes' : 'nameBytes', channel.bytes, channel.bytesMin),
  reason(`domain.${channel.domain}`, channel.questions, 0),
  reason('unusualQuestions', channel.unusualShare, 0),
];

export const ofSearch = ({ domains, lostShare }: Search): Reasons => [
  reason('lostDomains', domains, LOST_DOMAINS),
  reason('lostShare', lostShare, 0),
];

/** A sign that is either present or absent, and has no measured value. */
const sign = (feature: string, isSeen: boolean): Reason[] =>
  isSeen ? [reason(feature, 1, 0)] : [];

export const ofOrder = (order: Order): Reasons => {
  switch (order.kind) {
    case 'madeUp':
      return [
        reason('madeUpAddresses', order.addresses, 1),
        ...sign('numberedServer', order.isNumbered),
        ...sign('oddPort', order.isOddPort),
      ];
    case 'program':
      return [reason(order.isDisguised ? 'disguisedProgram' : 'numberedProgram', 1, 1)];
    case 'reports':
      return [reason('blindReports', order.reports, order.reportsMin)];
    case 'pushed':
      return [reason('pushedProgram', 1, 1)];
    case 'chat':
      return [reason('hiddenChat', 1, 1)];
    case 'herd':
      return [reason('herdedOrders', 1, 1)];
    case 'tells':
      return [reason('toldMachine', 1, 1)];
    case 'sameAnswers':
      return [
        reason('sameAnswers', order.answers, SAME_ANSWERS * SAME_SHARE_MIN),
        reason('askedPaths', order.paths, PATHS_MIN),
      ];
    default:
      return unreachable(order);
  }
};

export const ofShares = (hosts: number): Reasons => [reason('adminShares', hosts, SHARES_MIN)];

export const ofPages = ({ servers, serversMin }: SamePage): Reasons => [
  reason('samePage', servers, serversMin),
];

export const AFTER_PROGRAM: Reasons = [reason('afterProgram', 1, 1)];

export const ofLed = ({ kind, count, countMin }: Led): Reasons => [
  reason(kind === 'orders' ? 'obeyedOrders' : 'tinyPulses', count, countMin),
];

export const ofKeys = ({ calls, callsMin, isNameless, isOddPort }: Strange): Reasons => [
  reason('strangeKeys', calls, callsMin),
  ...sign('namelessServer', isNameless),
  ...sign('oddTlsPort', isOddPort),
];

export const ofGuesses = (logins: number): Reasons => [reason('slowGuesses', logins, SLOW_GUESSES)];

export const ofGrasp = (grasp: Grasp): Reasons => [
  reason('controlSigns', grasp.signs, CONTROL_SIGNS),
  ...sign('broughtFile', grasp.brought),
  ...sign('askedServices', grasp.ordered),
  ...sign('ranMethod', grasp.runs),
  ...sign('ranOnce', grasp.once),
  ...sign('leftObject', grasp.leaves),
  ...sign('calledBack', grasp.calledBack),
  ...sign('remoteShell', grasp.shell),
  ...sign('plantedProgram', grasp.planted),
];

export const ofStrangers = (networks: number): Reasons => [
  reason('strangeNetworks', networks, STRANGE_NETWORKS),
];

const ofPoints = (feature: string, points: readonly Point[], pointsMin: number): Reasons => [
  reason(feature, sumOf(points), pointsMin),
  ...points.map((one) => reason(`doubt.${one.name}`, one.points, 0)),
];

export const ofDoubts = (points: readonly Point[]): Reasons =>
  ofPoints('doubts', points, POINTS_MIN);

export const ofTheft = (points: readonly Point[]): Reasons =>
  ofPoints('theftDoubts', points, THEFT_POINTS);

export const ofSwarm = (peers: number): Reasons => [reason('swarm', peers, SWARM_PEERS)];

export const ofPings = (bytes: number): Reasons => [reason('pingBytes', bytes, PING_BYTES)];

export const ofMailing = (servers: number): Reasons => [
  reason('mailServers', servers, MAIL_SERVERS),
];

export const ofKnocks = (sites: number): Reasons => [reason('knocks', sites, KNOCKS)];

export const ofTaking = (bytes: number): Reasons => [reason('takenBytes', bytes, TAKEN_BYTES)];

export const PUT_OUTSIDE: Reasons = [reason('putOutside', 1, 1)];

export const ofTunnel = (parts: number): Reasons => [
  reason('steadyQuestions', parts, STEADY_PARTS),
];

export const ASKED_DROP_PLACE: Reasons = [reason('askedDropPlace', 1, 1)];
