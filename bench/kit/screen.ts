/** Measures startup as a user sees it, by running a program in a pseudo-terminal and timing the screen updates. */
import { stripVTControlCharacters } from 'node:util';
import { launch, type Running, type RunOptions } from '#test/kit/node/processes.ts';
import type { Figures } from './rounds.ts';

/** Matches the flow count in the live status, below the names of the stages. */
const FLOWS = /flows +vectors[^\n]*\n *([\d,]+)/g;

const quoted = (words: readonly string[]): string =>
  words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ');

export const onTerminal = (words: readonly string[], options: RunOptions): Running =>
  launch('script', ['-qfec', quoted(words), '/dev/null'], options);

/** Measures the time until the first flow is shown, and the longest gap between screen updates before that, in ms. */
export const watchScreen = async (
  words: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): Promise<Figures> => {
  const beganMs = performance.now();
  let newestMs = beganMs;
  let silentMs = 0;
  let frame = '';
  const shown = onTerminal(words, { cwd, env });
  const news = (): void => {
    const frames = stripVTControlCharacters(shown.stdout().split('\u001b[J').at(-1)!);
    if (frames === frame) return;
    frame = frames;
    const nowMs = performance.now();
    silentMs = Math.max(silentMs, nowMs - newestMs);
    newestMs = nowMs;
  };
  try {
    return await new Promise<Figures>((resolve, reject) => {
      shown.child.stdout!.on('data', () => {
        news();
        const flows = [...stripVTControlCharacters(shown.stdout()).matchAll(FLOWS)].at(-1)?.[1];
        if (flows !== undefined && flows !== '0') {
          resolve({ flowMs: performance.now() - beganMs, silentMs });
        }
      });
      void shown.done.then(() => reject(new Error(`it ended: ${shown.output().slice(-500)}`)));
    });
  } finally {
    shown.signal('SIGKILL');
    await shown.done;
  }
};
