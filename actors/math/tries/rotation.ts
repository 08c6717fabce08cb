/**
 * Detects scans whose source address rotates within an IPv6 /64, all of which one machine can use. No address sends enough for a
 * window, so the failed attempts are counted for the network.
 */
import { FLOW, flowHandshake } from '#proto/flow-batch.ts';
import { CLIENT_PORT_FROM, isV4At } from '#proto/ip.ts';
import { addressAt, digitsAt } from '#proto/known-addresses.ts';
import { isInternalAt, mayBeTranslated } from '#proto/private-networks.ts';
import { isAttempt } from '../habits/attempts.ts';
import { type Home, isHome } from '../habits/home.ts';
import { type Kept, keptAt, newKept, settleAt } from '../habits/kept.ts';
import { UNUSABLE } from './in-vain.ts';

type Rotation = {
  sinceS: number;
  /** Hashes of the addresses that have failed, and of the pairs of host and port at which they did. */
  readonly sources: number[];
  readonly services: number[];
  points: number;
};

/** By the networks of the source and the target. */
export type Rotations = Kept<Rotation>;
const NETWORKS_MAX = 4_096;
export const newRotations = (): Rotations => newKept(NETWORKS_MAX);

const WITHIN_S = 600;
/** A flood of a whole network begins like a scan, and repeats itself within this time. */
const LASTS_MIN_S = 1;
export const ROTATED_SERVICES = 20;
const SERVICES_KEPT = 256;
const SOURCES_MIN = 10;
/** A scanner moves on, with a retry at most. Clients succeed or keep retrying, and half of a flood's random ports are ephemeral. */
const POINTS = { fresh: 2, repeated: -1, served: -4, ephemeral: -8 } as const;
/** Browsers try many addresses of one CDN, and give up after one SYN if IPv4 works. */
const BROWSED_PORTS: ReadonlySet<number> = new Set([80, 443]);
const PROBE_PACKETS_MAX = 2;
const NETWORK_DIGITS = 16;

const { get, size, offset } = FLOW;

const hashOf = (view: DataView, at: number, port: number): number =>
  Math.imul(Math.imul(view.getInt32(at + 8), 0x9e3779b1) ^ view.getInt32(at + 12), 0x85ebca6b) ^
  port;

const isAdded = (hashes: number[], hash: number, countMax: number): boolean =>
  hashes.length < countMax && !hashes.includes(hash) && hashes.push(hash) > 0;

const isOfStranger = (home: Home, view: DataView, from: number, to: number): boolean =>
  !isV4At(view, from) &&
  !mayBeTranslated(view, from) &&
  !isInternalAt(home.named, view, from, to) &&
  !isHome(home, addressAt(view, from));

const pointsOf = ({ sources, services }: Rotation, view: DataView, row: number): number => {
  const port = get.destinationPort(view, row);
  const handshake = flowHandshake(view, row);
  if (handshake === 'complete' || get.payloadBytes(view, row) > 0) return POINTS.served;
  if (port >= CLIENT_PORT_FROM) return POINTS.ephemeral;
  const sent = get.forwardPackets(view, row);
  if (sent > PROBE_PACKETS_MAX) return POINTS.repeated;
  // A half-open health check resets the connection that was accepted.
  if (sent > 1 && get.packets(view, row) > sent) return 0;
  // A segment without a SYN may end a connection that the sensor has forgotten.
  if (handshake === 'none' || BROWSED_PORTS.has(port)) return 0;
  const service = hashOf(view, row * size + offset.destination, port);
  if (!isAdded(services, service, SERVICES_KEPT)) return POINTS.repeated;
  isAdded(sources, hashOf(view, row * size + offset.source, 0), SOURCES_MIN);
  return POINTS.fresh;
};

/** Returns the number of services that the network of this TCP flow's source has failed to reach, if it reaches the limit. */
export const tryFromNetwork = (
  rotations: Rotations,
  home: Home,
  view: DataView,
  row: number,
  vectors: Float32Array,
): number | undefined => {
  const from = row * size + offset.source;
  const to = row * size + offset.destination;
  if (!isOfStranger(home, view, from, to)) return undefined;
  if ((get.marks(view, row) & UNUSABLE) !== 0 || !isAttempt(view, row, vectors)) return undefined;
  const key =
    digitsAt(view, from).slice(0, NETWORK_DIGITS) + digitsAt(view, to).slice(0, NETWORK_DIGITS);
  const atS = get.firstUs(view, row) / 1e6;
  const begin = (): Rotation => ({ sinceS: atS, sources: [], services: [], points: 0 });
  const rotation = keptAt(rotations, key, begin);
  if (Math.abs(atS - rotation.sinceS) > WITHIN_S) Object.assign(rotation, begin());
  const points = pointsOf(rotation, view, row);
  rotation.points += points;
  const { sinceS, sources, services } = rotation;
  if (sources.length > 1) settleAt(rotations, key);
  if (points === POINTS.served || rotation.points < ROTATED_SERVICES) return undefined;
  const isWide = sources.length >= SOURCES_MIN && services.length >= ROTATED_SERVICES;
  return isWide && atS - sinceS >= LASTS_MIN_S ? services.length : undefined;
};
