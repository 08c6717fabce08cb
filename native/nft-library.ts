/**
 * Does what `nft` would do, without a process: both are thin wrappers around libnftables. Each call gets its own context, as each
 * run of the program does. Only the helper process of spawner.ts calls it, because the library exits its process if it lacks memory
 * or netlink.
 */
import { accessSync, closeSync, constants, openSync } from 'node:fs';
import { join } from 'node:path';
import koffi from 'koffi';
import type { Ran, Run } from './spawner.ts';

const NAMES = ['libnftables.so.1', 'libnftables.so'];
/** Where distributions install programs. A program elsewhere on the PATH is a custom one, so the library does not replace it. */
const SYSTEM_FOLDERS: ReadonlySet<string> = new Set(['/usr/sbin', '/sbin', '/usr/bin', '/bin']);
const NAMESPACES = '/run/netns';
const CLONE_NEWNET = 0x40000000;
const SIG_SETMASK = 2;
/** Bytes of a `sigset_t`, of glibc and of musl. */
const SIGNALS_BYTES = 128;
const ALL_SIGNALS = new Uint8Array(SIGNALS_BYTES).fill(0xff);

/** NFT_CTX_OUTPUT_* of nftables/libnftables.h. */
const NUMERIC = (1 << 7) | (1 << 8) | (1 << 9) | (1 << 10);
const FLAGS: ReadonlyMap<string, number> = new Map([
  ['-j', 1 << 4],
  ['-n', NUMERIC],
  ['-t', 1 << 11],
]);

type Call = {
  /** The network namespace; '' for that of this process. */
  readonly netns: string;
  readonly flags: number;
  /** Has the kernel check the commands without applying them. */
  readonly dry: boolean;
  readonly text: string;
};

/** Parses a command line. Returns undefined if it does not run `nft`, or uses unsupported options. */
const callOf = (words: readonly string[], input: string): Call | undefined => {
  const inside = words[0] === 'ip' && words[1] === 'netns' && words[2] === 'exec';
  const netns = inside ? (words[3] ?? '') : '';
  const [name, ...rest] = inside ? words.slice(4) : words;
  if (name !== 'nft' || netns.includes('/') || (inside && netns === '')) return undefined;
  let flags = 0;
  let dry = false;
  let at = 0;
  for (; rest[at]?.startsWith('-') === true && rest[at] !== '-f'; at++) {
    const flag = FLAGS.get(rest[at]!);
    if (flag === undefined && rest[at] !== '-c') return undefined;
    dry ||= rest[at] === '-c';
    flags |= flag ?? 0;
  }
  const command = rest.slice(at);
  if (command[0] !== '-f') return { netns, flags, dry, text: command.join(' ') };
  return command.length === 2 && command[1] === '-'
    ? { netns, flags, dry, text: input }
    : undefined;
};

const folderOf = (name: string, path: string): string | undefined =>
  path.split(':').find((folder) => {
    try {
      accessSync(join(folder, name), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });

const isSystems = (name: string, path: string): boolean =>
  SYSTEM_FOLDERS.has(folderOf(name, path) ?? '');

const bindings = () => {
  const library = NAMES.values()
    .map((name) => {
      try {
        return koffi.load(name);
      } catch {
        return undefined; // the library is not installed under this name
      }
    })
    .find((one) => one !== undefined);
  if (library === undefined) return undefined;
  const system = koffi.load(null);
  return {
    open: library.func('void *nft_ctx_new(uint32_t flags)'),
    free: library.func('void nft_ctx_free(void *ctx)'),
    setFlags: library.func('void nft_ctx_output_set_flags(void *ctx, unsigned int flags)'),
    setDry: library.func('void nft_ctx_set_dry_run(void *ctx, bool dry)'),
    keepOutput: library.func('int nft_ctx_buffer_output(void *ctx)'),
    keepErrors: library.func('int nft_ctx_buffer_error(void *ctx)'),
    output: library.func('const char *nft_ctx_get_output_buffer(void *ctx)'),
    errors: library.func('const char *nft_ctx_get_error_buffer(void *ctx)'),
    run: library.func('int nft_run_cmd_from_buffer(void *ctx, const char *text)'),
    setns: system.func('int setns(int fd, int kind)'),
    mask: system.func('int pthread_sigmask(int how, const void *set, _Out_ void *before)'),
  };
};
type Bindings = NonNullable<ReturnType<typeof bindings>>;

/** Undefined before the first lookup, and null if the library was not found. */
let bound: Bindings | null | undefined;
let ownNamespace = -1;

/**
 * Blocks signals during the call. The library does not resume a wait that a signal such as SIGCHLD interrupts, and would report a
 * failure for a change that the kernel has applied.
 */
const runUndisturbed = (nft: Bindings, context: unknown, text: string): number => {
  const before = new Uint8Array(SIGNALS_BYTES);
  nft.mask(SIG_SETMASK, ALL_SIGNALS, before);
  try {
    return nft.run(context, text) as number;
  } finally {
    nft.mask(SIG_SETMASK, before, null);
  }
};

const carryOut = (nft: Bindings, { flags, dry, text }: Call): Ran => {
  const context: unknown = nft.open(0);
  nft.setFlags(context, flags);
  nft.setDry(context, dry);
  nft.keepOutput(context);
  nft.keepErrors(context);
  const status = runUndisturbed(nft, context, text);
  const out = nft.output(context) as string;
  const said = nft.errors(context) as string;
  nft.free(context);
  return { how: 'ended', code: status === 0 ? 0 : 1, signal: null, out, text: said };
};

/** Runs the call in its namespace. Returns undefined if that cannot be entered, so that the program runs and reports why. */
const within = (nft: Bindings, call: Call): Ran | undefined => {
  if (call.netns === '') return carryOut(nft, call);
  let file: number;
  try {
    // The namespace is opened by name each time, because it may have been recreated.
    file = openSync(join(NAMESPACES, call.netns), 'r');
    if (ownNamespace < 0) ownNamespace = openSync('/proc/self/ns/net', 'r');
  } catch {
    return undefined;
  }
  const entered = nft.setns(file, CLONE_NEWNET) === 0;
  closeSync(file);
  if (!entered) return undefined;
  try {
    return carryOut(nft, call);
  } finally {
    // The process must not continue in the wrong namespace.
    if (nft.setns(ownNamespace, CLONE_NEWNET) !== 0) process.exit(1);
  }
};

/** Runs the command synchronously through the library. Returns undefined if nothing was done and the program must be run. */
export const byLibrary = ({ words, input }: Run, path: string): Ran | undefined => {
  const call = callOf(words, input);
  if (call === undefined || !isSystems('nft', path)) return undefined;
  if (call.netns !== '' && !isSystems('ip', path)) return undefined;
  bound ??= bindings() ?? null;
  const ran = bound === null ? undefined : within(bound, call);
  // Version 1.0.6 quotes the first line of a script for an error in any line, and the program quotes the right one. A script is one
  // transaction, so the failed one has changed nothing.
  const isMisquoted = ran?.how === 'ended' && ran.code !== 0 && call.text.trim().includes('\n');
  return isMisquoted ? undefined : ran;
};
