/** Two commands that approve at the same moment. */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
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
