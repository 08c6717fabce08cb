/**
 * Streams between nodes of one process, as libp2p gives them: a stream for each direction, frames in order, a queue that outlives
 * the stream, and at its end frames that are lost, or one that has arrived and is sent again. The test cuts and mends them.
 */
import type { openNetwork } from '#runtime/p2p/network.ts';
import type { ChannelSettings } from '#runtime/remote/channels.ts';
import type { Random } from '#test/kit/simulator/random.ts';

type Stream = { isUp: boolean; isTold: boolean; queue: Uint8Array[]; isMoving: boolean };
/** One life of a node. */
type End = {
  readonly settings: Omit<ChannelSettings, 'onRead'>;
  readonly streams: Map<string, Stream>;
};

/** Turns of the event loop. */
export const turns = async (count: number): Promise<void> => {
  for (let k = 0; k < count; k++) await new Promise((resolve) => setImmediate(resolve));
};

export const fakeNetwork = (chance: Random) => {
  const ends = new Map<string, End>();

  const move = async (from: string, to: string, end: End): Promise<void> => {
    const stream = end.streams.get(to)!;
    if (stream.isMoving) return;
    stream.isMoving = true;
    while (stream.isUp && stream.queue.length > 0 && ends.get(from) === end) {
      await turns(chance.int(0, 2));
      if (stream.isUp) ends.get(to)?.settings.onFrame(from, stream.queue.shift()!, '');
    }
    stream.isMoving = false;
  };
  const open =
    (name: string): typeof openNetwork =>
    async (settings) => {
      const streams = new Map(
        settings.peers.map(({ id }): [string, Stream] => [
          id,
          { isUp: false, isTold: false, queue: [], isMoving: false },
        ]),
      );
      const end: End = { settings, streams };
      ends.set(name, end);
      return {
        send: (to, frame) => {
          if (ends.get(name) !== end) return;
          streams.get(to)!.queue.push(frame.slice());
          void move(name, to, end);
        },
        broadcast: () => {},
        connected: () => [],
        close: async () => {},
      };
    };
  /** Ends the stream from one to the other; its sender learns that later. */
  const cut = async (from: string, to: string): Promise<void> => {
    const end = ends.get(from);
    const stream = end?.streams.get(to);
    if (end === undefined || stream === undefined || !stream.isUp) return;
    stream.isUp = false;
    const [first] = stream.queue;
    const fate = chance.int(0, 2);
    if (first !== undefined && fate === 0) ends.get(to)?.settings.onFrame(from, first, '');
    if (fate === 1) stream.queue.splice(0, chance.int(1, 3)); // gone from here, and never there
    await turns(chance.int(0, 8));
    if (!stream.isTold || ends.get(from) !== end) return;
    stream.isTold = false;
    end.settings.onPeer(to, false);
  };
  const mend = async (from: string, to: string): Promise<void> => {
    const end = ends.get(from);
    const stream = end?.streams.get(to);
    if (end === undefined || stream === undefined || stream.isUp || stream.isTold) return;
    if (!ends.has(to)) return;
    await turns(chance.int(0, 4));
    if (stream.isUp || stream.isTold || ends.get(from) !== end || !ends.has(to)) return;
    stream.isUp = true;
    stream.isTold = true;
    end.settings.onPeer(to, true);
    void move(from, to, end);
  };
  return {
    open,
    cut,
    mend,
    congest: (from: string, to: string, isCongested: boolean): void =>
      ends.get(from)!.settings.onCongested?.(to, isCongested),
    /** The node has ended, with whatever it had to send. */
    end: (name: string): Promise<unknown> => {
      const others = [...ends.keys()].filter((other) => other !== name);
      ends.delete(name);
      return Promise.all(others.map((other) => cut(other, name)));
    },
  };
};
