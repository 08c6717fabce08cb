/** Debian's Chromium, driven from a test. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { type Browser, chromium, type Page } from 'playwright-core';
import { programOf } from '../machine/programs.ts';

/** False where it is not installed: `test.skipIf(!hasBrowser)('... (needs chromium)', ...)`. */
export const hasBrowser = programOf('chromium') !== undefined;

/** The same engine without the windows around it, where it is installed: a page takes a third of the processor time. */
const LIGHTEST = programOf('chromium-headless-shell') ?? programOf('chromium');

export const openBrowser = (executablePath = LIGHTEST!): Promise<Browser> =>
  // Root has no sandbox. The pages are our own.
  chromium.launch({ executablePath, args: ['--no-sandbox'] });

const AXE = readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');

type Found = {
  readonly violations: readonly {
    readonly id: string;
    readonly nodes: readonly { readonly html: string }[];
  }[];
};

/** The rules that look at colours. */
const OF_COLOURS = ['color-contrast', 'link-in-text-block'];

/**
 * What somebody could not use of a page: the rule, and the first part that breaks it. Of a page that has been looked at `colours`
 * are all that another colour scheme changes.
 */
export const barriersOn = async (
  page: Page,
  what: 'everything' | 'colours' = 'everything',
): Promise<readonly string[]> => {
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(AXE);
  // Most of its time would go into describing the parts that are in order.
  const options = {
    resultTypes: ['violations'],
    ...(what === 'colours' && { runOnly: OF_COLOURS }),
  };
  const { violations } = await page.evaluate<Found>(`axe.run(${JSON.stringify(options)})`);
  return violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
};

/** Opens a page and waits for its live stream. The page shows its first overview earlier, and would miss what the node tells then. */
export const gotoLive = async (page: Page, url: string): Promise<void> => {
  await Promise.all([page.waitForResponse('**/api/v1/live'), page.goto(url)]);
};
