/** Debian's Chromium, driven from a test. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { type Browser, chromium, type Page } from 'playwright-core';
import { programOf } from '../machine/programs.ts';

/** False where it is not installed: `test.skipIf(!hasBrowser)('... (needs chromium)', ...)`. */
export const hasBrowser = programOf('chromium') !== undefined;

/** Prefers the headless shell, which has the same engine and needs a third of the CPU time per page. */
const LIGHTEST = programOf('chromium-headless-shell') ?? programOf('chromium');

export const openBrowser = (executablePath = LIGHTEST!): Promise<Browser> =>
  // Chromium's sandbox does not work as root, and we only open our own pages.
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
 * Returns a page's accessibility violations, each with its rule and first offending element. After a full check, `colours` is
 * enough to check the same page in another colour scheme.
 */
export const barriersOn = async (
  page: Page,
  what: 'everything' | 'colours' = 'everything',
): Promise<readonly string[]> => {
  if (!(await page.evaluate('"axe" in window'))) await page.evaluate(AXE);
  // Otherwise axe spends most of its time describing the elements that pass.
  const options = {
    resultTypes: ['violations'],
    ...(what === 'colours' && { runOnly: OF_COLOURS }),
  };
  const { violations } = await page.evaluate<Found>(`axe.run(${JSON.stringify(options)})`);
  return violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
};

/** Opens a page and waits for its live stream. The first overview appears earlier, and events sent in between would be missed. */
export const gotoLive = async (page: Page, url: string): Promise<void> => {
  await Promise.all([page.waitForResponse('**/api/v1/live'), page.goto(url)]);
};
