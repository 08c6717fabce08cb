/** The API must accept parameters in the form that openapi.json prescribes for generated clients. */
import { expect, test } from 'vitest';
import { wordsIn } from '#actors/api/requests/decode.ts';
import { PARAMETERS } from '#actors/api/requests/parameters.ts';

test('a client may spell out the default of every parameter', () => {
  const refused = Object.entries(PARAMETERS).filter(([, { query }]) => {
    const { data: defaults } = query.safeParse({});
    if (defaults === undefined) return false;
    const words = Object.entries(defaults).map(([name, value]) => [name, String(value)]);
    return !query.safeParse(Object.fromEntries(words)).success;
  });
  expect(refused.map(([path]) => path)).toEqual([]);
});

test('a parameter that is missing is told apart from one that is given twice', () => {
  expect(wordsIn('/policies/acks', {}, {})).toMatchObject({
    error: { detail: 'policy: expected a value, but it is missing' },
  });
  expect(wordsIn('/blocks', {}, { limit: ['1', '2'] })).toMatchObject({
    error: { detail: 'limit: expected one value; give it once' },
  });
});
