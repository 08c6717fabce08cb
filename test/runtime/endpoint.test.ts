/** The ports over which threads call each other. */
import { once } from 'node:events';
import { MessageChannel } from 'node:worker_threads';
import { type Remote, wrap } from 'comlink';
import { expect, test } from 'vitest';
import { endpoint } from '#runtime/control/endpoint.ts';
import { ownHeap } from '#runtime/thread/quiet-garbage.ts';

type Calls = { unanswered(): void };

/** Like the main thread's handle on a thread, it waits for an answer and holds the proxy that it has called. */
class Caller {
  readonly remote: Remote<Calls>;

  constructor(remote: Remote<Calls>) {
    this.remote = remote;
    void remote.unanswered().then(() => this);
  }
}

test('a call that is unanswered when its port closes keeps nothing in memory', async () => {
  const { port1, port2 } = new MessageChannel();
  const caller = new WeakRef(new Caller(wrap<Calls>(endpoint(port1))));
  port2.close();
  await once(port1, 'close');
  await ownHeap.collect();
  expect(caller.deref() === undefined).toBe(true);
});
