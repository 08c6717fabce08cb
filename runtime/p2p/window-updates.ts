/**
 * yamux sends a window update after each frame read, which costs both sides as much as a small frame. This module combines the
 * updates until the sender could soon need the credit (github.com/hashicorp/yamux/blob/master/spec.md).
 */
import type { MessageStream, StreamMuxerFactory } from '@libp2p/interface';

/** An update is sent at a quarter of a stream's initial window. The rest of the window is enough for the sender to continue. */
const TOLD_BYTES = 64 << 10;
const FRAME_BYTES = 12;
const WINDOW_UPDATE = 1;

const gathering = (connection: MessageStream): MessageStream => {
  const send = connection.send.bind(connection);
  /** Window credit that has not been announced to the sender yet, by stream id. */
  const untold = new Map<number, number>();
  connection.send = (data) => {
    if (data.byteLength !== FRAME_BYTES) return send(data);
    const frame = data.subarray();
    const view = new DataView(frame.buffer, frame.byteOffset, FRAME_BYTES);
    const [type, flags, stream] = [view.getUint8(1), view.getUint16(2), view.getUint32(4)];
    if (type !== WINDOW_UPDATE) return send(frame);
    const bytes = view.getUint32(8) + (untold.get(stream) ?? 0);
    // An update with flags also opens or closes the stream, so it is never delayed.
    if (flags === 0 && bytes < TOLD_BYTES) {
      untold.set(stream, bytes);
      return true;
    }
    untold.delete(stream);
    view.setUint32(8, bytes);
    return send(frame);
  };
  return connection;
};

export const withFewWindowUpdates = (muxer: StreamMuxerFactory): StreamMuxerFactory => {
  const create = muxer.createStreamMuxer.bind(muxer);
  return Object.assign(muxer, {
    createStreamMuxer: (connection: MessageStream) => create(gathering(connection)),
  });
};
