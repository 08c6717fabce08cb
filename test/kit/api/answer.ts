/** Reads from a node's API, retrying while it is busy. */
import { until } from '../actors/system.ts';

const BUSY = 503;

/** Retries on 503, which the API returns when an actor answers late on a busy machine. Throws on any other status but 200. */
export const answerOf = async <T>(url: string): Promise<T> => {
  const response = await until(async () => {
    const answer = await fetch(url);
    if (answer.status !== BUSY) return answer;
    await answer.body?.cancel();
    return undefined;
  });
  if (response.status !== 200) throw new Error(`${url}: ${await response.text()}`);
  return (await response.json()) as T;
};
