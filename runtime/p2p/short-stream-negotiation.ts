/**
 * Each stream begins with the same negotiation as a connection (see `short-negotiation.ts`), which libp2p reads without a bound.
 * A faulty peer has a valid key and may open any number of streams, so the bound is for all streams of a connection together.
 */
import type { MessageStream, Stream, StreamMuxer, StreamMuxerFactory } from '@libp2p/interface';

/** An honest peer opens one stream and accepts one, using about 100 bytes each. If it ever exhausts this budget, it redials. */
const NEGOTIATION_BYTES_MAX = 4096;
/** The fixed charge against the budget for each inbound stream, before it has sent any data. */
const STREAM_BYTES = 64;

/** Deducts bytes from the connection's budget. If the budget is exceeded, aborts the connection and returns false. */
type Spend = (bytes: number) => boolean;

/** Matches one length-prefixed protocol name, but not the other responses: the greeting, `na`, or a list ending in an empty line. */
const ACCEPTANCE = /^[\x80-\xff]?[^\x80-\xff]\/(?!multistream\/)[^\n]*\n$/;

/**
 * The peer may send data as soon as it receives the acceptance, while libp2p is still waiting for the connection to drain and has
 * not set `stream.protocol`. That data must not count against the budget.
 */
const watchAcceptance = (stream: Stream, onAccepted: () => void): void => {
  const send = stream.send;
  stream.send = (data) => {
    if (ACCEPTANCE.test(Buffer.from(data.subarray()).toString('latin1'))) {
      stream.send = send;
      onAccepted();
    }
    return send.call(stream, data);
  };
};

const bound = (stream: Stream, spend: Spend): void => {
  const dispatch = stream.dispatchEvent;
  const lift = (): void => {
    stream.dispatchEvent = dispatch;
  };
  if (stream.direction === 'inbound') watchAcceptance(stream, lift);
  stream.dispatchEvent = (event: Event & { readonly data?: { byteLength: number } }) => {
    if (stream.protocol !== '') lift();
    else if (event.type === 'message' && !spend(event.data?.byteLength ?? 0)) return false;
    return dispatch.call(stream, event);
  };
};

const bounding = (muxer: StreamMuxer, connection: MessageStream): StreamMuxer => {
  let bytesLeft = NEGOTIATION_BYTES_MAX;
  const spend: Spend = (bytes) => {
    bytesLeft -= bytes;
    if (bytesLeft < 0) connection.abort(new Error('the negotiation of streams does not end'));
    return bytesLeft >= 0;
  };
  const dispatch = muxer.dispatchEvent.bind(muxer);
  muxer.dispatchEvent = (event: Event & { readonly detail?: Stream }) => {
    if (event.type !== 'stream' || event.detail === undefined) return dispatch(event);
    bound(event.detail, spend);
    return spend(STREAM_BYTES) && dispatch(event);
  };
  const create = muxer.createStream.bind(muxer);
  muxer.createStream = async (options) => {
    const stream = await create(options);
    bound(stream, spend);
    return stream;
  };
  return muxer;
};

export const withShortStreamNegotiation = (factory: StreamMuxerFactory): StreamMuxerFactory => {
  const create = factory.createStreamMuxer.bind(factory);
  return Object.assign(factory, {
    createStreamMuxer: (connection: MessageStream) => bounding(create(connection), connection),
  });
};
