/** Commands that approve at the same moment, or on a disk that fails. */
import fs, { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { auditFile } from '#actors/enforcer/brake/file.ts';
import { approve, readApprovals } from '#actors/enforcer/guardrails/approvals.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

test('exactly the approvals that were reported as made are saved and logged', () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const made: string[] = [];
  const attempt = (id: string, meanwhile = (): void => undefined): void => {
    const policy = {
      ...{ id, held: '' },
      // This is read after the file has been read, and before it is written.
      get untilMs(): number {
        meanwhile();
        return 2;
      },
    };
    try {
      approve(folder.path, [policy], 'anna', '', 1);
      made.push(id);
    } catch (fault) {
      expect((fault as Error).message).toContain('try again');
    }
  };
  attempt('first', () => attempt('second'));
  attempt('later');
  expect(made).toEqual(expect.arrayContaining(['first', 'later']));
  expect(Object.keys(readApprovals(folder.path))).toEqual(made);
  expect(readFileSync(auditFile(folder.path), 'utf8').match(/"approve"/g)).toHaveLength(
    made.length,
  );
});

test('a command that cannot read the earlier approvals fails, and neither drops them nor logs its own', () => {
  const folder = temporaryFolder();
  onTestFinished(folder.remove);
  const attempt = (id: string) =>
    approve(folder.path, [{ id, held: '', untilMs: 2 }], 'anna', '', 1);
  attempt('first');
  const file = join(folder.path, 'approvals.json');
  const saved = readFileSync(file, 'utf8');
  const failing = vi.spyOn(fs, 'readFileSync').mockImplementationOnce(() => {
    throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO' });
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    failing.mockRestore();
    syncBuiltinESMExports();
  });
  expect(() => attempt('second')).toThrow('EIO');
  expect(readFileSync(file, 'utf8')).toBe(saved);
  expect(readFileSync(auditFile(folder.path), 'utf8')).not.toContain('second');
});
