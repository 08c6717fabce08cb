/** A vitest reporter that writes each file's outcome, and any other errors, to a report for `npm test`. */
import { writeFileSync } from 'node:fs';
import type {
  Reporter,
  TestCase,
  TestModule,
  TestRunEndReason,
  TestSuite,
  Vitest,
} from 'vitest/node';
import { type FileOutcome, REPORT_FILE, type RunReport, type TestOutcome } from './report.ts';

type Unhandled = Parameters<NonNullable<Reporter['onTestRunEnd']>>[1][number];

const firstLine = (text: string | undefined): string => (text ?? 'unknown').split('\n')[0]!;

/** Detects tests that did not run because a hook failed. Vitest reports those as skipped. */
const isLeftOut = (test: TestCase): boolean => {
  for (let at: TestCase | TestSuite | TestModule = test; at.type !== 'module'; ) {
    at = at.parent;
    if (at.errors().length > 0) return true;
  }
  return false;
};

const outcomeOf = (test: TestCase): TestOutcome => {
  const { state, errors } = test.result();
  if (state === 'failed')
    return { name: test.fullName, state, error: firstLine(errors[0]?.message) };
  const isUnreached = state === 'pending' || (state === 'skipped' && isLeftOut(test));
  return { name: test.fullName, state: isUnreached ? 'unreached' : state };
};

/** A file whose process died remains pending or queued. */
const hasEnded = (module: TestModule): boolean =>
  module.state() !== 'pending' && module.state() !== 'queued';

const pathOf = (error: Unhandled): unknown => error.VITEST_TEST_PATH;

const fileOf = (module: TestModule, unhandled: readonly Unhandled[]): FileOutcome => {
  const own = unhandled.filter((error) => pathOf(error) === module.moduleId);
  const suites = [...module.children.allSuites()].flatMap((suite) =>
    suite.errors().map(({ message }) => `${suite.fullName}: ${firstLine(message)}`),
  );
  const outside = [...module.errors(), ...own].map(({ message }) => firstLine(message));
  const crash = hasEnded(module) ? [] : ['its process ended before its tests did'];
  return {
    file: module.moduleId,
    tests: [...module.children.allTests()].map(outcomeOf),
    errors: [...outside, ...suites, ...crash],
  };
};

export default class ReportWriter implements Reporter {
  private isByName = false;

  onInit(vitest: Vitest): void {
    this.isByName = vitest.config.testNamePattern !== undefined;
  }

  onTestRunEnd(
    modules: readonly TestModule[],
    unhandled: readonly Unhandled[],
    reason: TestRunEndReason,
  ): void {
    const file = process.env[REPORT_FILE];
    if (file === undefined) return;
    const files = modules.map((module) => fileOf(module, unhandled));
    // Vitest reports a dead worker without naming its file. Drop one such error per unfinished file, which has its own error
    // already.
    let dead = modules.filter((module) => !hasEnded(module)).length;
    const errors = unhandled
      .filter((error) => pathOf(error) === undefined)
      .map(({ message }) => firstLine(message))
      .filter((text) => !(text.startsWith('[vitest-pool]') && dead-- > 0));
    const cut = reason === 'interrupted' ? ['the run was interrupted'] : [];
    const report: RunReport = { files, errors: [...errors, ...cut], isByName: this.isByName };
    writeFileSync(file, JSON.stringify(report));
  }
}
