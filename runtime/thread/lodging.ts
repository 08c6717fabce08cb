/**
 * The life of an actor thread: it imports the given modules, waits for its actors to be assigned, and connects their residence to
 * the main thread's ports.
 */
import { flushCompileCache } from 'node:module';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { type Endpoint, expose, wrap } from 'comlink';
import { endpoint } from '../control/endpoint.ts';
import type { DeclaredSends, MainControl, ThreadSetup } from '../system/thread.ts';
import type { Boot } from '../system/threads.ts';
import { loadAll, preload, protocolOf, sendingsOfAll } from './loading.ts';
import { outputFlusher } from './output.ts';
import { marked } from './posts.ts';
import { serveProgramPort } from './program-port.ts';
import { afterCollecting, keepCollecting } from './quiet-garbage.ts';
import { Residence } from './residence.ts';

/** Node keeps a copy of all cached code that a thread has read until the cache is flushed. After this long, loading is over. */
const LOADED_MS = 45_000;

type Data = {
  /** Calls from the main thread, and calls to it. A listening port keeps this thread alive: a parked shell does not. */
  readonly control: MessagePort;
  readonly main: MessagePort;
  /** The modules to preload on a spare, which has no actors assigned yet. */
  readonly modules: readonly string[];
  /** Whether to warm up, so that the thread can take over as fast as possible. */
  readonly rehearses: boolean;
  readonly asked: Boot['asked'];
};
const { control, main, modules, rehearses, asked } = workerData as Data;
// Any event or answer may make the main thread end this one, so what the actors have printed goes first.
const flushOutput = outputFlusher();

// Import sequentially, for the reason given in `loadAll` (loading.ts).
for (const url of modules) await preload(url);
if (rehearses) await (await import('./rehearsal.ts')).rehearse();
if (rehearses || modules.length > 0) {
  const loaded = asked && (await loadAll(asked.residents, asked.places));
  flushCompileCache();
  const declared: DeclaredSends | undefined = loaded && {
    sendings: sendingsOfAll(loaded, asked!.places),
    sendsBy: loaded.map((one) => protocolOf(one).sendsBy),
  };
  parentPort!.postMessage(marked(declared));
}

keepCollecting();
parentPort!.once('message', (setup: ThreadSetup) => {
  const thread = new Residence(setup, {
    main: wrap<MainControl>(endpoint(main)),
    post: (event) => {
      flushOutput();
      parentPort!.postMessage(marked(event));
    },
    exit: () => process.exit(1),
    afterCollecting,
  });
  const calls = endpoint(control);
  const postMessage: Endpoint['postMessage'] = (answer, transfer) => {
    flushOutput();
    calls.postMessage(answer, transfer);
  };
  expose(thread, { ...calls, postMessage });
  serveProgramPort(control, thread, postMessage);
  setTimeout(flushCompileCache, LOADED_MS).unref();
});
