/**
 * What an actor's thread posts to the main thread. Others write to the same port: Node reports each import there under `--watch`,
 * and any package that an actor imports may do so. So ours are marked.
 */
import type { Worker } from 'node:worker_threads';

type Post<T> = { readonly cybermesh: T };

export const marked = <T>(value: T): Post<T> => ({ cybermesh: value });

/** Calls `hear` with each value that the thread has marked, until the function that it returns is called. */
export const onPosts = <T>(worker: Worker, hear: (value: T) => void): (() => void) => {
  const listener = (post: unknown): void => {
    if (typeof post === 'object' && post !== null && 'cybermesh' in post) hear(post.cybermesh as T);
  };
  worker.on('message', listener);
  return () => void worker.off('message', listener);
};
