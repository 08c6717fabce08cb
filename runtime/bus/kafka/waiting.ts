/** Pauses and time limits. */

/** Ends early when `closing` aborts. */
export const pause = (ms: number, closing?: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    if (closing?.aborted) return resolve();
    const end = (): void => {
      clearTimeout(timer);
      closing?.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    closing?.addEventListener('abort', end);
  });

/** Rejects after `ms` and says that `who` does not answer. The work itself continues. */
export const within = <T>(ms: number, who: string, work: Promise<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`${who} does not answer`)), ms);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
