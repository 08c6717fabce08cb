/** Runs the command line inside the test's process, to save starting Node. Returns its output and exit code. */
import { main } from '#runtime/cli/dispatch.ts';

export type Printed = { readonly code: number; readonly out: string; readonly err: string };

export const commandLine = async (...args: readonly string[]): Promise<Printed> => {
  let [out, err] = ['', ''];
  const code = await main(args, {
    out: {
      write: (text) => {
        out += text;
      },
    },
    err: {
      write: (text) => {
        err += text;
      },
    },
  });
  return { code, out, err };
};
