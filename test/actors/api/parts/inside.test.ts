/** The API's routes for inspecting and controlling a running system do the same as the commands. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { client, type OperationName } from '#actors/api/client.ts';
import { OPERATIONS } from '#actors/api/requests/operations.ts';
import { actor, type TestSystem, testSystem, until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type HttpHost, openHttp } from '../http-host.ts';

const TOKEN = 'a-token-of-more-than-32-characters-0123456789';
const folder = temporaryFolder();
let system: TestSystem;
let host: HttpHost;

beforeAll(async () => {
  const operatorTokenFile = path.join(folder.path, 'operator.token');
  writeFileSync(operatorTokenFile, TOKEN, { mode: 0o600 });
  const ticking = actor('ticking', new URL('../fixtures/ticking.ts', import.meta.url));
  system = await testSystem([ticking], { controlSocket: true, trace: { carried: true, ratio: 1 } });
  // With a frozen clock, a cached response would never expire.
  const settings = { operatorTokenFile };
  host = await openHttp({ dataDir: system.dataDir, settings, now: Date.now });
});
afterAll(async () => {
  await host.close();
  await system.end();
  folder.remove();
});

const api = () => client(host.base, () => ({ authorization: `Bearer ${TOKEN}` }));
const checked = <T>(name: OperationName, answer: T): T => {
  OPERATIONS[name].answer.parse(answer);
  return answer;
};
const state = async () => {
  const { actors } = checked('GET /runtime/actors', await api().ask('GET /runtime/actors'));
  return actors.find((one) => one.path === 'ticking')!;
};

test('an actor is suspended, goes on and is restarted, by whoever has the token', async () => {
  const params = { path: 'ticking' };
  await api().ask('POST /runtime/actors/:path/suspend', { params });
  expect(await state()).toMatchObject({ suspended: true });
  await api().ask('POST /runtime/actors/:path/resume', { params });
  expect(await state()).toMatchObject({ suspended: false });
  await until(async () => (await state()).threadMemoryBytes !== null);
  expect((await state()).threadMemoryBytes).toBeGreaterThan(1 << 20);
  await api().ask('POST /runtime/actors/:path/restart', { params });
  await system.until(() => system.seen.some((one) => JSON.stringify(one).includes('restarted by')));
  const nobody = client(host.base).ask('POST /runtime/actors/:path/suspend', { params });
  await expect(nobody).rejects.toMatchObject({ problem: { status: 401 } });
  const unknown = api().ask('POST /runtime/actors/:path/suspend', { params: { path: 'tickin' } });
  await expect(unknown).rejects.toMatchObject({
    problem: { status: 409, detail: expect.stringContaining('ticking') },
  });
});

test('messages are followed as they pass, and the trace of one shows its whole way', async () => {
  const query = { to: 'ticking', kind: 'tick', rate: 100 };
  let id = '';
  // The node allows eight live traces, so ten in a row work only if each ends when its client disconnects.
  for (let k = 0; k < 10; k++) {
    for await (const reading of api().follow('GET /runtime/trace', { query })) {
      const [line] = checked('GET /runtime/trace', reading).lines;
      expect(line).toMatchObject({ to: 'ticking', kind: 'tick' });
      id = line!.trace;
      break;
    }
  }
  const trace = await api().ask('GET /runtime/traces/:id', { params: { id } });
  expect(checked('GET /runtime/traces/:id', trace).spans[0]).toMatchObject({ actor: 'ticking' });
  const { traces } = checked('GET /runtime/traces', await api().ask('GET /runtime/traces'));
  expect(traces.length).toBeGreaterThan(0);
  const none = api().ask('GET /runtime/traces/:id', { params: { id: '00000000' } });
  await expect(none).rejects.toMatchObject({ problem: { status: 404 } });
});

test('a trace without messages sends comments, so that a proxy keeps it open', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const headers = { authorization: `Bearer ${TOKEN}` };
  const { body } = await host.get('/runtime/trace?kind=never', { headers });
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
  vi.advanceTimersByTime(15_000);
  expect((await reader.read()).value).toBe(':\n\n');
  await reader.cancel();
});

test('the settings are there, and a node that does not answer is 503', async () => {
  checked('GET /runtime/settings', await api().ask('GET /runtime/settings'));
  const alone = await openHttp({ dataDir: folder.path });
  const refused = client(alone.base).ask('GET /runtime/actors');
  await expect(refused).rejects.toMatchObject({ problem: { status: 503 } });
  await alone.close();
});
