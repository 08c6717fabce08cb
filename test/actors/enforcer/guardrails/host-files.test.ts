/** Which addresses an agent protects, depending on how much of its host it can see. The host's files are faked. */
import { execFileSync, spawn } from 'node:child_process';
import { chmodSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { surveyor } from '#actors/enforcer/guardrails/host-survey.ts';
import { formatCidr, hostCidr } from '#proto/ip.ts';
import { until } from '#test/kit/actors/system.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { isRoot } from '#test/kit/test-run/skips.ts';

const ADMIN = '198.51.100.7/32';
const GUESSER = '198.51.100.8/32';
/** Two clients are connected to port 22. The first one's socket has the inode 4711. */
const CONNECTIONS = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0100007F:0016 076433C6:9C40 01 00000000:00000000 00:00000000 00000000     0        0 4711 1
   1: 0100007F:0016 086433C6:9C41 01 00000000:00000000 00:00000000 00000000     0        0 4712 1
`;
const HOST_PIDS = 'pid:[4026531836]';
const MINUTE_MS = 60_000;

let folder: ReturnType<typeof temporaryFolder>;
let nowMs = 0;
beforeEach(() => {
  folder = temporaryFolder();
  nowMs = 1_000_000;
  write('proc/net/tcp', CONNECTIONS);
  write('etc/resolv.conf', 'nameserver 192.0.2.53\n');
});
afterEach(() => folder.remove());

const write = (name: string, text: string): void => {
  const file = path.join(folder.path, name);
  mkdirSync(path.dirname(file), { recursive: true });
  writeFileSync(file, text);
};
const runs = (pid: number, title: string, socket: number): void => {
  write(`proc/${pid}/cmdline`, `${title}\0`);
  mkdirSync(path.join(folder.path, `proc/${pid}/fd`));
  symlinkSync(`socket:[${socket}]`, path.join(folder.path, `proc/${pid}/fd/4`));
};
const looking = (pidNamespace = HOST_PIDS) => {
  const survey = surveyor({
    ...{ netns: '', sshConnection: '', now: () => nowMs },
    ...{ root: folder.path, pidNamespace },
  });
  /** Retries the survey, because `ip` may time out on a busy machine. The clock is frozen, so a retry sees the same state. */
  const seen = () =>
    until(async () => {
      const found = await survey();
      const faults = found.ok ? (found.value.limitations ?? []) : [found.error.reason];
      if (faults.some((one) => one.includes('ip took longer than'))) return undefined;
      if (!found.ok) throw new Error(found.error.reason);
      return found.value;
    });
  return async () => {
    const { admins, resolvers, limitations = [] } = await seen();
    const about = { admins: admins.map(formatCidr), resolvers: resolvers.map(formatCidr) };
    return { ...about, limitations: limitations.join('\n') };
  };
};

describe.skipIf(!hasPrograms('ip'))('on a host (needs ip)', () => {
  test('an agent that sees the processes of sshd knows who is logged in, and who only tries to', async () => {
    runs(1, '/sbin/init', 1);
    runs(70, 'sshd: admin [priv]', 4711);
    runs(71, 'sshd: admin@pts/0', 4711);
    runs(72, 'sshd: root [priv]', 4712);
    const look = looking();
    expect(await look()).toMatchObject({ admins: [ADMIN], limitations: '' });
    nowMs += 10 * MINUTE_MS;
    expect(await look()).toMatchObject({ admins: [ADMIN] });
  });

  test.each([
    ['sshd: admin', [ADMIN]],
    ['sshd-session: admin', [ADMIN]],
    ['sshd: ada@example.org@pts/0,pts/1', [ADMIN]],
    ['sshd: ada@example.org [priv]', []],
    ['sshd-session: ada@example.org [pam]', []],
    ['sshd: [accepted]', []],
    ['sshd: ada lovelace@pts/0', [ADMIN]],
    ['sshd: ada lovelace [net]', []],
    ['sshd: admin@pts/0\0\0\0R', [ADMIN]],
    ['sshd: admin\0\0\0R', [ADMIN]],
    ['sshd: administrator\0R', []],
    ['sshd: operator@pts/\0R', [ADMIN]],
    ['sshd: /usr/sbin/sshd -D', []],
  ])('a tunnel is a session, and a login attempt is none: %j', async (title, admins) => {
    runs(71, title, 4711);
    expect(await looking()()).toMatchObject({ admins });
  });

  test('the sockets of a flooded host do not keep the agent from its policies', async () => {
    const socket = (_: unknown, k: number): string => {
      const peer = (0x0100_0050 + (k << 8)).toString(16).toUpperCase().padStart(8, '0');
      const [state, inode] = k % 4 === 0 ? ['01', 10_000 + k] : ['06', 0];
      return `${k}: 0100007F:0050 ${peer}:9C40 ${state} 00000000:00000000 00:00000000 00000000     0        0 ${inode} 1`;
    };
    write('proc/net/tcp', `${Array.from({ length: 200_000 }, socket).join('\n')}\n${CONNECTIONS}`);
    runs(71, 'sshd: admin@pts/0', 4711);
    const usedUs = (): number => process.threadCpuUsage().user + process.threadCpuUsage().system;
    const turnsAtUs = [usedUs()];
    const turns = setInterval(() => turnsAtUs.push(usedUs()), 1);
    const { admins } = await looking()().finally(() => clearInterval(turns));
    turnsAtUs.push(usedUs());
    expect(admins).toEqual([ADMIN]);
    const longestUs = Math.max(...turnsAtUs.slice(1).map((atUs, k) => atUs - turnsAtUs[k]!));
    expect(longestUs / (turnsAtUs.at(-1)! - turnsAtUs[0]!)).toBeLessThan(0.5);
  });

  test('a session is known on whichever port sshd listens, and what it forwards is no session', async () => {
    const others = `   2: 00000000:08AE 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4700 1
   3: 0100007F:9C42 096433C6:0050 01 00000000:00000000 00:00000000 00000000     0        0 4713 1
`;
    write('proc/net/tcp', CONNECTIONS.replaceAll(':0016', ':08AE') + others);
    runs(1, '/sbin/init', 1);
    runs(60, 'sshd: /usr/sbin/sshd -D [listener] 1 of 10-100 startups', 4700);
    runs(71, 'sshd: admin@pts/0', 4711);
    symlinkSync('socket:[4713]', path.join(folder.path, 'proc/71/fd/5'));
    runs(72, 'sshd: root [priv]', 4712);
    expect(await looking()()).toMatchObject({ admins: [ADMIN], limitations: '' });
  });

  test('a long connection to another server is no session', async () => {
    const listener =
      '   2: 00000000:01BB 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 4700 1\n';
    write('proc/net/tcp', CONNECTIONS.replaceAll(':0016', ':01BB') + listener);
    runs(60, 'nginx: master process', 4700);
    const look = looking();
    await look();
    nowMs += 10 * MINUTE_MS;
    expect(await look()).toMatchObject({ admins: [] });
  });

  test('an agent that sees no other process takes sessions from systemd-logind, until they are closed', async () => {
    write('run/systemd/sessions/7', 'UID=1000\nSTATE=active\nREMOTE_HOST=198.51.100.7\n');
    write('run/systemd/sessions/8', 'UID=1000\nSTATE=active\nTTY=tty1\n');
    write('run/systemd/sessions/9', 'UID=1000\nSTATE=closing\nREMOTE_HOST=198.51.100.9\n');
    expect(await looking('pid:[4026532000]')()).toMatchObject({ admins: [ADMIN], limitations: '' });
  });

  test('the pipe that logind keeps beside a session is not read, because that would last as long as the session', async () => {
    write('run/systemd/sessions/7', 'UID=1000\nSTATE=active\nREMOTE_HOST=198.51.100.7\n');
    const pipe = path.join(folder.path, 'run/systemd/sessions/7.ref');
    execFileSync('mkfifo', [pipe]);
    // Nothing is written to a real one. This one answers, so that reading it fails the test and does not hang it.
    const holder = spawn('sh', ['-c', 'echo REMOTE_HOST=198.51.100.9 > "$0"', pipe]);
    try {
      expect((await looking()()).admins).toEqual([ADMIN]);
    } finally {
      holder.kill();
    }
  });

  test('an agent that sees neither says so, and protects a connection that sshd has not closed after three minutes', async () => {
    const look = looking('pid:[4026532000]');
    const late = 'a session over ssh is protected only after three minutes';
    expect(await look()).toMatchObject({ admins: [], limitations: expect.stringContaining(late) });
    nowMs += 2 * MINUTE_MS;
    // sshd has disconnected the password guesser, which has reconnected with a new socket.
    write('proc/net/tcp', CONNECTIONS.replace('4712', '4713'));
    expect(await look()).toMatchObject({ admins: [] });
    nowMs += MINUTE_MS;
    expect((await look()).admins).toEqual([ADMIN]);
    nowMs += 2 * MINUTE_MS;
    expect((await look()).admins).toEqual([ADMIN, GUESSER]);
  });

  test('an agent that may not read the connections of its host says whom it does not protect', async () => {
    rmSync(path.join(folder.path, 'proc/net/tcp'));
    const { limitations } = await looking()();
    expect(limitations).toMatch(/connections of this host cannot be read.*are not protected/);
  });

  test.each(['proc/net/tcp', 'etc/resolv.conf', 'run/systemd/sessions'])(
    'a survey that meets a shortage or a disk error at %s fails, so that the one before stays valid',
    async (file) => {
      write('run/systemd/sessions/7', 'STATE=active\nREMOTE_HOST=198.51.100.7\n');
      const survey = surveyor({
        netns: '',
        sshConnection: '',
        now: () => nowMs,
        root: folder.path,
      });
      for (const code of ['EMFILE', 'EIO'] as const) {
        const found = await shortOfFiles(path.join(folder.path, file), survey, code);
        expect(found, code).toMatchObject({ ok: false });
      }
    },
  );

  test.each([
    'run/systemd/resolve/resolv.conf',
    'run/NetworkManager/no-stub-resolv.conf',
    'run/dnsmasq/resolv.conf',
    'run/node/resolv.conf',
  ])('behind a resolver of its own the name servers in %s are protected', async (file) => {
    write('run/systemd/sessions/7', '');
    write('etc/resolv.conf', 'nameserver 127.0.0.53\noptions edns0\n');
    const look = looking();
    expect((await look()).limitations).toMatch(/servers that 127\.0\.0\.53 asks.*neverBlock/);
    write(file, 'nameserver 192.0.2.53\nnameserver 2001:db8::53\n');
    expect(await look()).toMatchObject({
      resolvers: ['127.0.0.53/32', '192.0.2.53/32', '2001:db8::53/128'],
      limitations: '',
    });
  });
});

test('gateways stay protected while the routes cannot be listed', async () => {
  const ip = (onRoutes: string): void => {
    write('bin/ip', `#!/bin/sh\nif [ "$2" = -4 ]; then ${onRoutes}; fi\n`);
    chmodSync(path.join(folder.path, 'bin/ip'), 0o755);
  };
  vi.stubEnv('PATH', path.join(folder.path, 'bin'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const survey = surveyor({ netns: '', sshConnection: '', now: () => nowMs, root: folder.path });
  const gatewaysIf = async (onRoutes: string) => {
    ip(onRoutes);
    const found = await survey();
    return found.ok && found.value.gateways.map(formatCidr);
  };
  expect(await gatewaysIf(`echo '[{"gateway":"192.0.2.1"}]'`)).toEqual(['192.0.2.1/32']);
  expect(await gatewaysIf('exit 1')).toEqual(['192.0.2.1/32']);
  expect(await gatewaysIf('echo []')).toEqual([]);
});

test('in a named namespace a read of the connections that fails in passing costs no session its protection', async () => {
  const admin = '2001:db8::2/128';
  const session = `0: ${'0'.repeat(32)}:0016 B80D0120000000000000000002000000:9C40 01 0:0 00:0 0 0 0 4713 1`;
  vi.stubEnv('PATH', path.join(folder.path, 'bin'));
  onTestFinished(() => void vi.unstubAllEnvs());
  const survey = surveyor({
    netns: 'edge',
    sshConnection: '',
    now: () => nowMs,
    root: folder.path,
  });
  const adminsIf = async (onBothFiles: string) => {
    write('bin/ip', `#!/bin/sh\ncase "$*" in *tcp6) ${onBothFiles} ;; esac\n`);
    chmodSync(path.join(folder.path, 'bin/ip'), 0o755);
    const found = await survey();
    return found.ok && found.value.admins.map(formatCidr);
  };
  await adminsIf(`echo '${session}'`);
  nowMs += 3 * MINUTE_MS;
  expect(await adminsIf(`echo '${session}'`)).toEqual([admin]);
  expect(await adminsIf('kill -9 $$')).toBe(false);
  expect(await adminsIf(`echo '${session}'`)).toEqual([admin]);
  const withoutIpv6 = `echo 'cat: /proc/net/tcp6: No such file or directory' >&2; exit 1`;
  expect(await adminsIf(withoutIpv6)).toEqual([]);
});

test.skipIf(!hasPrograms('ip'))(
  'a peer that stays connected is not forgotten in favour of those that have left (needs ip)',
  async () => {
    const survey = surveyor({ netns: '', sshConnection: '', now: () => nowMs, root: folder.path });
    const peersWith = async (network: string): Promise<string[]> => {
      const visitors = Array.from({ length: 2_500 }, (_, k) => {
        const peer = `${k.toString(16).toUpperCase().padStart(4, '0')}${network}`;
        return `   2: 0100007F:01BB ${peer}:9C40 01 0:0 00:0 0  0  0 ${5_000 + k} 1\n`;
      });
      write('proc/net/tcp', CONNECTIONS + visitors.join(''));
      const { peers } = await until(async () => {
        const found = await survey();
        return found.ok ? found.value : undefined;
      });
      return peers.map((one) => formatCidr(hostCidr(one)));
    };
    await peersWith('12C6');
    nowMs += MINUTE_MS;
    const recent = await peersWith('13C6');
    expect([recent.includes(ADMIN), recent.length]).toEqual([true, 4_096]);
    nowMs += 6 * MINUTE_MS;
    expect(await peersWith('000A')).toHaveLength(2_502);
  },
);

test.skipIf(!isRoot || !hasPrograms('ip'))(
  'without /proc the survey says what it cannot protect (needs root)',
  () => {
    const script = `import { surveyor } from '#actors/enforcer/guardrails/host-survey.ts';
const survey = surveyor({ netns: '', sshConnection: '', now: Date.now });
let found = await survey();
while (found.error?.code === 'timed-out') found = await survey();
console.log(JSON.stringify(found.value?.limitations ?? found));`;
    const sandbox = ['--mount', 'sh', '-c', 'mount -t tmpfs none /proc && exec "$@"', 'sh'];
    const words = [...sandbox, process.execPath, '--input-type=module', '-e', script];
    expect(String(execFileSync('unshare', words))).toContain('cannot be read (/proc/net/tcp)');
  },
);
