import { expect, test } from 'vitest';
import { lineOf } from '#runtime/cli/trace.ts';

test.for([
  ['message', '', '(outside)'],
  ['answer', '', '(runtime)'],
  ['message', 'signer', 'signer'],
] as const)('a traced %s from %j names its source', ([cause, from, source]) => {
  const step = {
    atMs: 0,
    trace: 'ab'.repeat(16),
    span: '',
    to: 'bus',
    kind: 'publish',
    handledMs: 1,
    text: '',
  };
  expect(lineOf({ ...step, cause, from })).toContain(` abababab ${source} -> bus `);
});
