import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { encodeGenesis } from '#proto/genesis.ts';
import { command } from '#runtime/cli/check.ts';
import { command as configShow } from '#runtime/cli/config-show.ts';
import { terminal } from '#runtime/cli/terminal.ts';
import { testGenesis } from '#test/kit/chain/chain-genesis.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

const deep = `genesis: { create: true }
supervise:
  intensity: { restarts: 20, periodS: 10 }
  children:
    - name: group
      intensity: { restarts: 20, periodS: 10 }
      children:
        - { name: bus, actor: bus }
`;

const seven = `genesis: { create: true }
supervise:
  children:
    - { name: bus, actor: bus }
${Array.from({ length: 7 }, (_, k) => `    - { name: v${k}, actor: replica, config: { name: v${k}, key: v${k}.pem, listen: /ip4/127.0.0.1/tcp/${7001 + k}, peers: {} } }`).join('\n')}
`;

const check = async (
  json: boolean,
  topology = deep,
): Promise<{ code: number; out: string; err: string }> => {
  const folder = mkdtempSync(path.join(tmpdir(), 'cybermesh-check-'));
  const file = path.join(folder, 'deep.yaml');
  // In ./data there may be the genesis of an `npm start`, whose votes would count.
  writeFileSync(file, `${topology}node: { dataDir: ${JSON.stringify(folder)} }\n`);
  let [out, err] = ['', ''];
  const streams = {
    out: { write: (text: string) => (out += text) },
    err: { write: (text: string) => (err += text) },
  };
  try {
    const code = await command.run([file], terminal(streams, json));
    return { code, out, err };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};

test('check warns of intensities that multiply on standard error, and is content', async () => {
  const { code, out, err } = await check(false);
  expect(code).toBe(0);
  expect(out).toContain('deep.yaml: ok, 1 actors on 1 threads');
  expect(err).toMatch(/deep\.yaml:6:\d+ group\.intensity\.restarts: warning: intensities multiply/);
});

test('a certificate of the API that cannot be used is a warning, because other commands do not need it', async () => {
  const { code, err } = await check(
    false,
    `genesis: { create: true }
supervise:
  children:
    - { name: api, actor: api, config: { tls: { cert: absent.crt, key: absent.key } } }
`,
  );
  expect(err).toMatch(/deep\.yaml:4:\d+ api\.config\.tls: warning: .*ENOENT.*absent\.crt/);
  expect(code).toBe(0);
});

test('of validators check says how many votes decide', async () => {
  expect((await check(false, seven)).out).toContain('quorum 5 of 7 votes');
  expect(JSON.parse((await check(true, seven)).out).notes).toEqual(['quorum 5 of 7 votes']);
  expect((await check(false)).out).not.toContain('quorum');
});

test('with -o json the warnings stand beside the errors, each with its place', async () => {
  const { code, out, err } = await check(true);
  expect([code, err]).toEqual([0, '']);
  expect(JSON.parse(out)).toMatchObject({
    ok: true,
    errors: [],
    warnings: [{ line: 6, path: 'group.intensity.restarts' }],
  });
});

test('what is wrong with --source is said of --source, not of the setting that it stands for', async () => {
  let said = '';
  const streams = { out: { write: () => '' }, err: { write: (text: string) => (said += text) } };
  const wrong = ['config/local.yaml', '--source', 'pcap:/there/is/none.pcap'];
  expect(await command.run(wrong, terminal(streams, false))).toBe(78);
  expect(said).toMatch(/^--source pcap:\/there\/is\/none\.pcap: .* does not exist/);
});

test('--source is that of the node that --node names, and of no other', async () => {
  const sourceAt = async (...more: string[]): Promise<string> => {
    let said = '';
    const streams = {
      out: { write: (text: string) => (said += text) },
      err: { write: (text: string) => (said += text) },
    };
    const args = ['show', 'config/sites.yaml', '--origin', '--source', 'synthetic', ...more];
    await configShow.run(args, terminal(streams, false));
    return said;
  };
  const north = await sourceAt('--node', 'north');
  expect(north).toMatch(
    /^north\.sensor\.telemetry\.config\.source\.kind = "?synthetic"? .*--source/m,
  );
  expect(north).toMatch(/^south\.sensor\.telemetry\.config\.source\.kind = "?none/m);
  expect(await sourceAt('--node', 'center')).toContain(
    '--source synthetic: no actor telemetry runs on this node, but on north, south: say which one this is with --node',
  );
});

test.each([
  ['ensemble', '{ weights: { ml: 0, rules: 0, math: 0 } }', 'all weights are 0'],
  ['bus', '{ recordBytesMax: 1024 }', 'larger ones are dropped'],
  ['features', '{ flowsMax: 1000000 }', 'to 2018 MiB, and the thread is ended at 1024'],
  ['features', '{ windows: { hostsMax: 65536 } }', 'raise node.threads.offHeapMb'],
])('check warns of %s with %s, and not of its defaults', async (actor, config, words) => {
  const line = (given: string) =>
    `genesis: { create: true }\nsupervise:\n  children:\n    - { name: one, actor: ${actor}, config: ${given} }\n`;
  const { code, err } = await check(false, line(config));
  expect(code).toBe(0);
  expect(err).toMatch(/deep\.yaml:4:\d+ one\.config\S*: warning: /);
  expect(err).toContain(words);
  expect(await check(false, line('{}'))).toMatchObject({ code: 0, err: '' });
});

test('a genesis that is missing or not the pinned one is a warning, because it may be copied later', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const file = path.join(folder.path, 'genesis.json');
  const pinning = (sha256: string) =>
    check(
      false,
      `genesis: { file: ${JSON.stringify(file)}, sha256: "${sha256}" }
supervise: { children: [{ name: bus, actor: bus }] }
`,
    );
  const unset = '0'.repeat(64);
  expect(await pinning(unset)).toMatchObject({
    code: 0,
    err: expect.stringMatching(/deep\.yaml:1:\d+ genesis: warning: .*genesis\.json cannot be read/),
  });
  const bytes = encodeGenesis(testGenesis());
  writeFileSync(file, bytes);
  const sha256 = hex(crypto.sha256(bytes));
  expect(await pinning(unset)).toMatchObject({ code: 0, err: expect.stringContaining(sha256) });
  expect(await pinning(sha256)).toMatchObject({ code: 0, err: '' });
});
