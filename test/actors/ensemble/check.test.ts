import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { warn } from '#actors/ensemble/check.ts';
import { config } from '#actors/ensemble/config.ts';
import { encodeGenesis } from '#proto/genesis.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';

/** Without a ladder, there is no genesis file yet. */
const warningsOf = (settings: object, ttlLadderS?: number[]): readonly string[] => {
  const dataDir = mkdtempSync(join(tmpdir(), 'cybermesh-'));
  const file = join(dataDir, 'genesis.json');
  if (ttlLadderS !== undefined) writeFileSync(file, encodeGenesis(testGenesis({ ttlLadderS })));
  const line = { path: 'e', name: 'e', actor: 'ensemble', branch: [], thread: 'e' };
  const view = {
    ...{ file: '/t.yaml', node: { name: 't', dataDir }, database: { url: '' }, sections: {} },
    genesis: { create: true, file, sha256: '' },
    actors: [{ ...line, config: config.parse(settings) }],
  };
  return warn(view, { offHeapMb: 0 }).map(({ message }) => message);
};

test('reports that come soon after the first policy has expired give no warning', () => {
  expect(warningsOf({})).toEqual([]);
  expect(warningsOf({}, [3_600])).toEqual([]);
  expect(warningsOf({ repeatS: 80 }, [60, 600])).toEqual([]);
});

test('a long gap behind the first policy gives a warning with a value that closes it', () => {
  expect(warningsOf({}, [60, 600])).toEqual([expect.stringMatching(/560 s.* 80$/)]);
  expect(warningsOf({ repeatS: 500 })).toEqual([expect.stringMatching(/400 s.* 620$/)]);
});
