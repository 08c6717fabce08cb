/** The commands `users` and `tokens`, run as from a terminal. */
import { createHash } from 'node:crypto';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { PassThrough } from 'node:stream';
import { afterAll, expect, test } from 'vitest';
import { changeAccounts, readAccounts, standingAccounts } from '#actors/api/accounts/file.ts';
import { isPassword, keepPassword } from '#actors/api/accounts/passwords.ts';
import { readSecret } from '#actors/api/accounts/secret-input.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { launchCybermesh, temporaryFolder } from '#test/kit/node/processes.ts';

const folder = temporaryFolder();
const file = path.join(folder.path, 'accounts.json');
const TOPOLOGY = ['config/local.yaml', '--set', `api.accounts.file=${file}`];
afterAll(folder.remove);

test('a user is added with a password from standard input, listed and removed', async () => {
  const adding = launchCybermesh(['users', 'add', 'alice', ...TOPOLOGY, '--role', 'operator'], {
    input: true,
  });
  adding.type('a long enough password\n');
  expect(await adding.done).toMatchObject({ code: 0, stdout: 'alice may log in as operator\n' });
  const [alice] = readAccounts(file).users;
  expect(await isPassword('a long enough password', alice!.password)).toBe(true);
  expect(await isPassword('a long enough passwor', alice!.password)).toBe(false);
  expect((await commandLine('users', 'list', ...TOPOLOGY)).out).toBe('alice  operator\n');
  expect(await commandLine('users', 'add', 'alice', ...TOPOLOGY)).toMatchObject({
    ...{ code: 1, err: 'error: there is a user alice\n' },
  });
  expect((await commandLine('users', 'remove', 'bob', ...TOPOLOGY)).err).toMatch(/no user bob/);
  expect((await commandLine('users', 'remove', 'alice', ...TOPOLOGY)).code).toBe(0);
  expect(readAccounts(file).users).toEqual([]);
});

test('a new password replaces the old one, unless it is too short', async () => {
  const password = await keepPassword('the first password');
  changeAccounts(file, (now) => ({
    ...now,
    users: [{ name: 'cy', role: 'admin', madeAtMs: 0, password }],
  }));
  const change = (typed: string) => {
    const changing = launchCybermesh(['users', 'password', 'cy', ...TOPOLOGY], { input: true });
    changing.type(`${typed}\n`);
    return changing.done;
  };
  expect(await change('short')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('at least'),
  });
  expect(readAccounts(file).users).toMatchObject([{ password }]);
  expect((await change('the second password')).code).toBe(0);
  const [cy] = readAccounts(file).users;
  expect([cy!.role, await isPassword('the second password', cy!.password)]).toEqual([
    'admin',
    true,
  ]);
  await commandLine('users', 'remove', 'cy', ...TOPOLOGY);
});

test('a token is printed once and kept as a hash, with its end and its scope', async () => {
  const scope = ['--only', '/metrics', '--for', '2d'];
  const { out, code } = await commandLine('tokens', 'add', 'prometheus', ...TOPOLOGY, ...scope);
  expect([code, out]).toEqual([0, expect.stringMatching(/^cybermesh_[\w-]{43}\n$/)]);
  const [token] = readAccounts(file).tokens;
  const hash = createHash('sha256').update(out.trim()).digest('hex');
  expect(token).toMatchObject({ role: 'viewer', only: ['/metrics'], hash });
  expect(token!.untilMs - token!.madeAtMs).toBe(2 * 86_400_000);
  expect(readFileSync(file, 'utf8')).not.toContain(out.trim());
  const listed = await commandLine('tokens', 'list', ...TOPOLOGY, '-o', 'json');
  expect(JSON.parse(listed.out)).toEqual([expect.not.objectContaining({ hash: token!.hash })]);
  expect((await commandLine('tokens', 'list', ...TOPOLOGY)).out).toMatch(
    /^prometheus +viewer +until .*\/metrics\n$/,
  );
  const again = await commandLine('tokens', 'add', 'prometheus', ...TOPOLOGY, '--role', 'admin');
  expect([again.code, again.out, readAccounts(file).tokens]).toEqual([1, '', [token]]);
  expect((await commandLine('tokens', 'revoke', 'prometheus', ...TOPOLOGY)).code).toBe(0);
  expect(readAccounts(file).tokens).toEqual([]);
});

test('with -o json a change to an account is reported as one document', async () => {
  await commandLine('tokens', 'add', 'old', ...TOPOLOGY);
  const bob = {
    name: 'bob',
    role: 'viewer',
    madeAtMs: 0,
    password: await keepPassword('x'),
  } as const;
  changeAccounts(file, (now) => ({ ...now, users: [bob] }));
  for (const words of [
    ['tokens', 'revoke', 'old'],
    ['users', 'remove', 'bob'],
  ]) {
    const { out } = await commandLine(...words, ...TOPOLOGY, '-o', 'json');
    expect(JSON.parse(out)).toEqual({ ok: true, name: words[2] });
  }
});

test('a leaked token is revoked by itself, and is not printed again', async () => {
  const token = (await commandLine('tokens', 'add', 'leaked', ...TOPOLOGY)).out.trim();
  const revoke = () => commandLine('tokens', 'revoke', token, ...TOPOLOGY);
  expect(await revoke()).toMatchObject({ code: 0, out: 'leaked is revoked\n' });
  expect(readAccounts(file).tokens).toEqual([]);
  expect(await revoke()).toMatchObject({
    code: 1,
    err: 'error: there is no token cybermesh_***\n',
  });
});

test('a token can be restricted to any route, and to the routes below a path', async () => {
  const scope = ['/openapi.json', '/runtime', '/blocks/:height'].flatMap((one) => ['--only', one]);
  expect((await commandLine('tokens', 'add', 'tool', ...TOPOLOGY, ...scope)).code).toBe(0);
  await commandLine('tokens', 'revoke', 'tool', ...TOPOLOGY);
});

test('a token that can call some of its paths is made, with a warning about the others', async () => {
  const scope = ['--only', '/metrics', '--only', '/api/v1/metrics'];
  const { code, err } = await commandLine('tokens', 'add', 'tool', ...TOPOLOGY, ...scope);
  expect([code, err]).toEqual([0, expect.stringMatching(/warning: .* below \/api\/v1\/metrics;/)]);
  await commandLine('tokens', 'revoke', 'tool', ...TOPOLOGY);
});

test('what cannot be meant is refused with the remedy, and nothing is written', async () => {
  const refusals: readonly (readonly [readonly string[], RegExp])[] = [
    [['users'], /an action \(add, list, remove, password\) is missing/],
    [['users', 'add'], /the name of the user is missing/],
    [['users', 'dance', 'x'], /unknown action dance/],
    [['users', 'add', 'x', '--role', 'root'], /--role takes viewer, operator, admin, not root/],
    [['users', 'add', 'x', '--password', 'y'], /unknown option --password/],
    [['users', 'remove', 'x', '--role', 'admin'], /--role goes with add/],
    [['tokens', 'add', 'x', '--for', 'ever'], /--for/],
    [['tokens', 'add', 'x', '--only', 'metrics'], /--only takes a path as \/metrics/],
    [['tokens', 'add', 'x', '--only', '/api/v1/metrics', ...TOPOLOGY], /without \/api\/v1/],
    [['tokens', 'add', 'x', '--only', '/metric', ...TOPOLOGY], /below \/metric;/],
    [['tokens', 'add', 'x', '--only', '/blocks/7', ...TOPOLOGY], /below \/blocks\/7/],
  ];
  for (const [args, why] of refusals) {
    const { code, err } = await commandLine(...args);
    expect([args, code, err]).toEqual([args, 2, expect.stringMatching(why)]);
  }
  expect((await commandLine('tokens', 'add', '\u001b[31m', ...TOPOLOGY)).err).toMatch(/up to 64/);
});

/** Types these lines into a fake terminal. Returns the secret that was read, and the terminal's output. */
const typing = (...lines: readonly string[]) => {
  const input = Object.assign(new PassThrough(), { isTTY: true });
  const output = new PassThrough();
  let shown = '';
  output.on('data', (chunk) => {
    shown += String(chunk);
    // Each line is typed only after its prompt has appeared.
    if (String(chunk).endsWith(': ')) input.write(`${lines[asked++] ?? ''}\r`);
  });
  let asked = 0;
  return { answer: readSecret(input, output), shown: () => shown };
};

test('a password that is typed is asked for twice and never shown', async () => {
  const good = typing('open sesame please', 'open sesame please');
  expect(await good.answer).toEqual({ ok: true, value: 'open sesame please' });
  expect(good.shown()).not.toContain('sesame');
  expect(await typing('one', 'other').answer).toEqual({
    ...{ ok: false, error: 'the two passwords differ' },
  });
});

test('a file that is damaged, open to others or of a newer release is refused by name', () => {
  const broken = path.join(folder.path, 'broken.json');
  const read = (text: string, mode = 0o600) => {
    writeFileSync(broken, text);
    chmodSync(broken, mode);
    return () => readAccounts(broken);
  };
  for (const mode of [0o640, 0o602]) {
    expect(read('{"version":1,"users":[],"tokens":[]}', mode)).toThrow(/chmod 600/);
  }
  expect(read('{')).toThrow(/not valid JSON/);
  expect(read('{"version":2}')).toThrow(/version 2, which a newer release wrote/);
  expect(read('{"version":1,"users":[{}],"tokens":[]}')).toThrow(/damaged at users.0/);
  const faults: string[] = [];
  const standing = standingAccounts(broken, (fault) => faults.push(fault));
  expect([standing(), standing()].map(({ users }) => users)).toEqual([[], []]);
  expect(faults).toHaveLength(1);
});

test('of two commands that change the accounts at a time one is refused', () => {
  const change = () => changeAccounts(file, (now) => now);
  expect(() =>
    changeAccounts(file, (now) => {
      expect(change).toThrow(/another command changes the accounts; if none does, remove/);
      return now;
    }),
  ).not.toThrow();
  expect(change).not.toThrow();
});

test('accounts that could not be read for want of a file descriptor are read when there is one again', async () => {
  const own = path.join(folder.path, 'short.json');
  const token = { name: 'ci', role: 'viewer', madeAtMs: 0, untilMs: 0 } as const;
  changeAccounts(own, () => ({
    users: [],
    tokens: [{ ...token, only: [], hash: '0'.repeat(64) }],
  }));
  const faults: string[] = [];
  const standing = standingAccounts(own, (fault) => faults.push(fault));
  await shortOfFiles(own, () => [standing(), standing()]);
  expect(faults).toEqual([expect.stringContaining('EMFILE')]);
  expect(standing().tokens).toHaveLength(1);
});
