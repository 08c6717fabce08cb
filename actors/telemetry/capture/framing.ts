/**
 * Splits capture files into frames. It reads libpcap (draft-ietf-opsawg-pcap: micro- and nanoseconds, both byte orders) and pcapng
 * (draft-ietf-opsawg-pcapng). The caller appends chunks, and takes frames until `take` asks for more input.
 */
import { pcapngFraming } from './pcapng.ts';
import { type ByteQueue, byteQueue, unread } from './queue.ts';

/** One captured frame: `captured` bytes of `view`, starting at `at`. The object is reused for the next frame. */
export type Frame = {
  view: DataView;
  at: number;
  captured: number;
  /** Length on the wire. */
  originalBytes: number;
  /** Link type (draft-ietf-opsawg-pcaplinktype). */
  link: number;
  timeUs: number;
};

export type Taken =
  | 'frame'
  /** A record that is no usable packet (unknown interface): counted as malformed. */
  | 'bad-record'
  /** A whole record has not come yet. */
  | 'more'
  /** What follows cannot be read as records any more. */
  | 'corrupt'
  | 'not-a-capture';

export type Framing = {
  readonly queue: ByteQueue;
  take(frame: Frame): Taken;
  /** The first 4 bytes are those of a capture. */
  begins(): boolean;
};

/** The longest frame that is accepted, which is libpcap's MAXIMUM_SNAPLEN. */
export const FRAME_BYTES_MAX = 262_144;
const FILE_HEADER_BYTES = 24;
const RECORD_HEADER_BYTES = 16;
/** Routers of AVM and some old kernels write interface, protocol and direction behind the usual header. */
const MODIFIED_HEADER_BYTES = 24;

export const newFrame = (): Frame => ({
  view: new DataView(new ArrayBuffer(0)),
  at: 0,
  captured: 0,
  originalBytes: 0,
  link: 0,
  timeUs: 0,
});

type Magic = { readonly little: boolean; readonly nanos: boolean; readonly headerBytes: number };

const reversed = (word: number): number => {
  const view = new DataView(new ArrayBuffer(4));
  view.setUint32(0, word, false);
  return view.getUint32(0, true);
};

/** Keyed by the first four bytes of the file, read as little-endian. */
const MAGICS: ReadonlyMap<number, Magic> = new Map(
  [
    { magic: 0xa1b2c3d4, nanos: false, headerBytes: RECORD_HEADER_BYTES },
    { magic: 0xa1b23c4d, nanos: true, headerBytes: RECORD_HEADER_BYTES },
    { magic: 0xa1b2cd34, nanos: false, headerBytes: MODIFIED_HEADER_BYTES },
  ].flatMap(({ magic, ...rest }): [number, Magic][] => [
    [magic, { little: true, ...rest }],
    [reversed(magic), { little: false, ...rest }],
  ]),
);

const pcapFraming = (queue: ByteQueue, magic: Magic): ((frame: Frame) => Taken | 'nothing') => {
  const { little, nanos, headerBytes } = magic;
  let link = -1;
  return (frame) => {
    if (link === -1) {
      if (unread(queue) < FILE_HEADER_BYTES) return 'more';
      link = queue.view.getUint32(queue.start + 20, little) & 0xffff;
      queue.start += FILE_HEADER_BYTES;
      // A capture without packets may be followed at once by the header of another.
      return 'nothing';
    }
    if (unread(queue) < headerBytes) return 'more';
    const at = queue.start;
    const captured = queue.view.getUint32(at + 8, little);
    if (captured > FRAME_BYTES_MAX) return 'corrupt';
    if (unread(queue) < headerBytes + captured) return 'more';
    const fraction = queue.view.getUint32(at + 4, little);
    frame.timeUs =
      queue.view.getUint32(at, little) * 1e6 + (nanos ? Math.floor(fraction / 1000) : fraction);
    frame.originalBytes = queue.view.getUint32(at + 12, little);
    frame.view = queue.view;
    frame.at = at + headerBytes;
    frame.captured = captured;
    frame.link = link;
    queue.start += headerBytes + captured;
    return 'frame';
  };
};

const SECTION_MAGIC = 0x0a0d0d0a;
const BYTE_ORDER_MAGIC = 0x1a2b3c4d;
/** The major version of the libpcap format since 1998. */
const VERSION = 2;

/** Whether a file header appears in place of a record, as in captures that were concatenated with `cat`. */
const isJoined = (queue: ByteQueue): boolean | 'more' => {
  if (unread(queue) < 4) return false;
  const { view, start } = queue;
  const word = view.getUint32(start, true);
  const magic = MAGICS.get(word);
  if (magic === undefined && word !== SECTION_MAGIC) return false;
  if (unread(queue) < FILE_HEADER_BYTES) return 'more';
  if (magic !== undefined) return view.getUint16(start + 4, magic.little) === VERSION;
  return [true, false].some((little) => view.getUint32(start + 8, little) === BYTE_ORDER_MAGIC);
};

/** Creates a parser that detects the format from the first bytes of the file. */
export const framing = (): Framing => {
  const queue = byteQueue();
  let take: ((frame: Frame) => Taken | 'nothing') | undefined;
  const begins = (): boolean => {
    if (unread(queue) < 4) return false;
    const magic = queue.view.getUint32(queue.start, true);
    return magic === SECTION_MAGIC || MAGICS.has(magic);
  };
  return {
    queue,
    begins,
    take: (frame) => {
      for (;;) {
        const joined = take !== undefined && isJoined(queue);
        if (joined === 'more') return joined;
        if (take === undefined || joined) {
          if (unread(queue) < 4) return 'more';
          const magic = queue.view.getUint32(queue.start, true);
          const classic = MAGICS.get(magic);
          if (classic !== undefined) take = pcapFraming(queue, classic);
          else if (magic === SECTION_MAGIC) take = pcapngFraming(queue);
          else return 'not-a-capture';
        }
        const taken = take(frame);
        if (taken !== 'nothing') return taken;
      }
    },
  };
};
