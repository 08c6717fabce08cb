import path from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { hasPrograms, olderNode } from '#test/kit/machine/programs.ts';
import { calmRun } from '#test/kit/node/calm-run.ts';
import { ownPorts } from '#test/kit/node/local-node.ts';
import {
  lastWords,
  launch,
  NODE,
  type Running,
  temporaryFolder,
} from '#test/kit/node/processes.ts';

/** The system's Node if it is older than ours, as it may be after a fresh clone, and otherwise ours. */
const anyNode = olderNode() ?? NODE;
const hasScript = hasPrograms('script');

const made = temporaryFolder();
/** The node that runs on a terminal. It is kept here so that it can be stopped after a failed test. */
let onTerminal: Running | undefined;
afterAll(async () => {
  onTerminal?.signal('SIGKILL'); // This kills `script`, so the node's terminal hangs up.
  await onTerminal?.done;
  made.remove();
});

const startLine = async (): Promise<string[]> => {
  const { set } = await ownPorts();
  const dataDir = path.join(made.path, `data-${Math.random().toString(36).slice(2)}`);
  const sets = [...set, `node.dataDir=${dataDir}`].map((one) => `--set=${one}`);
  return ['start', 'config/local.yaml', ...sets];
};

/** Matches the row of counts below the stage names when all but `rejected` are above zero. */
const EVERY_STAGE = /acked\s+(?:[1-9][\d,]*\s+){5}[\d,]+\s+(?:[1-9][\d,]*\s+){3}[1-9]/;

test.skipIf(!hasScript)(
  'on a terminal every stage is seen, and Ctrl-C ends it with 0 (needs script)',
  async () => {
    const line = [anyNode, 'runtime', ...(await startLine())].join(' ');
    const terminal = ['-qefc', `stty rows 40 cols 120; TERM=xterm exec ${line}`, '/dev/null'];
    const run = launch('script', terminal, { input: true });
    onTerminal = run;
    await run.saw(EVERY_STAGE);
    expect(run.output()).toMatch(/API {2}http:\/\/127\.0\.0\.1:\d+\/api\/v1/);
    expect(run.output()).not.toMatch(/[Ww]arning/);
    run.type('\u0003');
    const done = await run.done;
    // On a slow machine the database is still being created, which must neither block the stop nor crash the process.
    expect(done.code, lastWords(done.stdout)).toBe(0);
    expect(done.stdout).toContain('stopped: SIGINT');
  },
);

test('with -o json the report is the only thing on standard output', async () => {
  const { stdout, stderr } = await calmRun();
  const report = JSON.parse(stdout) as { stateRoots: Record<string, string> };
  expect(stderr).toMatch(/"flows":\d+.*"height":\d+.*"msg":"progress"/);
  expect(Object.keys(report)).toEqual([
    'stages',
    'consensus',
    'latencyMs',
    'actors',
    'deadLetters',
    'stateRoots',
    'incidents',
  ]);
  expect(Object.keys(report.stateRoots)).toEqual(['v1', 'v2', 'v3', 'v4']);
});
