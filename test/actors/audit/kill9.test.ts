/** A process that is killed while it writes loses no entry that it has confirmed. */
import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { commandLine } from '#test/kit/node/command-line.ts';
import { launch, NODE, ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { openLog } from './deeds.ts';

const made = temporaryFolder('cybermesh-audit-kill9-');
afterAll(() => made.remove());
const WRITER = path.join(ROOT, 'test/actors/audit/fixtures/writer.ts');

test('kill -9 loses no entry that was acknowledged, again and again', async () => {
  for (const entries of [5, 7, 18]) {
    const writer = launch(NODE, [WRITER, made.path]);
    await writer.saw(new RegExp(`(\\d+\n){${entries}}`));
    writer.signal('SIGKILL');
    const { stdout } = await writer.done;
    const said = Number(stdout.trim().split('\n').at(-1));
    const log = await openLog(made.path);
    await log.close();
    expect(log.lastSeq).toBeGreaterThanOrEqual(Math.max(entries, said));
    expect((await commandLine('audit', 'verify', made.path)).code).toBe(0);
  }
});
