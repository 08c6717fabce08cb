import { readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { config as signerConfig } from '#actors/signer/config.ts';
import { AUDIT_TOPIC, TIMESTAMP_TOLERANCE_S } from '#proto/wire/topics.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';

const { bus, supervise, templates } = parse(
  readFileSync(path.join(ROOT, 'config/sites.yaml'), 'utf8'),
);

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

test('what a site has queued during an outage is still accepted if its clock is four minutes behind', () => {
  const named = (name: string) => (child: { name: string }) => child.name === name;
  const signer = templates.site.children.find(named('sensor')).children.find(named('signer'));
  const { resignAfterMs } = signerConfig.parse(signer.config);
  expect(4 * 60_000 + resignAfterMs).toBeLessThan(TIMESTAMP_TOLERANCE_S * 1000);
});

test.for([
  [['dlq', 'list'], [], 'bus'],
  [['rebuild-sql'], [], 'persistence actor'],
  [['judge'], ['4be1c6f0', 'wrong'], 'actor feedback'],
] as const)(
  '%s at a site says that this node lacks the actor, not the file',
  async ([command, words, actor]) => {
    const file = path.join(ROOT, 'config/sites.yaml');
    const made = temporaryFolder();
    onTestFinished(made.remove);
    const site = ['--node', 'south', '--set', `node.dataDir=${made.path}`];
    const { code, err } = await commandLine(...command, file, ...words, ...site);
    expect(err).toContain(`only the node south, which has no ${actor}`);
    expect(code).toBe(1);
  },
);
