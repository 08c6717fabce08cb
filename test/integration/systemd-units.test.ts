/** The shipped units start under their own restrictions, and can do there what they are for. */
import { mkdirSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { until } from '#test/kit/actors/system.ts';
import { isRoot } from '#test/kit/machine/namespaces.ts';
import { hasPrograms } from '#test/kit/machine/programs.ts';
import { run } from '#test/kit/machine/shell.ts';
import {
  APPLIED,
  directivesOf,
  NOT_APPLIED,
  startUnit,
  type UnitStart,
} from '#test/kit/machine/systemd-unit.ts';
import { FEW_THREADS_EACH } from '#test/kit/node/few-threads.ts';
import { NO_SPARE } from '#test/kit/node/local-node.ts';
import { NODE, ROOT, type Running, temporaryFolder } from '#test/kit/node/processes.ts';
import { prepareValidators } from '#test/kit/node/validators.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';

const FOLDER = path.join(ROOT, 'config', 'deploy', 'systemd');
const PROBE = path.join(ROOT, 'config', 'deploy', 'probe.js');
/** Polling is slow, because each poll starts a process. */
const PATIENTLY = [PATIENCE_MS, 250] as const;
const textOf = (unit: string): string => readFileSync(path.join(FOLDER, unit), 'utf8');
/** Directives that say how systemd manages a service, and restrict nothing. */
const MANAGEMENT =
  /^(?:Type|User|StateDirectory|StateDirectoryMode|WorkingDirectory|Environment|EnvironmentFile|ExecStart|KillMode|TimeoutStopSec|Restart|RestartSec|RestartPreventExitStatus)$/;

test('each restriction of the units is one that the tests apply, or are known not to', () => {
  for (const unit of readdirSync(FOLDER)) {
    const names = directivesOf(textOf(unit)).map(([name]) => name);
    expect(names.length).toBeGreaterThan(20);
    const unknown = names.filter((name) => !MANAGEMENT.test(name) && !APPLIED.has(name));
    expect(unknown.filter((name) => !NOT_APPLIED.has(name))).toEqual([]);
  }
});

/** ONNX Runtime keeps an id of the device, and the events that it has yet to upload, in the home folder. */
const reportsIn = (home: string): readonly string[] =>
  readdirSync(home, { recursive: true, encoding: 'utf8' }).filter((name) =>
    /onnxruntime/.test(name),
  );

const canRun =
  isRoot && hasPrograms('ip', 'unshare', 'setpriv', 'systemd-analyze', 'iptables', 'ipset');
const needs =
  '(needs root and ip and unshare and setpriv and systemd-analyze and iptables and ipset)';

describe.skipIf(!canRun)(`under its own restrictions ${needs}`, () => {
  const netns = `cm${process.pid}-units`;
  let folder: ReturnType<typeof temporaryFolder>;
  beforeAll(() => {
    folder = temporaryFolder('cybermesh-units-');
    run('chmod', '755', folder.path);
    run('ip', 'netns', 'add', netns);
    run('ip', '-n', netns, 'link', 'set', 'lo', 'up');
  });
  afterAll(() => {
    run('ip', 'netns', 'del', netns);
    folder.remove();
  });
  const inside = (...words: readonly string[]): string =>
    run('ip', 'netns', 'exec', netns, ...words);

  const answers = (url: string): boolean => {
    try {
      inside(NODE, PROBE, url);
      return true;
    } catch {
      return false;
    }
  };

  /** Converts `--set` arguments to the variables of an EnvironmentFile. */
  const variablesOf = (lines: readonly string[]): UnitStart['settings'] =>
    Object.fromEntries(
      lines.map((line) => {
        const [, at = '', value = ''] = /^([^=]+)=(.*)$/.exec(line) ?? [];
        return [`CYBERMESH_${at.toUpperCase().replaceAll('.', '__')}`, value];
      }),
    );

  const begin = (
    component: keyof typeof FEW_THREADS_EACH,
    more: Readonly<Record<string, string>>,
  ): Running => {
    const unit = readdirSync(FOLDER).find((one) => one.includes(component))!;
    const state = path.join(folder.path, component);
    const { genesis } = prepareValidators(state);
    const text = textOf(unit).replaceAll('%i', 'v1').replaceAll('%H', 'host-7');
    const settings = {
      ...variablesOf([NO_SPARE, ...FEW_THREADS_EACH[component]]),
      CYBERMESH_NODE__DATADIR: state,
      CYBERMESH_GENESIS__FILE: genesis.file,
      CYBERMESH_GENESIS__SHA256: genesis.sha256,
      CYBERMESH_BUS: '{ driver: embedded }',
      ...more,
    };
    return startUnit({ unit: text, state, netns, settings });
  };
  /** Waits until the API of the node answers and `look` finds what it expects, and ends the node. */
  const whileRunning = async (node: Running, port: number, look: () => boolean): Promise<void> => {
    try {
      const url = `http://127.0.0.1:${port}/api/v1/health`;
      await node.saw(/the API listens/);
      await until(
        () => {
          if (node.child.exitCode !== null) throw new Error(node.output());
          return answers(url);
        },
        ...PATIENTLY,
      );
      await until(look, ...PATIENTLY);
    } finally {
      node.signal('SIGTERM');
      await node.done;
    }
  };

  test('a detector listens on an interface, and reports nothing to the makers of its libraries', async () => {
    const source = '{ kind: live, interface: lo }';
    const HOME = path.join(folder.path, 'detector');
    const node = begin('detector', {
      HOME,
      CYBERMESH_DETECTION__TELEMETRY__CONFIG__SOURCE: source,
    });
    await node.saw(/every actor runs/);
    // /proc/net/packet has a header line, and then one line for each packet socket.
    await whileRunning(node, 9441, () => /\n\S/.test(inside('cat', '/proc/net/packet')));
    expect(reportsIn(HOME)).toEqual([]);
  });

  test('nor does a program that opens a model without a node, as the evaluation does', () => {
    const home = path.join(folder.path, 'home');
    mkdirSync(home);
    const program = `const { openModel, OWN_MODELS } = await import('${ROOT}/actors/ml/session.ts');
await (await openModel(OWN_MODELS, 'ddos')).close();`;
    inside('env', '-i', `HOME=${home}`, NODE, '--input-type=module', '-e', program);
    expect(reportsIn(home)).toEqual([]);
  });

  test('a validator listens for the others', async () => {
    const node = begin('validator', {
      CYBERMESH_VALIDATOR__WITH__KEY: 'v1.pem',
      CYBERMESH_DATABASE__URL: 'postgres://nobody@127.0.0.1:1/none?sslmode=disable',
    });
    // Port 7001, in the state LISTEN.
    const listens = /: 00000000:1B59 \S+ 0A /;
    await whileRunning(node, 9442, () => listens.test(inside('cat', '/proc/net/tcp')));
  });

  test('an agent writes its rules with iptables', async () => {
    const node = begin('enforcer', { CYBERMESH_ENFORCER__CONFIG__BACKEND: 'iptables' });
    const metrics = `(await fetch('http://127.0.0.1:9443/api/v1/metrics')).text()`;
    // The signal also ends the agent's programs, so a stop before it has read its rules back would be logged as a fault.
    const isUp = (): boolean =>
      /^cybermesh_enforcer_backend_up\S* 1$/m.test(
        inside(NODE, '-e', `console.log(await ${metrics})`),
      );
    await whileRunning(
      node,
      9443,
      () => inside('iptables', '-S', 'INPUT').includes('-A INPUT -j CYBERMESH-INPUT') && isUp(),
    );
    // The agent was able to inspect the host that it protects.
    expect(node.output()).not.toMatch(/cannot be read/);
  });
});
