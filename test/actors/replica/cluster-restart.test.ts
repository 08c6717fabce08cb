/** `cluster restart` against stand-ins, which answer on the sockets of a node and come back at once when they are stopped. */
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { memberNames, VALIDATORS } from '#actors/replica/cluster/plan.ts';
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
  writeFileSync(path.join(folder.path, 'cluster.json'), JSON.stringify(places));
  const restart = (...names: string[]) =>
    commandLine('cluster', 'restart', ...names, '--data', folder.path);
  return { stopped, restart };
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
