import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { AUDIT_TOPIC } from '#proto/wire/topics.ts';
import { ROOT } from '#test/kit/node/processes.ts';

const { bus, supervise } = parse(readFileSync(path.join(ROOT, 'config/sites.yaml'), 'utf8'));

test.for(['bus', 'feedback'])(
  'a signer at a site does not wait for room in the mailbox of %s, which fills while the center is away',
  (actor) => {
    expect(supervise.children).toContainEqual(
      expect.objectContaining({ actor, mailbox: { onFull: 'drop-new' } }),
    );
  },
);

test('the bus carries the heads of the audit logs, so that each log can be verified against another', () => {
  expect(bus.topics).toHaveProperty([AUDIT_TOPIC]);
});
