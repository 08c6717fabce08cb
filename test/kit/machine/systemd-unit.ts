/**
 * Starts what a systemd unit starts, under the restrictions of its file, on machines where systemd does not run. It needs root,
 * and a network namespace of the test.
 */
import { execFileSync } from 'node:child_process';
import { chownSync, mkdirSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { launch, ROOT, type Running } from '../node/processes.ts';
import type { Sandbox } from './systemd-sandbox.ts';

/** An unused uid, like those that `DynamicUser=` picks. */
const USER = 61_184;
const SANDBOX = 'test/kit/machine/systemd-sandbox.ts';
/** The number of address families in Linux (include/linux/socket.h). */
const FAMILIES = 46;
const FAMILY: ReadonlyMap<string, number> = new Map([
  ['AF_UNIX', 1],
  ['AF_INET', 2],
  ['AF_INET6', 10],
  ['AF_NETLINK', 16],
  ['AF_PACKET', 17],
]);

/** The restrictions that `startUnit` applies. */
export const APPLIED: ReadonlySet<string> = new Set([
  ...['DynamicUser', 'NoNewPrivileges', 'CapabilityBoundingSet', 'AmbientCapabilities', 'UMask'],
  ...['ProtectSystem', 'ProtectProc', 'RestrictAddressFamilies', 'SystemCallFilter'],
  'SystemCallErrorNumber',
]);
/** Restrictions that only systemd itself can apply, or that would hide this repository from the program. */
export const NOT_APPLIED: ReadonlySet<string> = new Set([
  ...['ProtectHome', 'PrivateTmp', 'PrivateDevices', 'ProtectClock', 'ProtectHostname'],
  ...['ProtectKernelLogs', 'ProtectKernelModules', 'ProtectKernelTunables', 'ProtectControlGroups'],
  ...['RestrictNamespaces', 'RestrictRealtime', 'RestrictSUIDSGID', 'LockPersonality', 'RemoveIPC'],
  ...['SystemCallArchitectures', 'MemoryMax', 'TasksMax', 'LimitNOFILE', 'LimitNICE'],
]);

export type Directive = readonly [name: string, value: string];

/** The lines of the section [Service]. */
export const directivesOf = (unit: string): readonly Directive[] => {
  const [, section = ''] = /^\[Service\]\n([^[]*)/m.exec(unit) ?? [];
  return [...section.matchAll(/^(\w+)=(.*)$/gm)].map(([, name = '', value = '']) => [name, value]);
};

/** System calls of a group such as `@system-service`, with those of the groups in it. */
const syscallsOf = (group: string): readonly string[] => {
  const text = execFileSync('systemd-analyze', ['syscall-filter'], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const groups = new Map<string, string[]>();
  for (const part of text.split(/^(?=@)/m)) {
    const [name = '', ...members] = part.split('\n').map((line) => line.trim());
    groups.set(
      name,
      members.filter((one) => /^[@\w]/.test(one)),
    );
  }
  const expand = (name: string): readonly string[] =>
    name.startsWith('@') ? (groups.get(name) ?? []).flatMap(expand) : [name];
  return [...new Set(expand(group))];
};

const sandboxOf = (value: (name: string) => string): Sandbox => {
  const allowed = value('RestrictAddressFamilies')
    .split(' ')
    .map((name) => FAMILY.get(name));
  const all = Array.from({ length: FAMILIES }, (_, family) => family);
  return {
    syscalls: syscallsOf(value('SystemCallFilter')),
    deniedFamilies: all.filter((family) => !allowed.includes(family)),
  };
};

const give = (folder: string): void => {
  chownSync(folder, USER, USER);
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const file = path.join(folder, entry.name);
    if (entry.isDirectory()) give(file);
    else chownSync(file, USER, USER);
  }
};

/**
 * Everything but the folder of the unit's state is read-only, and processes of others cannot be seen. The checkout is mounted in that folder,
 * because the unit's user may not be allowed to enter the folders above it.
 */
const MOUNTS = `
state=$1; shift
mount --bind "$state" "$state"
mount --rbind -o ro "$1" "$2"; shift 2
mount -o remount,bind,ro /
mount -t proc -o hidepid=2 proc /proc
umask "$1"; shift
cd "$state"
exec "$@"`;

export type UnitStart = {
  readonly unit: string;
  /** The unit's state folder. Its owner is changed to the unit's user. */
  readonly state: string;
  /** Name of the network namespace in which it runs. */
  readonly netns: string;
  /** The variables of its EnvironmentFile. */
  readonly settings: { readonly [variable: string]: string };
};

export const startUnit = ({ unit, state, netns, settings }: UnitStart): Running => {
  const directives = directivesOf(unit);
  const value = (name: string): string => directives.findLast(([one]) => one === name)?.[1] ?? '';
  const given = directives.flatMap(([name, text]) => (name === 'Environment' ? [text] : []));
  const temporary = path.join(state, 'tmp');
  const installed = path.join(state, 'installed');
  for (const folder of [temporary, installed]) mkdirSync(folder, { recursive: true });
  give(state);
  const capabilities = (name: string): string =>
    [
      '-all',
      ...value(name)
        .split(' ')
        .filter(Boolean)
        .map((one) => `+${one.slice(4).toLowerCase()}`),
    ].join();
  const user = [
    ...['setpriv', `--reuid=${USER}`, `--regid=${USER}`, '--clear-groups', '--no-new-privs'],
    `--bounding-set=${capabilities('CapabilityBoundingSet')}`,
    `--inh-caps=${capabilities('AmbientCapabilities')}`,
    `--ambient-caps=${capabilities('AmbientCapabilities')}`,
  ];
  const sandbox = [
    path.join(installed, 'node_modules/.bin/node'),
    '--no-warnings',
    path.join(installed, SANDBOX),
    JSON.stringify(sandboxOf(value)),
  ];
  const command = value('ExecStart').replaceAll('/opt/cybermesh', installed).split(' ');
  const environment = [
    ...['PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin', 'HOME=/'],
    ...[`TMPDIR=${temporary}`, ...given],
    ...Object.entries(settings).map(([name, text]) => `${name}=${text}`),
  ];
  return launch('ip', [
    ...[
      'netns',
      'exec',
      netns,
      'unshare',
      '--mount',
      'sh',
      '-ec',
      MOUNTS,
      'sh',
      state,
      ROOT,
      installed,
      value('UMask'),
    ],
    ...['env', '-i', ...environment, ...user, ...sandbox, ...command],
  ]);
};
