import { expect, test } from 'vitest';
import { actor, testSystem } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';

test.each([{ words: 0 }, { words: 1000 }, 8192])(
  'lanes of %j are refused by name',
  async (lanes) => {
    const children = [
      actor('echo', fixture('echo')),
      actor('mortal', fixture('mortal'), { config: { tells: true }, thread: 'echo' }),
    ];
    await expect(testSystem(children, { lanes } as never)).rejects.toThrow(
      /^lanes\.words: expected/,
    );
  },
);
