/** A channel between a test and actors on any thread. They only need to share its name. */
import { BroadcastChannel, MessagePort } from 'node:worker_threads';

/**
 * On its first event in each thread, a BroadcastChannel loads Node's HTTP client, which defines `MessageEvent`. To avoid that,
 * the listener is attached to the channel's internal port, which delivers the raw data.
 */
export const openChannel = <T>(name: string, hear: (data: T) => void): BroadcastChannel => {
  const channel = new BroadcastChannel(name);
  const port = Object.getOwnPropertySymbols(channel)
    .map((key): unknown => Reflect.get(channel, key))
    .find((value) => value instanceof MessagePort);
  if (port === undefined) throw new Error('the channels of this Node have no port inside');
  port.removeAllListeners('message').on('message', hear);
  return channel;
};
