/**
 * Before Noise begins, both ends agree on it in the clear (multistream-select). libp2p reads those messages without a bound, and
 * throws an exception for each byte of a length that does not end. One megabyte from a stranger would hold the thread for seconds.
 */
import type { ConnectionEncrypter, MessageStream, Transport, Upgrader } from '@libp2p/interface';

/** An honest peer needs less than a tenth of this limit. */
const NEGOTIATION_BYTES_MAX = 1024;

/** Connections on which the Noise handshake has begun. Noise limits the size of its own messages. */
const negotiated = new WeakSet<MessageStream>();

/** Counts bytes by wrapping `dispatchEvent`. Adding a listener would make the connection emit its data before libp2p listens. */
const bounded = <Connection extends MessageStream>(connection: Connection): Connection => {
  const dispatch = connection.dispatchEvent.bind(connection);
  let bytes = 0;
  connection.dispatchEvent = (event: Event & { readonly data?: { byteLength: number } }) => {
    if (event.type !== 'message' || negotiated.has(connection)) return dispatch(event);
    bytes += event.data?.byteLength ?? 0;
    if (bytes <= NEGOTIATION_BYTES_MAX) return dispatch(event);
    connection.abort(new Error('the negotiation does not end'));
    return false;
  };
  return connection;
};

const bounding = (upgrader: Upgrader): Upgrader =>
  Object.assign(Object.create(upgrader) as Upgrader, {
    upgradeInbound: (connection, options) => upgrader.upgradeInbound(bounded(connection), options),
    upgradeOutbound: (connection, options) =>
      upgrader.upgradeOutbound(bounded(connection), options),
  } satisfies Partial<Upgrader>);

/** The node's encrypter must be wrapped with `endingNegotiation`, which lifts the limit when Noise begins. */
export const withShortNegotiation = (transport: Transport): Transport => {
  const { dial, createListener } = transport;
  return Object.assign(transport, {
    dial: (address, options) =>
      dial.call(transport, address, { ...options, upgrader: bounding(options.upgrader) }),
    createListener: (options) =>
      createListener.call(transport, { ...options, upgrader: bounding(options.upgrader) }),
  } satisfies Partial<Transport>);
};

export const endingNegotiation = <Extension>(
  encrypter: ConnectionEncrypter<Extension>,
): ConnectionEncrypter<Extension> => {
  const { secureInbound, secureOutbound } = encrypter;
  const ended = (connection: MessageStream): MessageStream => {
    negotiated.add(connection);
    return connection;
  };
  return Object.assign(encrypter, {
    secureInbound: (connection, options) =>
      secureInbound.call(encrypter, ended(connection), options),
    secureOutbound: (connection, options) =>
      secureOutbound.call(encrypter, ended(connection), options),
  } satisfies Partial<ConnectionEncrypter<Extension>>);
};
