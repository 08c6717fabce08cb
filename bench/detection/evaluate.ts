/**
 * Claim: what the product reports of captures and tables of flows that it has never seen.
 *
 *   npm run evaluate -- <folder or file> [-o json] [--dates day-first|month-first] [--model name]
 *
 * The name of a file says what it holds: `<class>__anything.pcap.gz`. Nothing depends on how busy the machine is.
 */
import { parseArgs } from 'node:util';
import { byName } from '#actors/telemetry/files.ts';
import { DATE_ORDERS } from '#actors/telemetry/flows/times.ts';
import { pageOf } from './evaluation/page.ts';
import { runsIn } from './evaluation/run.ts';
import { type FileRun, reportOf } from './evaluation/score.ts';

const USAGE =
  'usage: npm run evaluate -- <folder or file> [-o json] [--dates day-first|month-first] [--model name]';

const main = async (): Promise<void> => {
  const { values, positionals } = parseArgs({
    options: {
      output: { type: 'string', short: 'o' },
      dates: { type: 'string' },
      model: { type: 'string' },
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
  const runs: FileRun[] = [];
  for await (const { file, run } of runsIn(folder, (text) => console.error(text), {
    ml: true,
    model: values.model,
    dates,
  })) {
    if (!(run instanceof Error)) runs.push({ file, run });
    else {
      // One file that cannot be read is not all files: it has no row, and the exit code says so.
      console.error(`${file}: ${run.message}`);
      process.exitCode = 1;
    }
  }
  runs.sort((a, b) => byName(a.file, b.file));
  const report = reportOf(runs);
  console.log(isJson ? JSON.stringify(report) : pageOf(report));
};

try {
  await main();
} catch (fault) {
  console.error(fault instanceof Error ? fault.message : fault);
  process.exitCode = 1;
}
