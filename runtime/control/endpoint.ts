/** Adapts a port of worker_threads to comlink. */
import type { MessagePort } from 'node:worker_threads';
import type { Endpoint } from 'comlink';

type Listener = (event: { readonly data: unknown }) => void;

/** `posted` is called after each message that is sent. */
export const endpoint = (port: MessagePort, posted?: () => void): Endpoint => {
  const listeners = new Map<unknown, (data: unknown) => void>();
  // comlink keeps an endpoint for as long as its proxy lives, and its listener holds the unanswered calls. Their callers hold the
  // proxy, so a thread that ended during a call would keep them, their messages and the whole system in memory for ever.
  port.once('close', () => {
    for (const relay of listeners.values()) port.off('message', relay);
    listeners.clear();
  });
  return {
    postMessage: (message, transfer) => {
      port.postMessage(message, (transfer ?? []) as never);
      posted?.();
    },
    addEventListener: (_type, listener) => {
      const call = 'handleEvent' in listener ? listener.handleEvent.bind(listener) : listener;
      const relay = (data: unknown): void => {
        // Arrays are not comlink's (thread/program-port.ts).
        if (!Array.isArray(data)) (call as Listener)({ data });
      };
      listeners.set(listener, relay);
      port.on('message', relay);
    },
    removeEventListener: (_type, listener) => {
      const relay = listeners.get(listener);
      if (relay === undefined) return;
      listeners.delete(listener);
      port.off('message', relay);
    },
    start: () => port.start(),
  };
};
