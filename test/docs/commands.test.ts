/**
 * Every command in the documentation goes through the real command-line parser. Nothing starts, because this test
 * locks the data folders, and withholds each topology from its command after validating it.
 */
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FEATURE_NAMES } from '#proto/features.ts';
import { benchNames } from '#runtime/cli/bench.ts';
import { type CliIo, type Command, EXIT } from '#runtime/cli/command.ts';
import { domainModules } from '#runtime/cli/domain-modules.ts';
import { type Lock, takeLock } from '#runtime/cli/lock.ts';
import { loadTopology } from '#runtime/topology/load.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { ROOT, temporaryFolder } from '#test/kit/node/processes.ts';
import { pcap } from '#test/kit/traffic/packets.ts';
import { routeOf } from './api-routes.ts';
import { blocksOf, pages } from './pages.ts';
import { type ShellCommand, shellCommands } from './shell.ts';

const folder = temporaryFolder('cybermesh-docs-');
const before = process.cwd();
const locks: Lock[] = [];
const acting = new Map<string, Command>();

beforeAll(async () => {
  symlinkSync(path.join(ROOT, 'config'), path.join(folder.path, 'config'));
  process.chdir(folder.path);
  for (const data of ['data', 'data/cluster', 'data/north', 'mesh']) {
    mkdirSync(data, { recursive: true });
    const lock = takeLock(data, Date.now());
    if (lock.ok) locks.push(lock.value);
  }
  writeFileSync('capture.pcap.gz', pcap([]));
  writeFileSync('flows.csv.gz', `${['src_ip', 'dst_ip', 'timestamp', ...FEATURE_NAMES].join()}\n`);
  for (const [, module] of await domainModules()) {
    if (!module.ok) throw new Error(module.error);
    for (const [name, command] of Object.entries(module.value.commands ?? {})) {
      acting.set(name, command);
    }
  }
});
afterAll(() => {
  for (const lock of locks) lock.release();
  process.chdir(before);
  folder.remove();
});

const KEY = '0'.repeat(63);
/** Replaces each `<key>` placeholder with a different key, and a hash that the shell reads from a file with a made-up one. */
const filled = (words: readonly string[]): string[] =>
  words.map((word, k) => word.replace(/<key>|\$\(cat \S+\.sha256\)/, `${KEY}${k.toString(16)}`));

/** Runs an actor's command, and returns any usage or topology error. The topology is validated but withheld, so nothing is changed. */
const runActing = async (command: Command, args: string[]): Promise<string> => {
  let said = '';
  const say = (text: string): void => {
    said += `${text}\n`;
  };
  let fault = '';
  const io: CliIo = {
    out: say,
    err: say,
    json: false,
    topology: async (file, set = []) => {
      const loaded = await loadTopology(file, { set });
      if (!loaded.ok) fault = JSON.stringify(loaded.error);
      return undefined;
    },
    bus: async () => ({ ok: false, error: 'there is no bus here' }),
  };
  const code = await command.run(args, io);
  return code === EXIT.usage ? said : fault;
};

/** What is wrong with `node runtime ...`, or ''. */
const ownFault = async ([name = '', ...rest]: readonly string[]): Promise<string> => {
  const args = filled(rest);
  if (name === 'bench') {
    const isThere = args[0] === undefined || benchNames(path.join(ROOT, 'bench')).includes(args[0]);
    return isThere ? '' : `no benchmark ${args[0]}`;
  }
  const command = acting.get(name);
  if (command !== undefined && !args.includes('--help')) return runActing(command, args);
  const { code, err } = await commandLine(name, ...args);
  const isRefused = code === EXIT.usage || code === EXIT.configuration;
  const isPlain = name === 'check' || name === 'config' || name === 'help';
  return isRefused || (isPlain && code !== EXIT.ok) ? err : '';
};

const manifest = JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8')) as {
  scripts: { [name: string]: string };
};

const fileFault = (file: string): string =>
  existsSync(path.join(ROOT, file)) ? '' : `there is no ${file}`;

const npmFault = ([verb = '', name = '', ...rest]: readonly string[]): string => {
  if (verb === 'run') return manifest.scripts[name] === undefined ? `no script ${name}` : '';
  if (verb === 'test') return name === '--' && rest[0] ? testFault(rest[0]) : '';
  return ['ci', 'start', 'install', 'pack'].includes(verb) ? '' : `npm ${verb}`;
};
const testFault = (file: string): string =>
  existsSync(path.join(ROOT, file)) ? '' : fileFault(`${file}.test.ts`);

const curlFault = (words: readonly string[]): string => {
  const url = words.find((word) => word.startsWith('http')) ?? '';
  const method = words[words.indexOf('-X') + 1] ?? '';
  const { pathname } = new URL(url);
  return routeOf(words.includes('-X') ? method : 'GET', pathname) === undefined ? url : '';
};

const nodeFault = async (words: readonly string[]): Promise<string> => {
  const [first = '', ...rest] = words.filter((word) => !word.startsWith('--inspect'));
  if (first === 'runtime' || first === 'runtime/index.js') return ownFault(rest);
  return first.startsWith('node_modules/') ? '' : fileFault(first);
};

const kubectlFault = (words: readonly string[]): string => {
  const at = words.indexOf('-k');
  return at < 0 ? '' : fileFault(words[at + 1] ?? '');
};

/** Third-party programs, whose arguments are not checked. */
const OTHERS = new Set(['(umask', 'python3', '../venv/bin/pip', '../venv/bin/python', 'systemctl']);

/** These commands install the package. test/integration/package.test.ts runs them. */
const INSTALLING = new Set(['mkdir', 'tar', 'cp']);

const faultOf = async ({ words, where }: ShellCommand): Promise<string> => {
  const [program = '', ...args] = words.filter((word, k) => k > 0 || !/^[A-Z_\d]+=/.test(word));
  if (program === 'node' || program === 'node_modules/.bin/node') return nodeFault(args);
  if (program === 'npx' && args[0] === 'cybermesh') return ownFault(args.slice(1));
  if (program === 'npm') return npmFault(args);
  if (program === 'curl') return curlFault(args);
  if (program === 'kubectl') return kubectlFault(args);
  if (INSTALLING.has(program) && where.startsWith('config/deploy/README.md')) return '';
  return OTHERS.has(program) ? '' : `nobody knows what ${program} is`;
};

test('every command in the documents is understood, and names what exists', async () => {
  const blocks = pages().flatMap(blocksOf);
  const commands = blocks.filter((block) => block.language === 'sh').flatMap(shellCommands);
  expect(commands.length).toBeGreaterThan(50);
  const faults: string[] = [];
  for (const command of commands) {
    const fault = await faultOf(command);
    if (fault !== '') faults.push(`${command.where}: ${command.words.join(' ')}: ${fault}`);
  }
  expect(faults).toEqual([]);
});

test('a wrong option, setting, command, file, script or route is found', async () => {
  const lines = [
    'node runtime start config/local.yaml --fro 3s',
    'node runtime start config/local.yaml --set v1.replica.config.timeout=1',
    'node runtime panic config/local.yaml --set enforcer.config.backnd=noop',
    'node runtime decisions ad config/local.yaml',
    'node runtime stat',
    'node bench/none.ts',
    'npm run none',
    'curl -X POST http://127.0.0.1:9441/api/v1/health',
    'frobnicate',
  ];
  const text = `${lines.join('\n')}\n`;
  const commands = shellCommands({ language: 'sh', text, where: '' });
  expect(commands).toHaveLength(lines.length);
  for (const command of commands)
    expect(await faultOf(command), command.words.join(' ')).not.toBe('');
});

test('words of a shell: quotes, comments, continued lines, one command after another', () => {
  const text = 'a \'b c\' --d="e f"g # h\ni \\\n  j && k#l\n';
  expect(shellCommands({ language: 'sh', text, where: 'x' }).map(({ words }) => words)).toEqual([
    ['a', 'b c', '--d=e fg'],
    ['i', 'j'],
    ['k#l'],
  ]);
});
