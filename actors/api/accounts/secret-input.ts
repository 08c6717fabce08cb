/**
 * Reads a password from a terminal without echo, or from standard input. It is never an argument, because other users can read
 * those.
 */
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import type { ReadStream } from 'node:tty';
import { err, ok, type Result } from '#proto/result.ts';

type Keyboard = Pick<ReadStream, 'isTTY'> & NodeJS.ReadableStream;

/** Prompts on `output`, and does not echo the input. */
const typed = (question: string, input: Keyboard, output: NodeJS.WritableStream): Promise<string> =>
  new Promise((resolve) => {
    const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
    const lines = createInterface({ input, output: nowhere, terminal: true, historySize: 0 });
    let answer = '';
    lines.once('line', (line) => {
      answer = line;
      lines.close();
    });
    // Ctrl-C and Ctrl-D end the prompt with an empty answer.
    lines.once('SIGINT', () => lines.close());
    lines.once('close', () => {
      output.write('\n');
      resolve(answer);
    });
    output.write(question);
  });

const LINE_CHARACTERS_MAX = 4096;

const firstLine = async (input: Keyboard): Promise<string> => {
  let text = '';
  for await (const chunk of input) {
    text += String(chunk);
    if (text.includes('\n') || text.length > LINE_CHARACTERS_MAX) break;
  }
  return text.split(/\r?\n/, 1)[0]!;
};

/** Prompts twice on a terminal, and otherwise reads the first line of the input. */
export const readSecret = async (
  input: Keyboard = process.stdin,
  output: NodeJS.WritableStream = process.stderr,
): Promise<Result<string, string>> => {
  if (input.isTTY !== true) return ok(await firstLine(input));
  const first = await typed('Password: ', input, output);
  if (first === '') return err('no password was given');
  const second = await typed('The same again: ', input, output);
  return first === second ? ok(first) : err('the two passwords differ');
};
