/** Reads the command line of a benchmark. */
import { type ParseArgsConfig, parseArgs } from 'node:util';

/** Like `parseArgs`, but a wrong argument ends the program with one line and exit code 2. */
export const argumentsOf = <T extends ParseArgsConfig>(
  config: T,
): ReturnType<typeof parseArgs<T>> => {
  try {
    return parseArgs(config);
  } catch (fault) {
    const { code, message } = fault as NodeJS.ErrnoException;
    if (!code?.startsWith('ERR_PARSE_ARGS')) throw fault;
    const [cause] = message.split(/\.\s/);
    const options = Object.entries(config.options ?? {}).map(([name, { short }]) =>
      short === undefined ? `--${name}` : `-${short}`,
    );
    console.error(`${cause}; the options are ${options.join(', ')}`);
    process.exit(2);
  }
};

/** The arguments of a benchmark that has no options. It refuses `-o json`, which `node runtime bench` passes on. */
export const plainArguments = (): string[] => {
  const words = process.argv.slice(2);
  if (!words.some((word) => word.startsWith('-'))) return words;
  console.error('this benchmark takes no options, and prints only text');
  process.exit(2);
};
