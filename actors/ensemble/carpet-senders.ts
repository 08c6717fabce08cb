/**
 * Each sender of carpet bombing looks like a horizontal scanner, seconds before the flood reaches its limit. One of them cannot be told
 * from a scanner by then, but a crowd that sends the same probes to one network at the rate of a flood can.
 */
import { hex } from '#proto/bytes.ts';
import { type Lru, peek, touch } from '#proto/lru.ts';
import { isInternalAt } from '#proto/private-networks.ts';
import type { Threat } from '#proto/threats.ts';
import { DECOYS_MAX, unasked } from '#proto/unsolicited.ts';
import { NETWORK_SPAN_MS, networkOf, WINDOW } from '#proto/window.ts';
import type { Pending } from './batches.ts';
import { isProven, type Subject } from './subjects.ts';

const { get, address, size, offset } = WINDOW;

/** The rule `carpet_bombing` reports this rate once it has lasted for a whole window. */
const PER_SECOND_MIN = 1_330;
/** The window of a network is written once a second, and those of its senders also in between. */
const LAG_MS = 2_000;
const NETWORKS_MAX = 256;
const KINDS_MAX = 16;

type Carpet = {
  /** The unsolicited packets and the end of the network's newest window. */
  readonly packets: number;
  readonly lastMs: number;
  readonly isFast: boolean;
  /** By protocol and port, the first sources that were taken for scanners. */
  readonly scanners: Map<string, Set<string>>;
};

export type Carpets = Lru<string, Carpet>;

const keyOf = (host: Uint8Array): string => hex(networkOf(host).address);

const carpetAt = (carpets: Carpets, key: string, atMs: number): Carpet | undefined => {
  const known = peek(carpets, key);
  return known !== undefined && Math.abs(atMs - known.lastMs) <= LAG_MS ? known : undefined;
};

/** Records the window of a network. */
export const noteCarpet = (carpets: Carpets, view: DataView, row: number): void => {
  const key = keyOf(address.address(view, row));
  const [packets, lastMs] = [unasked(view, row), get.lastMs(view, row)];
  const before = carpetAt(carpets, key, lastMs);
  const isFast =
    packets - (before?.packets ?? 0) >= PER_SECOND_MIN ||
    packets >= (PER_SECOND_MIN * NETWORK_SPAN_MS) / 1000;
  const scanners = before?.scanners ?? new Map<string, Set<string>>();
  touch(carpets, key, { packets, lastMs, isFast, scanners }, NETWORKS_MAX);
};

/**
 * Counts a seeming horizontal scanner, and returns whether it is part of a flood. The first ones never are, so that a scan
 * among decoys is reported, and so is a burst that ends below the limit of a flood.
 */
export const joinsCarpet = (
  carpets: Carpets,
  { aggregates: view, flows, home }: Pending,
  subjectRow: number,
  threat: Threat,
  subject: Subject,
): boolean => {
  const { kind, source, target, protocol, ports, lastMs } = subject;
  if (threat !== 'port_scan' || kind !== 'window' || source === '' || target !== '') return false;
  if (isProven(threat, subject) || subject.proof.handshakeShare > 0) return false;
  const row = subjectRow - flows;
  const carpet = carpetAt(carpets, keyOf(address.topPeer(view, row)), lastMs);
  if (carpet === undefined) return false;
  if (isInternalAt(home, view, row * size + offset.address, row * size + offset.topPeer))
    return false;
  const probe = `${protocol}|${ports.join()}`;
  const alike = carpet.scanners.get(probe) ?? new Set<string>();
  if (carpet.scanners.size < KINDS_MAX) carpet.scanners.set(probe, alike);
  if (alike.size < DECOYS_MAX) alike.add(source);
  return carpet.isFast && !alike.has(source);
};
