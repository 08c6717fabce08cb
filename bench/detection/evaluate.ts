/**
 * Claim: what the product reports for captures and flow tables that it has never seen.
 *
 *   npm run evaluate -- <folder or file> [-o json] [--page file] [--dates day-first|month-first] [--model name] [--home-networks list]
 *
 * A file's name gives its class: `<class>__anything.pcap.gz`. Machine load does not affect results.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { config as featuresConfig } from '#actors/features/config.ts';
import { codeOf } from '#actors/telemetry/files.ts';
import { DATE_ORDERS } from '#actors/telemetry/flows/times.ts';
import { findingsIn } from './evaluation/findings.ts';
import { htmlOf } from './evaluation/html.ts';
import { pageOf } from './evaluation/page.ts';
import { baseOf } from './evaluation/typed-paths.ts';

const USAGE =
  'usage: npm run evaluate -- <folder or file> [-o json] [--page file] [--dates day-first|month-first] [--model name] [--home-networks list]';

/** Git ignores the folder. */
const PAGE = fileURLToPath(new URL('../../data/evaluation.html', import.meta.url));

const writePage = (file: string, html: string): void => {
  try {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, html);
  } catch (fault) {
    throw new Error(`${file} cannot be written (${codeOf(fault)}): name another file with --page`);
  }
};

/** Each list is separated by commas. The networks are checked here, because otherwise every file would fail with the same error. */
const networksIn = (lists: readonly string[]): string[] => {
  const networks = lists.flatMap((list) => list.split(',')).map((text) => text.trim());
  const issue = featuresConfig.shape.homeNetworks.safeParse(networks).error?.issues[0];
  if (issue === undefined) return networks;
  const [index] = issue.path;
  const which = typeof index === 'number' ? ` "${networks[index]}"` : '';
  throw new Error(`--home-networks${which}: ${issue.message}`);
};

const main = async (): Promise<void> => {
  const { values, positionals } = parseArgs({
    options: {
      output: { type: 'string', short: 'o' },
      page: { type: 'string' },
      dates: { type: 'string' },
      model: { type: 'string' },
      'home-networks': { type: 'string', multiple: true },
      help: { type: 'boolean', short: 'h' },
    },
    allowPositionals: true,
  });
  if (values.help === true) return console.log(USAGE);
  const [folder] = positionals;
  const isJson = values.output === 'json';
  const dates = DATE_ORDERS.find((order) => order === values.dates);
  if (
    folder === undefined ||
    positionals.length > 1 ||
    (values.output !== undefined && !isJson) ||
    dates !== values.dates
  ) {
    console.error(USAGE);
    process.exitCode = 2;
    return;
  }
  const features = { homeNetworks: networksIn(values['home-networks'] ?? []) };
  const input = { ml: true, model: values.model, dates, features };
  const base = baseOf(folder, process.env);
  const found = base === process.cwd() ? folder : path.resolve(base, folder);
  const findings = await findingsIn(found, (text) => console.error(text), input);
  // An unreadable file does not stop the run: it gets no row, and the exit code is 1.
  if (findings.failed > 0) process.exitCode = 1;
  console.log(isJson ? JSON.stringify(findings.report) : pageOf(findings.report, findings.joins));
  if (isJson && values.page === undefined) return;
  const page = path.resolve(base, values.page ?? PAGE);
  writePage(page, htmlOf(folder, findings));
  if (isJson) console.error(`The page with plots: ${page}`);
  else console.log(`\nThe page with plots: ${page}`);
};

try {
  await main();
} catch (fault) {
  console.error(fault instanceof Error ? fault.message : fault);
  process.exitCode = 1;
}
