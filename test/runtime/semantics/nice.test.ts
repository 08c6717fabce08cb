import { readdirSync, readFileSync } from 'node:fs';
import { afterEach, expect, test } from 'vitest';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { puppet, type Theatre, theatre } from './puppets.ts';

let stage: Theatre | undefined;
afterEach(async () => {
  await stage?.end();
  stage = undefined;
});

const TASKS = '/proc/self/task';
/** The index of the nice field in `stat` (proc(5)), counted from after the name, which may contain spaces. */
const NICE = 16;

/** The nice value of the thread with this name. */
const niceOf = (name: string): number | undefined => {
  for (const task of readdirSync(TASKS)) {
    const text = readFileSync(`${TASKS}/${task}/stat`, 'utf8');
    if (text.includes(`(${name})`))
      return Number(text.slice(text.lastIndexOf(')') + 2).split(' ')[NICE]);
  }
  return undefined;
};

test.runIf(process.platform === 'linux')(
  'a thread gives way as far as the least of its actors wants it, also after a death',
  async () => {
    stage = await theatre(
      [
        puppet('plain-nice'),
        puppet('polite-nice', { nice: 7 }),
        puppet('shared-nice', { nice: 9 }),
        puppet('guest', { thread: 'shared-nice', nice: 4 }),
        puppet('first-nice', { nice: -3 }),
      ],
      { spares: 1 },
    );
    expect(niceOf('plain-nice')).toBe(0);
    expect(niceOf('polite-nice')).toBe(7);
    expect(niceOf('shared-nice')).toBe(4);
    // Without the privilege to raise its priority, a thread keeps the default and still runs.
    expect(niceOf('first-nice')).toBe(isRoot ? -3 : 0);
    const { system, run, wait } = stage;
    system.kill('polite-nice');
    await stage.until(() => system.tree().children?.[1]?.restarts === 1);
    run('polite-nice', ({ say }) => say('back', 1));
    await wait('back');
    const polite = readdirSync(TASKS).filter((task) => {
      const text = readFileSync(`${TASKS}/${task}/stat`, 'utf8');
      return text.slice(text.lastIndexOf(')') + 2).split(' ')[NICE] === '7';
    });
    expect(polite).toHaveLength(1);
  },
);
