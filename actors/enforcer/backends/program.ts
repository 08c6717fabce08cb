/**
 * Runs the program of a firewall with a script on its standard input, and turns its error messages into fault codes.
 */
import { type Ran, runInTurn } from '#native/spawner.ts';
import { err, ok, type Result, unreachable } from '#proto/result.ts';
import type { Fault, FaultCode } from './backend.ts';

/** `next` holds the arguments of a second call, which runs right after a successful first call and whose output is then returned. */
export type Program = (
  args: readonly string[],
  input?: string,
  next?: readonly string[],
) => Promise<Result<string, Fault & { readonly text: string }>>;

export type ProgramOptions = {
  /** The name of the program, such as `nft`. */
  readonly name: string;
  /** The Debian package that provides the program. */
  readonly packageName: string;
  /** Name of a network namespace (`ip netns`), '' for that of this process. */
  readonly netns: string;
  readonly timeoutMs: number;
  /** The program would translate its messages, so it is run in the C locale. */
  readonly translates?: boolean;
};

/** Maps the error messages of the programs to fault codes. The first match wins. */
const MEANINGS: readonly (readonly [RegExp, FaultCode])[] = [
  [
    /operation not permitted|must be root|permission denied|can't open socket to ipset/i,
    'no-capability',
  ],
  [
    /protocol not supported|not supported|can't initialize|missing kernel module/i,
    'no-kernel-support',
  ],
  [
    /cannot open session to kernel|no such (?:target|match)|couldn't load match/i,
    'no-kernel-support',
  ],
];
const UNDERLINE = /^[~^][~^ ]*$/;
const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;
const REASON_CHARS_MAX = 200;

const ADVICE: { readonly [code in FaultCode]?: string } = {
  'no-capability':
    'give the process CAP_NET_ADMIN, and for iptables CAP_NET_RAW, too (root, or AmbientCapabilities= in its unit)',
  'no-kernel-support': 'load the kernel module, or choose another backend',
};

const faultOf = (name: string, text: string): Fault & { readonly text: string } => {
  const code = MEANINGS.find(([pattern]) => pattern.test(text))?.[1] ?? 'rejected';
  const advice = ADVICE[code];
  const lines = text.split('\n').map((one) => one.trim());
  const [first = 'it failed', second = '', third = ''] = lines.filter((one) => one !== '');
  // When the kernel refuses a rule, iptables prints only its version in the first line, and the cause in the second.
  const cause = first.endsWith(':') ? `${first} ${second}`.trim() : first;
  // For a missing module nft says only "No such file or directory". It quotes the rule below, and underlines a part of it.
  const line = UNDERLINE.test(third) ? `${cause}, in: ${second}` : cause;
  const said = `${name}: ${line.slice(0, REASON_CHARS_MAX)}`;
  return { code, reason: advice === undefined ? said : `${said}; ${advice}`, text };
};

const missing = ({ name, packageName }: ProgramOptions): Fault & { readonly text: string } => ({
  code: 'missing-program',
  reason: `${name} is not on the PATH: install it (apt-get install ${packageName}), or set backend: noop`,
  text: '',
});

export const program = (options: ProgramOptions): Program => {
  const { name, netns, timeoutMs } = options;
  const own = options.translates === true ? ['env', 'LC_ALL=C', name] : [name];
  const words = netns === '' ? own : ['ip', 'netns', 'exec', netns, ...own];
  return async (args, input = '', next = undefined) => {
    const limits = { timeoutMs, outputBytesMax: OUTPUT_BYTES_MAX };
    const runs = [{ words: [...words, ...args], input, ...limits }];
    if (next !== undefined) runs.push({ words: [...words, ...next], input: '', ...limits });
    const ran = (await runInTurn(runs)).at(-1)!;
    const { how, text } = ran;
    switch (how) {
      case 'missing':
        return err(missing(options));
      case 'failed':
        return err({ code: 'rejected', reason: `${name}: ${text}`, text });
      case 'late': {
        const reason = `${name} took longer than ${timeoutMs} ms`;
        return err({ code: 'timed-out', reason, text });
      }
      case 'ended':
        return resultOf(options, ran);
      default:
        return unreachable(how);
    }
  };
};

const resultOf = (options: ProgramOptions, ran: Extract<Ran, { how: 'ended' }>) => {
  const { name, netns } = options;
  const { code, signal, out, text } = ran;
  if (code === 0) return ok(out);
  if (netns !== '' && /exec of .* failed: No such file/.test(text)) return err(missing(options));
  return err(faultOf(name, text === '' ? `it ended with ${signal ?? code}` : text));
};

/** How `cat` fails on a file that is not there or may not be read. */
const HIDDEN = /No such file|Permission denied|Operation not permitted/;

/** Reads files as a network namespace shows them. The text is undefined if one is hidden; a fault is a failure that may pass. */
export const fileReader = (netns: string, timeoutMs: number) => {
  const cat = program({
    name: 'cat',
    packageName: 'coreutils',
    netns,
    timeoutMs,
    translates: true,
  });
  return async (files: readonly string[]): Promise<Result<string | undefined, Fault>> => {
    const read = await cat(files);
    if (read.ok) return read;
    const { code, text } = read.error;
    return code === 'missing-program' || HIDDEN.test(text) ? ok(undefined) : read;
  };
};
