/** `cluster restart` against stand-ins, which answer on the sockets of a node and come back at once when they are stopped. */
import { rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { memberNames, VALIDATORS } from '#actors/replica/cluster/plan.ts';
import { startProcesses } from '#actors/replica/cluster/processes.ts';
import { apiSocket } from '#runtime/control/api-socket.ts';
import { controlPath } from '#runtime/control/control.ts';
import { serveCalls } from '#runtime/control/local-calls.ts';
import { listenForOwner } from '#runtime/control/owner-socket.ts';
import { commandLine } from '#test/kit/node/command-line.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';

/** Higher than any process id of Linux. */
const PID_FIRST = 2 ** 23;
/** The clock moves only when a stand-in says that it is not ready, and then by this much. */
const REFUSAL_MS = 20_000;

const standIns = async (unready: Set<string> = new Set()) => {
  const folder = temporaryFolder('restart-');
  onTestFinished(() => folder.remove());
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const pids = new Map(memberNames.map((name, at) => [name, PID_FIRST + at]));
  const stopped: string[] = [];
  const kill = vi.spyOn(process, 'kill').mockImplementation((pid) => {
    const [name] = [...pids].find(([, one]) => one === pid)!;
    stopped.push(name);
    unready.delete(name);
    pids.set(name, pid + pids.size);
    return true;
  });
  onTestFinished(() => kill.mockRestore());
  const places = memberNames.map((name) => ({
    name,
    topology: name.startsWith('v') ? 'validator' : name,
    dataDir: path.join(folder.path, name),
    apiPort: 0,
  }));
  const committee = VALIDATORS.map((name) => ({ name, connected: true }));
  for (const { name, dataDir } of places) {
    const api = createServer((_request, response) => {
      if (unready.has(name)) vi.advanceTimersByTime(REFUSAL_MS);
      response.writeHead(unready.has(name) ? 503 : 200).end(JSON.stringify({ committee }));
    });
    const sockets = [
      await listenForOwner(api, apiSocket(dataDir)),
      await serveCalls(controlPath(dataDir), { status: async () => ({ pid: pids.get(name) }) }),
    ];
    for (const one of sockets) onTestFinished(() => one.close());
  }
  const file = path.join(folder.path, 'cluster.json');
  writeFileSync(file, JSON.stringify(places));
  /** The detector exits, and the cluster notes whether that was the end of its source. */
  const endDetector = (hasEnded: boolean): void => {
    rmSync(controlPath(path.join(folder.path, 'detector')));
    const noted = places.map((one) => (one.name === 'detector' ? { ...one, hasEnded } : one));
    writeFileSync(file, JSON.stringify(noted));
  };
  const restart = (...names: string[]) =>
    commandLine('cluster', 'restart', ...names, '--data', folder.path);
  return { stopped, restart, endDetector, kill };
};

test('a validator is not stopped while another one is not ready, and that one is named', async () => {
  const { stopped, restart } = await standIns(new Set(['v3']));
  const { code, err } = await restart();
  expect(stopped).toEqual([]);
  expect(code).toBe(1);
  expect(err).toContain('v3 is not ready, so there would be no quorum without v1');
});

test('validators that are not ready can be restarted, and then all the others', async () => {
  const { stopped, restart } = await standIns(new Set(['v2', 'v3']));
  expect(await restart('v2', 'v3')).toMatchObject({ code: 0 });
  expect(await restart()).toMatchObject({ code: 0 });
  expect(stopped).toEqual(['v2', 'v3', ...memberNames]);
});

test('with -o json the outcome is one document, and the progress goes to standard error', async () => {
  const { restart } = await standIns(new Set(['v3']));
  const refused = await restart('v1', '-o', 'json');
  expect(JSON.parse(refused.out)).toEqual({ ok: false, error: expect.stringContaining('v3') });
  const { out, err } = await restart('v3', '-o', 'json');
  expect([JSON.parse(out), err]).toEqual([{ ok: true }, expect.stringContaining('back after')]);
});

test('a detector that has ended with its source is passed over, but one that is down is reported', async () => {
  const finished = await standIns();
  finished.endDetector(true);
  const { code, out, err } = await finished.restart();
  expect({ code, err }).toEqual({ code: 0, err: '' });
  expect(out).toContain('detector | has ended with its source');
  const crashed = await standIns();
  crashed.endDetector(false);
  expect((await crashed.restart('detector')).err).toContain('detector does not run');
});

test('a detector that reaches the end of its source during its restart is not waited for', async () => {
  const { restart, endDetector, kill } = await standIns();
  kill.mockImplementation(() => {
    endDetector(true);
    return true;
  });
  const out = 'detector | has ended with its source\n';
  expect(await restart('detector')).toEqual({ code: 0, out, err: '' });
});

test.each([
  ['/bin/true', 'v1 | ended with code 0; it is started again in 1 s'],
  ['/bin/false', 'v1 ended with code 1 before it was ready'],
])(
  'a process that was never ready ends the cluster only if it fails: %s',
  async (program, text) => {
    const { execPath } = process;
    process.execPath = program;
    onTestFinished(() => void Object.assign(process, { execPath }));
    const said = Promise.withResolvers<string>();
    const processes = startProcesses(
      [{ name: 'v1', topology: 'validator', dataDir: '/nowhere', apiPort: 0, args: [] }],
      (name, line) => said.resolve(`${name} | ${line}`),
      () => false,
      () => {},
    );
    onTestFinished(processes.stop);
    expect(await Promise.race([said.promise, processes.failed])).toBe(text);
  },
);
