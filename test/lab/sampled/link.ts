/** A link with up to millions of packets a second, as a router samples it. Only the samples are generated. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, type LabPacket, TCP, UDP } from '../packet.ts';
import { ephemeral, type Scene } from '../scene.ts';

export type Link = Scene & {
  /** One packet in this many is sampled. */
  readonly sampling: number;
  readonly server: Address;
};

export type Sample = Omit<LabPacket, 'timeUs'>;

/** Seconds from the beginning of the scene. */
export type Span = readonly [from: number, to: number];

/** The sensor has watched the link for four minutes when a flood or another change begins. */
export const CHANGE_S = 250;
export const BEFORE: Span = [0, CHANGE_S];
export const AFTER: Span = [CHANGE_S, CHANGE_S + 130];
export const ALWAYS: Span = [0, AFTER[1]];

/** Adds the samples of `perSecond` real packets a second. They arrive at random, as a Poisson process. */
export const sample = (
  link: Link,
  [from, to]: Span,
  perSecond: number,
  next: () => Sample,
): void => {
  const { rng, sampling, packets, beganUs } = link;
  const gapS = (): number => (-Math.log(1 - rng.unit()) * sampling) / perSecond;
  for (let atS = from + gapS(); atS < to; atS += gapS())
    packets.push({ ...next(), timeUs: beganUs + Math.round(atS * 1e6) });
};

/** `count` packets in each round of a conversation, to the server or from it. */
export type Part = readonly [way: 'in' | 'out', count: number, content: Partial<Sample>];

export type Service = {
  readonly protocol: number;
  /** The port of the server, or that of its peers if it is their client. */
  readonly port: number;
  readonly isClient?: boolean;
  /** The number of peers with one long conversation each. Without it, no two samples are of the same conversation. */
  readonly peers?: number;
  readonly parts: readonly Part[];
};

/** Adds conversations in which the server receives `perSecond` packets a second. */
export const serve = (link: Link, span: Span, perSecond: number, service: Service): void => {
  const { rng, outside, server } = link;
  const { protocol, port, isClient, peers = 0, parts } = service;
  const hasPorts = protocol === TCP || protocol === UDP;
  const fresh = () => ({ peer: outside(), high: hasPorts ? ephemeral(rng) : 0 });
  const known = Array.from({ length: peers }, fresh);
  const received = parts.reduce((sum, [way, count]) => sum + (way === 'in' ? count : 0), 0);
  for (const [way, count, content] of parts) {
    sample(link, span, (perSecond * count) / received, () => {
      const { peer, high } = peers > 0 ? known[rng.between(0, peers - 1)]! : fresh();
      const [own, other] = isClient ? [high, port] : [port, high];
      return way === 'in'
        ? { protocol, from: peer, to: server, fromPort: other, toPort: own, ...content }
        : { protocol, from: server, to: peer, fromPort: own, toPort: other, ...content };
    });
  }
};

const { syn, ack, psh, fin } = TCP_FLAG;

/** A connection that fetches `segments` full segments. */
export const fetching = (segments: number): readonly Part[] => [
  ['in', 1, { flags: syn }],
  ['out', 1, { flags: syn | ack }],
  ['in', 1, { flags: ack | psh, payload: 400 }],
  ['out', 1, { flags: ack }],
  ['out', segments, { flags: ack, payload: 1_400 }],
  ['in', 2 + segments / 2, { flags: ack }],
  ['in', 1, { flags: ack | fin }],
  ['out', 1, { flags: ack | fin }],
];

export const WEB: Service = { protocol: TCP, port: 443, parts: fetching(20) };
