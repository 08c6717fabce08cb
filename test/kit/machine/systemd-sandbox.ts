/**
 * Runs a program under the system calls and address families that a systemd unit allows, as systemd does it: with
 * libseccomp. `node systemd-sandbox.ts '{"syscalls": [...], "deniedFamilies": [...]}' program args...`
 */
import koffi from 'koffi';

export type Sandbox = {
  /** The names of the allowed system calls. All others fail with EPERM. */
  readonly syscalls: readonly string[];
  /** The numbers of the address families for which `socket` fails. */
  readonly deniedFamilies: readonly number[];
};

const EPERM = 1;
const EAFNOSUPPORT = 97;
/** Constants from libseccomp's seccomp.h. */
const ALLOW = 0x7fff0000;
const failWith = (code: number): number => 0x00050000 | code;
const EQUAL = 4;

const library = koffi.load('libseccomp.so.2');
koffi.struct('Comparison', { arg: 'uint', op: 'int', value: 'uint64', other: 'uint64' });
const init = library.func('void *seccomp_init(uint32 action)');
const resolve = library.func('int seccomp_syscall_resolve_name(const char *name)');
const addRule = library.func(
  'int seccomp_rule_add_array(void *filter, uint32 action, int call, uint count, const Comparison *all)',
);
const load = library.func('int seccomp_load(void *filter)');
const system = koffi.load(null);
const execute = system.func('int execvp(const char *file, const char **words)');
const control = system.func('int fcntl(int descriptor, int command, int flags)');
const SET_FLAGS = 2;

const check = (code: number, what: string): void => {
  if (code !== 0) throw new Error(`${what}: ${code}`);
};

const enter = ({ syscalls, deniedFamilies }: Sandbox): void => {
  const families = init(ALLOW);
  for (const family of deniedFamilies) {
    const comparison = [{ arg: 0, op: EQUAL, value: family, other: 0 }];
    const call = resolve('socket');
    check(addRule(families, failWith(EAFNOSUPPORT), call, 1, comparison), `family ${family}`);
  }
  const calls = init(failWith(EPERM));
  for (const name of syscalls) {
    const call = resolve(name);
    // Calls of other architectures have negative numbers.
    if (call >= 0) check(addRule(calls, ALLOW, call, 0, null), name);
  }
  check(load(families), 'address families');
  check(load(calls), 'system calls');
};

const [sandbox = '', ...words] = process.argv.slice(2);
// Clear close-on-exec, which Node sets on its standard streams.
for (const stream of [0, 1, 2]) control(stream, SET_FLAGS, 0);
enter(JSON.parse(sandbox) as Sandbox);
execute(words[0], [...words, null]);
throw new Error(`${words[0]} cannot be run`);
