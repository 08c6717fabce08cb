/**
 * Finds out from where people are logged in by ssh. A connection to the ssh server does not prove that: whoever guesses
 * passwords has one as well. There are three ways to tell, and an agent without rights over other processes has only the
 * last two:
 *
 * - the titles of the processes of sshd, which name the user once somebody has logged in;
 * - the sessions that systemd-logind has written down, with the address of each;
 * - the age of a connection: sshd closes it when nobody has logged in within two minutes (`LoginGraceTime`).
 */
import { type Address, parseIp } from '#proto/ip.ts';
import type { Connection } from './connections.ts';
import { namesIn, socketsOf, textOf } from './host-files.ts';

const SSH_PORT = 22;
/** This exceeds the default LoginGraceTime by more than the interval between two surveys. */
const LOGGED_IN_MS = 180_000;
const LOGIND = 'run/systemd/sessions';
/** The inode of the initial PID namespace (kernel, include/linux/proc_ns.h). Other namespaces do not show all host processes. */
const HOST_PIDS = 'pid:[4026531836]';

export type SshSessions = {
  readonly admins: readonly Address[];
  /** Whether somebody who has just logged in may be missing. */
  readonly isLate: boolean;
};

/**
 * Before a login, titles have a tag such as `[priv]`. An `@` shows less: a tunnel's title has none, and a user's name may have one.
 * An sshd without an environment has little room for its title, and leaves the end of its arguments behind it. If that rest follows
 * at once, the tag may have been cut off.
 */
const showsLogin = (commandLine: string): boolean => {
  const [title = '', rest = ''] = commandLine.split('\0');
  return /^sshd(?:-session)?: [^/[][^[]*$/.test(title) && (rest === '' || title.includes('@'));
};

/** Maps the inode of each sshd socket to whether it belongs to a logged-in session. */
const sshdSockets = (root: string): ReadonlyMap<string, boolean> => {
  const found = new Map<string, boolean>();
  for (const pid of namesIn(root, 'proc') ?? []) {
    if (!/^\d+$/.test(pid)) continue;
    const commandLine = textOf(root, 'proc', pid, 'cmdline') ?? '';
    if (!/^sshd(?:-session|-auth)?: /.test(commandLine)) continue;
    const isSession = showsLogin(commandLine);
    for (const inode of socketsOf(root, pid) ?? []) {
      found.set(inode, isSession || found.get(inode) === true);
    }
  }
  return found;
};

/** Undefined where logind keeps no sessions that this process may read. */
const recordedSessions = (root: string): readonly Address[] | undefined =>
  namesIn(root, LOGIND)?.flatMap((id) => {
    // Each session also has a pipe, `ID.ref`. Reading the pipe would block until the session ends.
    if (id.includes('.')) return [];
    const text = textOf(root, LOGIND, id) ?? '';
    if (/^STATE=closing$/m.test(text)) return [];
    const [, host = ''] = /^REMOTE_HOST=(.+)$/m.exec(text) ?? [];
    const address = parseIp(host.replace(/%.*$/, ''));
    return address === undefined ? [] : [address];
  });

export type SessionOptions = {
  readonly root: string;
  readonly now: () => number;
  /** As `readlink /proc/self/ns/pid` shows it. */
  readonly pidNamespace: string;
};

/** Returns a function that finds the sessions, and that remembers when it first saw each connection. */
export const sshSessions = ({ root, now, pidNamespace }: SessionOptions) => {
  let since = new Map<string, number>();
  const seesProcesses = (): boolean =>
    pidNamespace === HOST_PIDS && socketsOf(root, '1') !== undefined;
  return (open: readonly Connection[], listeners: readonly Connection[]): SshSessions => {
    const atMs = now();
    const sockets = open.length === 0 ? new Map<string, boolean>() : sshdSockets(root);
    // A port on which a session listens is a forwarded port. A client that connects to it has not logged in.
    const ofSshd = listeners.filter(({ inode }) => sockets.get(inode) === false);
    const ports = new Set([SSH_PORT, ...ofSshd.map(({ localPort }) => localPort)]);
    const atSsh = open.filter(({ localPort }) => ports.has(localPort));
    since = new Map(atSsh.map(({ inode }) => [inode, since.get(inode) ?? atMs]));
    const recorded = recordedSessions(root);
    const loggedIn = atSsh.filter(
      ({ inode }) => sockets.get(inode) ?? atMs - since.get(inode)! >= LOGGED_IN_MS,
    );
    return {
      admins: [...(recorded ?? []), ...loggedIn.map(({ peer }) => peer)],
      isLate: recorded === undefined && !seesProcesses(),
    };
  };
};
