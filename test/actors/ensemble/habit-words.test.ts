import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { habitWords } from '#actors/ensemble/explain/habit-words.ts';
import { SUSPICIONS } from '#actors/math/habits/hosts.ts';
import { ROOT } from '#test/kit/node/processes.ts';

const NAMING = ['habits/reasons.ts', 'tries/tries.ts', 'tries/surges.ts'];
const NAME =
  /(?<=(?:reason|sign|ofPoints)\(\s*(?:[^,()]*[?:] )?')\w+|(?<=\? ')\w+(?=' : '\w+', )|(?<='habit\.)\w+/g;

test('explain has a sentence for each reason that math gives for a habit', () => {
  const source = NAMING.map((file) => readFileSync(path.join(ROOT, 'actors/math', file), 'utf8'));
  const suspicions = SUSPICIONS.slice(1).map((name) => `suspect.${name}`);
  const names = [...new Set([...(source.join('\n').match(NAME) ?? []), ...suspicions])];
  expect(names.length).toBeGreaterThan(65);
  for (const name of names) {
    const { text } = habitWords(name, 7, 3);
    expect(text, name).not.toBe(`${name} is 7`);
    expect(text, name).not.toMatch(/undefined|NaN/);
  }
});
