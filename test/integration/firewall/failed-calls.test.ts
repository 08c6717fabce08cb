/** Calls of the firewall's programs fail, either once or for every rule of one kind. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { NO_PROXY } from '#actors/enforcer/backends/proxy-options.ts';
import { reconcile } from '#actors/enforcer/backends/reconciliation.ts';
import { fresh, VICTIM } from '#test/kit/machine/namespaces.ts';
import { programOf } from '#test/kit/machine/programs.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { entryOf, hasIptables, KINDS } from './backends.ts';

const now = (): number => Date.now();
const refusal = (why: string): string => `echo 'Cannot initialize: ${why}' >&2; exit 1`;
const BUSY = refusal('Resource temporarily unavailable');

/** A namespace without links, and a limit that needs the SYN proxy. */
const flooded = (name: string) => {
  const host = fresh('host');
  onTestFinished(() => host.remove());
  const kind = KINDS.find((one) => one.name === name)!;
  const target = { ips: [VICTIM[4]], protocols: ['tcp'], ports: [80] };
  const limits = [entryOf({ action: 'rate_limit', target: { ...target, direction: 'ingress' } })];
  return { host, backend: kind.backend(host), limits, shown: () => kind.shown(host) };
};

/** From now on the calls of a program whose arguments contain `words` run the commands `instead`, if `isDue` holds for their number `$n`. */
const failing = (name: string, words: string, isDue: string, instead = BUSY): void => {
  const folder = temporaryFolder();
  const count = path.join(folder.path, 'count');
  const script = `#!/bin/sh
case "$*" in *'${words}'*)
  read n < ${count}; n=$((n + 1)); echo $n > ${count}
  if [ ${isDue} ]; then ${instead}; fi ;;
esac
exec ${programOf(name)} "$@"`;
  writeFileSync(count, '0\n');
  writeFileSync(path.join(folder.path, name), script, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder.path}:${process.env.PATH}`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    folder.remove();
  });
};

/** From now on a program refuses every script that contains `word`, as it does when the kernel lacks a module, or runs `instead`. */
const lacking = (name: string, word: string, instead = refusal('no such module')): void => {
  const refuse = `case "$script" in *'${word}'*) ${instead} ;; esac`;
  const pass = `echo "$script" | ${programOf(name)} "$@"; exit`;
  failing(name, '', '$n -gt 0', `script=$(cat); ${refuse}; ${pass}`);
};

describe.skipIf(!hasIptables)('(needs root and ip and nft and iptables and ipset and ping)', () => {
  test('a table security that could not be listed gets no second jump to the SYN proxy', async () => {
    const { backend, limits, shown } = flooded('iptables');
    await backend.restore(limits, now());
    // The second listing of a rewrite says which jumps are to be deleted.
    failing('iptables-save', 'security', '$n = 2');
    await backend.restore(limits, now());
    await reconcile(backend, limits, now);
    expect(shown().match(/-A INPUT -p tcp -j CYBERMESH-PROXY/g)).toHaveLength(1);
  });

  test('policies are enforced on a kernel that has no table security', async () => {
    const { backend } = flooded('iptables');
    const absent = refusal('Table does not exist (do you need to insmod?)');
    failing('iptables-save', 'security', '$n -gt 0', absent);
    const block = entryOf({ target: { ips: ['192.0.2.7'], direction: 'ingress' } });
    expect(await backend.restore([block], now())).toMatchObject([{ ok: true }]);
  });

  test('a rule of nft at which iptables-save fails hinders nothing in security, and before our jump not the brake', async () => {
    const { host, backend } = flooded('iptables');
    const block = entryOf({ target: { ips: ['192.0.2.7'], direction: 'ingress' } });
    const chain = 'add chain ip security INPUT { type filter hook input priority 150; }';
    host.exec('nft', `add table ip security; ${chain}; add rule ip security INPUT meta length 5`);
    expect(await backend.restore([block], now())).toMatchObject([{ ok: true }]);
    expect(host.exec('ipset', 'list')).toContain('192.0.2.7');
    host.exec('nft', 'insert rule ip filter INPUT meta length 5');
    expect(await backend.restore([block], now())).toMatchObject([{ ok: false }]);
    expect(await backend.clear()).toMatchObject({
      error: { reason: expect.stringMatching(/backend nftables.*nothing is blocked/) },
    });
    expect(host.exec('ipset', 'list')).not.toContain('192.0.2.7');
  });

  test('a rule of nft at which iptables-save fails hinders nothing behind our jump', async () => {
    const { host, backend } = flooded('iptables');
    const blocks = ['192.0.2.7', '192.0.2.8'].map((ip) => entryOf({ target: { ips: [ip] } }));
    const chain = 'add chain ip filter INPUT { type filter hook input priority 0; }';
    host.exec('nft', `add table ip filter; ${chain}; add rule ip filter INPUT meta length 5`);
    for (const block of blocks) {
      expect(await backend.change([block], [], now())).toMatchObject([{ ok: true }]);
    }
    const input = host.exec('nft', 'list chain ip filter INPUT');
    expect(input.match(/CYBERMESH|meta length/g)).toEqual(['CYBERMESH', 'meta length']);
    expect(backend.limitations().join()).toContain('backend nftables');
    expect(await backend.clear()).toMatchObject({ ok: true });
    expect(host.exec('nft', 'list ruleset')).not.toContain('CYBERMESH');
  });

  test.each([
    ['nftables', 'nft', '-c'],
    ['iptables', 'iptables-restore', '--noflush'],
    ['nftables', 'cat', 'tcp_rmem'],
  ])(
    '%s has its SYN proxy, with the window scale of the host, after `%s %s` failed',
    async (name, program, words) => {
      const { host, backend, limits, shown } = flooded(name);
      host.set({ 'ipv4/tcp_rmem': `4096 131072 ${2 ** 29}` });
      failing(program, words, '$n = 1');
      expect(await backend.restore(limits, now())).toMatchObject([{ ok: true }]);
      expect(await reconcile(backend, limits, now)).toMatchObject({ isEqual: true });
      expect(shown().match(/wscale \d+/)?.[0]).toBe('wscale 14');
      expect(backend.limitations()).toEqual([]);
    },
  );

  test.each([
    ['nftables', 'nft', 'limit rate', 'rate_limit'],
    ['nftables', 'nft', 'reject with', 'reject'],
    ['iptables', 'ip6tables-restore', 'hashlimit', 'rate_limit'],
    ['iptables', 'iptables-restore', '-j REJECT', 'reject'],
  ] as const)(
    '%s enforces other policies while %s refuses `%s`',
    async (name, program, word, action) => {
      const { backend, shown } = flooded(name);
      const block = entryOf({ target: { ips: ['192.0.2.7'], direction: 'ingress' } });
      const ips = [VICTIM[4], VICTIM[6]];
      const both = [block, entryOf({ action, target: { ips, direction: 'ingress' } })];
      lacking(program, word);
      const outcomes = [{ ok: true }, { reason: expect.stringContaining('no such module') }];
      expect(await backend.restore(both, now())).toMatchObject(outcomes);
      both[0]!.status = 'applied';
      both[1]!.status = 'failed';
      expect(await reconcile(backend, both, now)).toMatchObject({ isEqual: true, outcomes });
      vi.unstubAllEnvs();
      expect(await reconcile(backend, both, now)).toMatchObject({
        isEqual: true,
        outcomes: [{ ok: true }, { ok: true }],
      });
      expect(shown()).toContain(word);
    },
  );

  test('without the set types of the SYN proxy the agent says so from its start, and a limit on TCP is enforced', async () => {
    const { backend, limits, shown } = flooded('iptables');
    lacking('ipset', 'hash:ip,port,ip');
    await backend.restore([], now());
    expect.soft(backend.limitations()).toEqual([expect.stringContaining('hash:ip,port,ip')]);
    expect(await backend.change(limits, [], now())).toMatchObject([{ ok: true }]);
    expect(shown()).not.toMatch(/SYNPROXY|cybermesh_trial/);
    // The survey of the host asks for the limitations at any time, also while the probe is repeated.
    const said = new Set<string>();
    const asking = setInterval(() => said.add(backend.limitations().join()));
    await reconcile(backend, limits, now).finally(() => clearInterval(asking));
    expect.soft([...said]).toEqual(backend.limitations());
    vi.unstubAllEnvs();
    await reconcile(backend, limits, now);
    expect(shown()).toContain('SYNPROXY');
    expect(backend.limitations()).toEqual([]);
  });

  test.each([
    ['nftables', 'nft', 'rt mtu'],
    ['iptables', 'iptables-restore', 'TCPMSS'],
    ['iptables', 'ip6tables-restore', 'TCPMSS'],
    ['nftables', 'nft', 'socket transparent'],
    ['iptables', 'iptables-restore', '-m socket'],
  ])('%s keeps its SYN proxy while %s refuses `%s`', async (name, program, word) => {
    const { backend, limits, shown } = flooded(name);
    lacking(program, word);
    expect(await backend.restore(limits, now())).toMatchObject([{ ok: true }]);
    expect(backend.limitations()).toEqual([]);
    expect(shown()).toMatch(/synproxy/i);
  });

  test.each([
    ['nftables', 'nft', 'rt mtu'],
    ['iptables', 'iptables-restore', '-m socket'],
  ])('%s has all of its SYN proxy after %s failed once at `%s`', async (name, program, word) => {
    const { backend, limits, shown } = flooded(name);
    // Only the first call can make the folder, which lies beside the script.
    lacking(program, word, `if mkdir "$0.failed" 2> /dev/null; then ${BUSY}; fi`);
    expect(await backend.restore(limits, now())).toMatchObject([{ ok: true }]);
    expect(shown()).toContain(word);
  });

  test('a SYN proxy that only the kernel refuses counts as missing, and a limit on TCP is enforced', async () => {
    const { backend, limits, shown } = flooded('iptables');
    // iptables accepts the proxy without a protocol, and the kernel does not.
    const spoil = `sed '/SYNPROXY/s/-p tcp --tcp-flags [^ ]* [^ ]*//'`;
    const instead = `${spoil} | ${programOf('iptables-restore')} "$@"; exit`;
    failing('iptables-restore', '', '$n -gt 0', instead);
    expect(await backend.restore(limits, now())).toMatchObject([{ ok: true }]);
    expect(backend.limitations()).toEqual([NO_PROXY]);
    expect(shown()).not.toMatch(/SYNPROXY|TRIAL/);
  });

  test.each(['nftables', 'iptables'])(
    '%s leaves handshakes to a host for as long as it always sends SYN cookies',
    async (name) => {
      const { host, backend, limits, shown } = flooded(name);
      host.set({ 'ipv4/tcp_syncookies': 2 });
      expect(await backend.restore(limits, now())).toMatchObject([{ ok: true }]);
      expect(await reconcile(backend, limits, now)).toMatchObject({ isEqual: true });
      expect(shown()).not.toMatch(/synproxy/i);
      expect(backend.limitations()).toEqual([]);
      host.set({ 'ipv4/tcp_syncookies': 1 });
      await reconcile(backend, limits, now);
      expect(shown()).toMatch(/synproxy/i);
    },
  );

  test('the cause of a refusal is reported when iptables puts it below its version', async () => {
    const { backend } = flooded('iptables');
    const said = 'iptables-restore v1.8.9 (nf_tables): \\nline 3: RULE_APPEND failed\\n';
    failing('iptables-restore', '', '$n -gt 0', `printf '${said}' >&2; exit 4`);
    expect(await backend.probe()).toMatchObject({
      error: { reason: expect.stringContaining('line 3: RULE_APPEND failed') },
    });
  });

  test('the rule that nft refuses is named in the reason', async () => {
    const { backend, limits } = flooded('nftables');
    const spoil = `sed 's/ct state related accept/jump absent/' | ${programOf('nft')} "$@"; exit`;
    failing('nft', '-f', '$n -gt 0', spoil);
    expect(await backend.restore(limits, now())).toMatchObject([
      { reason: expect.stringMatching(/No such file.*add rule .* input jump absent$/) },
    ]);
  });

  test('a listing that nft breaks off is a fault of the comparison, and does not stop the brake', async () => {
    const { backend, limits, shown } = flooded('nftables');
    await backend.restore(limits, now());
    failing('nft', 'list table', '$n -le 2', `echo '{"nftables": [{"table": {"flags": '; exit 0`);
    expect(await reconcile(backend, limits, now)).toMatchObject({ fault: { code: 'rejected' } });
    expect(await backend.clear()).toMatchObject({ ok: true });
    expect(shown()).toBe('');
  });
});
