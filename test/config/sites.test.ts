import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { ROOT } from '#test/kit/node/processes.ts';

test.for(['bus', 'feedback'])(
  'a signer at a site does not wait for room in the mailbox of %s, which fills while the center is away',
  (actor) => {
    const { supervise } = parse(readFileSync(path.join(ROOT, 'config/sites.yaml'), 'utf8'));
    expect(supervise.children).toContainEqual(
      expect.objectContaining({ actor, mailbox: { onFull: 'drop-new' } }),
    );
  },
);
