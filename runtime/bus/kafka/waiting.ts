/** Time limits. */

/** Our own time limit has passed, which need not be the broker's fault. */
export class Late extends Error {}

/** Rejects after `ms` and says that `who` does not answer. The work itself continues. */
export const within = <T>(ms: number, who: string, work: Promise<T>): Promise<T> =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Late(`${who} does not answer`)), ms);
    work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
