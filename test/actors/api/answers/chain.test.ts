/** Readiness of nodes that have no validator. */
import { expect, test } from 'vitest';
import { hostOf } from '../core-host.ts';

test('a node that shows neither a chain nor feedback nor an agent does not wait for one', () => {
  const host = hostOf({}, { shows: ['detection', 'history'] });
  expect(host.view({ kind: 'ready' })).toEqual({ ready: true, height: null });
});
