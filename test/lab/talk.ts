/** Generates TCP connections and UDP exchanges with realistic sequence numbers and timing. */
import { TCP_FLAG } from '#proto/flow-batch.ts';
import { type Address, TCP, UDP } from './packet.ts';
import { ephemeral, type Scene } from './scene.ts';

const { syn, ack, psh, fin, rst } = TCP_FLAG;
export type Side = 'client' | 'server';

export type Ends = {
  readonly client: Address;
  readonly server: Address;
  readonly port: number;
  readonly clientPort?: number;
  readonly atUs: number;
  readonly tripUs?: number;
  /** The maximum segment payload. Raise it to simulate a network card that merges segments. */
  readonly segmentBytes?: number;
};

export type Talk = {
  /** Time of the next packet. */
  nowUs(): number;
  wait(us: number): void;
  open(): void;
  /** `text`: what the payload begins with. */
  say(side: Side, bytes: number, text?: string): void;
  close(side: Side): void;
  reset(side: Side): void;
};

const SEGMENT_BYTES = 1_448;

export const talk = (scene: Scene, ends: Ends): Talk => {
  const { rng } = scene;
  const { client, server, port, clientPort = ephemeral(rng), segmentBytes = SEGMENT_BYTES } = ends;
  const tripUs = ends.tripUs ?? Math.min(250_000, rng.around(15_000, 0.8));
  const next = { client: rng.between(1, 4e9), server: rng.between(1, 4e9) };
  let nowUs = ends.atUs;
  const put = (side: Side, flags: number, payload = 0, text?: string): void => {
    const isClient = side === 'client';
    const other: Side = isClient ? 'server' : 'client';
    scene.packets.push({
      timeUs: Math.round(nowUs),
      from: isClient ? client : server,
      to: isClient ? server : client,
      fromPort: isClient ? clientPort : port,
      toPort: isClient ? port : clientPort,
      protocol: TCP,
      flags,
      payload,
      text,
      sequence: next[side],
      acknowledgement: (flags & ack) === 0 ? 0 : next[other],
    });
    next[side] = (next[side] + payload + ((flags & (syn | fin)) === 0 ? 0 : 1)) % 2 ** 32;
    nowUs += rng.between(5, 60);
  };
  const travel = (): void => {
    nowUs += (tripUs / 2) * (0.9 + 0.2 * rng.unit());
  };
  const other = (side: Side): Side => (side === 'client' ? 'server' : 'client');
  return {
    nowUs: () => nowUs,
    wait: (us) => {
      nowUs += us;
    },
    open: () => {
      put('client', syn);
      travel();
      put('server', syn | ack);
      travel();
      put('client', ack);
    },
    say: (side, bytes, text) => {
      for (let left = bytes, n = 1; left > 0; left -= segmentBytes, n += 1) {
        const isLast = left <= segmentBytes;
        put(side, isLast ? ack | psh : ack, Math.min(left, segmentBytes), n === 1 ? text : '');
        if (isLast || n % 8 === 0) {
          travel();
          put(other(side), ack);
        }
      }
    },
    close: (side) => {
      put(side, fin | ack);
      travel();
      put(other(side), fin | ack);
      travel();
      put(side, ack);
    },
    reset: (side) => put(side, rst | ack),
  };
};

/** Adds a UDP request of `question` bytes, and a response of `answer` bytes unless that is 0. */
export const ask = (scene: Scene, ends: Ends, question: number, answer: number): void => {
  const { rng, packets } = scene;
  const { client, server, port, clientPort = ephemeral(rng), atUs, tripUs = 12_000 } = ends;
  const there = { from: client, to: server, fromPort: clientPort, toPort: port };
  const back = { from: server, to: client, fromPort: port, toPort: clientPort };
  packets.push({ ...there, timeUs: Math.round(atUs), protocol: UDP, payload: question });
  if (answer === 0) return;
  const timeUs = Math.round(atUs + tripUs * (0.9 + 0.3 * rng.unit()));
  packets.push({ ...back, timeUs, protocol: UDP, payload: answer });
};
