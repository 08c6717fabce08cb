/**
 * Claims: the dashboard scrolls through 10,000 policies at 60 frames per second, loads within a second, and costs the node less
 * than 1 % of a core while it is open. Frames are counted from Chromium's trace. CPU time is that of a whole node without
 * traffic, with and without the page open.
 *
 *   node bench/dashboard.ts [--rounds n] [-o json]
 */
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { openBrowser } from '#test/kit/api/browser.ts';
import { openPageHost } from '#test/kit/api/page-host.ts';
import { programOf } from '#test/kit/machine/programs.ts';
import { ownPorts } from '#test/kit/node/local-node.ts';
import { launchCybermesh, temporaryFolder } from '#test/kit/node/processes.ts';
import { benchMain, type Options } from './kit/main.ts';
import { cpuSeconds } from './kit/proc.ts';
import { type Figures, interleave } from './kit/rounds.ts';
import { figure, type Measured } from './kit/rows.ts';

const POLICIES = 10_000;
const SCROLL_MS = 5000;
const WHEEL_PX = 120;
const FRAME_MS = 1000 / 60;
/** Long enough for startup to finish and its garbage to be collected. */
const SETTLE_MS = 30_000;
const LOOK_MS = 20_000;
const PATIENCE_MS = 120_000;

type Report = { readonly state: string; readonly scroll_state: string };
type TraceEvent = {
  readonly name: string;
  readonly ph: string;
  readonly args: { readonly frame_reporter?: Report };
};

/** The percentage of scroll frames that were dropped, among those that Chromium wanted to draw. */
const lateIn = (trace: Buffer): number => {
  const { traceEvents } = JSON.parse(trace.toString()) as { traceEvents: TraceEvent[] };
  const frames = traceEvents
    .filter(({ name, ph }) => name === 'PipelineReporter' && ph === 'b')
    .flatMap(({ args }) => args.frame_reporter ?? [])
    .filter(({ scroll_state }) => scroll_state !== 'SCROLL_NONE')
    .filter(({ state }) => state !== 'STATE_NO_UPDATE_DESIRED');
  const late = frames.filter(({ state }) => state === 'STATE_DROPPED').length;
  return (100 * late) / frames.length;
};

const scrolling = async (browser: Browser): Promise<Figures> => {
  const host = await openPageHost(POLICIES);
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(`${host.url}/enforcement`);
  await page.getByText('10,000 policies shown.').waitFor();
  await page.getByRole('region', { name: 'Policies' }).hover();
  await browser.startTracing(page, {
    categories: ['cc', 'benchmark', 'disabled-by-default-devtools.timeline.frame'],
  });
  const fromMs = performance.now();
  while (performance.now() - fromMs < SCROLL_MS) {
    await page.mouse.wheel(0, WHEEL_PX);
    await pause(FRAME_MS);
  }
  const late = lateIn(await browser.stopTracing());
  await page.close();
  await host.close();
  return { late };
};

const openNode = async () => {
  const folder = temporaryFolder('cybermesh-page-');
  const { set, apiPort } = await ownPorts();
  const sets = [...set, `node.dataDir=${path.join(folder.path, 'data')}`];
  const args = sets.flatMap((one) => ['--set', one]);
  const run = launchCybermesh(['start', 'config/local.yaml', ...args, '--source', 'none']);
  await run.saw(/"actor":"persistence","msg":"ready"/);
  await pause(SETTLE_MS);
  return {
    url: `http://127.0.0.1:${apiPort}/`,
    processorMs: () => cpuSeconds(`/proc/${run.child.pid}/stat`) * 1000,
    close: async () => {
      run.signal('SIGINT');
      await run.done;
      folder.remove();
    },
  };
};

type Node = Awaited<ReturnType<typeof openNode>>;

/** Measures the time until the headline appears, with an empty browser cache. */
const firstLoad = async (browser: Browser, { url }: Node): Promise<[Page, number]> => {
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  const fromMs = performance.now();
  await page.goto(url, { waitUntil: 'commit' });
  await page.getByRole('heading', { level: 1, name: /under attack|under way/ }).waitFor();
  return [page, performance.now() - fromMs];
};

const used = async ({ processorMs }: Node): Promise<number> => {
  const [fromMs, before] = [performance.now(), processorMs()];
  await pause(LOOK_MS);
  return (100 * (processorMs() - before)) / (performance.now() - fromMs);
};

const looking = async (browser: Browser, node: Node): Promise<Figures> => {
  const without = await used(node);
  const [page, load] = await firstLoad(browser, node);
  const cost = (await used(node)) - without;
  await page.close();
  return { load, cost };
};

const run = async ({ rounds }: Options): Promise<Measured[]> => {
  const browser = await openBrowser(programOf('chromium'));
  const node = await openNode();
  try {
    const parties = [
      { name: 'scroll', measure: () => scrolling(browser) },
      { name: 'look', measure: () => looking(browser, node) },
    ];
    const all = await interleave(parties, rounds, 1);
    const what = (name: string, unit: '%' | 'ms') => ({ bench: 'dashboard', name, unit }) as const;
    return [
      figure(what('10,000 policies scrolled: frames late', '%'), all.of('scroll', 'late'), {
        gate: 5,
      }),
      figure(what('first load', 'ms'), all.of('look', 'load'), { gate: 1000 }),
      figure(what('open page, of a core of the node', '%'), all.of('look', 'cost'), { gate: 1 }),
    ];
  } finally {
    await browser.close();
    await node.close();
  }
};

await benchMain(run, 3);
