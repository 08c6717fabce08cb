/** A channel between a test and actors on any thread, which know of each other only its name. */
import { BroadcastChannel, MessagePort } from 'node:worker_threads';

/**
 * For its first event a BroadcastChannel loads Node's HTTP client, which is where `MessageEvent` lives, in every
 * thread anew. So the listener is put on the port inside the channel, which hands on the bare data.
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
