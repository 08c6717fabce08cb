/** `system.deliver`: its outcomes and bounds, and that nothing acknowledged is lost, whoever dies. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { address, at, delivery, type System, startSystem, str } from '#runtime/library.ts';
import courier from '#runtime/mailbox/courier.ts';
import { packAddress } from '#runtime/mailbox/packed-address.ts';
import { ProgramWindow } from '#runtime/system/program-window.ts';
import { until } from '#test/kit/actors/system.ts';
import { BUNDLED } from '#test/kit/node/bundled.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { clerk, clerkLine, jobsIn } from './durable/clerk.ts';
import { nodesOf } from './remote/pair.ts';

const made = temporaryFolder('program-deliveries-');
afterAll(made.remove);

const LONG_MS = 600_000;
const RESTARTS = { intensity: { restarts: 1000 }, backoff: { firstMs: 0, mostMs: 0 } };
const fileOf = (name: string): string => path.join(made.path, name);
const line = (name: string, more: object = {}) => ({ ...clerkLine(name, fileOf(name)), ...more });
const jobsOf = (name: string): string[] => jobsIn(fileOf(name));
const to = (name: string) => at(clerk, `.${name}`);
const texts = (length: number): string[] => Array.from({ length }, (_, k) => `${k}`);
const courierOf = (system: System): string | undefined =>
  system.metrics().actors.find(({ path }) => path.startsWith('program-'))?.path;
const send = async (
  system: System,
  name: string,
  text: string,
  ms = LONG_MS,
  data?: Uint8Array,
) => {
  const outcome = await system.deliver(to(name), { kind: 'job', text, data }, ms);
  return outcome.ok ? 'ok' : outcome.error;
};
const expectOk = async (sent: readonly Promise<string>[]): Promise<void> =>
  expect(new Set(await Promise.all(sent))).toEqual(new Set(['ok']));

/** The outcome of the next delivery never leaves the courier's thread, as if that died just before. */
const loseNextReport = (): void => {
  const spy = vi.spyOn(ProgramWindow.prototype, 'ask');
  spy.mockImplementation(function (this: ProgramWindow, ...call) {
    spy.mockRestore();
    void this.ask(...call);
    return new Promise(() => {});
  });
};

describe('on one node', () => {
  let system: System;
  beforeAll(async () => {
    const options = { dataDir: fileOf('shared'), spares: 0, children: [line('host')] };
    system = await startSystem({ ...options, ...RESTARTS, offHeapMb: 256 }, () => {});
  });
  afterAll(() => system.stop());
  const start = async (name: string, more: object = {}): Promise<void> =>
    expect(await system.start(clerk, line(name, { thread: '.host', ...more }))).toMatchObject({
      ok: true,
    });

  test('the courier starts with the first delivery, which whenIdle waits for', async () => {
    expect(await send(system, 'nobody', 'a')).toBe('no-such-actor');
    expect(courierOf(system)).toBeUndefined();
    const sent = texts(50).map((text) => send(system, 'host', text));
    expect(await system.whenIdle(LONG_MS)).toEqual({ ok: true });
    expect(jobsOf('host')).toEqual(texts(50));
    await expectOk(sent);
  });

  test('mistakes reject, and a wrong address harms no later delivery', async () => {
    // @ts-expect-error: it is not declared with `delivery`
    const plain = system.deliver(clerk, { kind: 'release', text: '' });
    await expect(plain).rejects.toThrow('send it with `tell`');
    await expect(send(system, 'host', 'x'.repeat(40_000))).rejects.toThrow(RangeError);
    await expect(send(system, 'host', 'a', Number.NaN)).rejects.toThrow(TypeError);
    await start('other');
    const wrong = at(
      address('clerk', { job: delivery({ text: str }), odd: delivery({}) }),
      '.other',
    );
    expect(await system.deliver(wrong, { kind: 'odd' })).toMatchObject({ error: 'no-such-actor' });
    await system.deliver(wrong, { kind: 'job', text: 'a' }, LONG_MS);
    await send(system, 'other', 'b');
    expect(jobsOf('other')).toEqual(['a', 'b']);
  });

  test('an address may have further properties, as for a tell', async () => {
    const named = { ...clerk, toString: () => 'clerk' };
    const outcome = await system.deliver(named, { kind: 'job', text: 'a' }, LONG_MS);
    expect(outcome).toMatchObject({ ok: true });
  });

  test('poison fails alone, and a receiver that ends fails what it has not confirmed', async () => {
    await start('frail');
    const sent = ['a', 'poison', 'b'].map((text) => send(system, 'frail', text));
    expect(await Promise.all(sent)).toEqual(['ok', 'poison', 'ok']);
    expect(jobsOf('frail')).toEqual(['a', 'b']);
    const held = send(system, 'frail', 'hold');
    await until(() => jobsOf('frail').includes('hold'));
    await system.stop(to('frail'));
    expect(await held).toBe('no-such-actor');
  });

  test.each([
    ['number', 1024, undefined],
    ['size', 4, new Uint8Array(4 << 20)],
  ])(
    'what has timed out goes on, and is bounded in %s for each receiver',
    async (name, most, data) => {
      await start(name);
      await system.inside.suspend(name);
      const sent = texts(most + 1).map((text) => send(system, name, text, 0, data));
      expect(await Promise.all(sent)).toEqual([...texts(most).fill('timeout'), 'too-many']);
      expect(await send(system, name, 'refused')).toBe('too-many');
      expect(await send(system, 'host', 'free')).toBe('ok');
      await system.inside.resume(name);
      await system.whenIdle(LONG_MS);
      expect(await send(system, name, 'last')).toBe('ok');
      expect(jobsOf(name)).toEqual([...texts(most), 'last']);
    },
  );

  test('a pool needs the route consistent-hash', async () => {
    await start('hashed', { pool: { size: 2, route: 'consistent-hash', by: 'text' } });
    await expectOk(texts(20).map((text) => send(system, 'hashed', text)));
    expect(jobsOf('hashed').toSorted()).toEqual(texts(20).toSorted());
    await start('turns', { pool: { size: 2, route: 'round-robin' } });
    await expect(send(system, 'turns', 'a')).rejects.toThrow('consistent-hash');
  });

  test('restarts of the courier lose, repeat and reorder nothing', async () => {
    await start('steady');
    const sent: Promise<string>[] = [];
    for (const fault of ['restart', 'kill', 'restart', 'restart'] as const) {
      let isOver = false;
      const done = system.inside[fault](courierOf(system)!).then(() => {
        isOver = true;
      });
      for (let k = 0; k < 50 || (!isOver && k < 500); k++) {
        sent.push(send(system, 'steady', `${sent.length}`));
        await new Promise((next) => setTimeout(next));
      }
      await done;
      sent.push(send(system, 'steady', `${sent.length}`));
      await expectOk(sent);
    }
    expect(jobsOf('steady')).toEqual(texts(sent.length));
  });

  test('a namesake neither gets nor acknowledges what was meant for its predecessor', async () => {
    await start('twin');
    await send(system, 'twin', 'first');
    await system.inside.suspend(courierOf(system)!);
    const waiting = send(system, 'twin', 'old');
    await system.stop(to('twin'));
    await start('twin');
    await system.inside.resume(courierOf(system)!);
    expect.soft(await waiting).toBe('no-such-actor');
    await system.inside.suspend('twin');
    loseNextReport();
    const unreported = send(system, 'twin', 'hold');
    await send(system, 'host', 'behind it');
    await system.stop(to('twin'));
    await start('twin');
    expect(await send(system, 'twin', 'new')).toBe('ok');
    await system.kill(courierOf(system)!);
    expect(await unreported).toBe('no-such-actor');
    expect(jobsOf('twin')).toEqual(['first', 'new']);
  });

  test('a shutdown ends what is open, and refuses what comes later', async () => {
    const held = send(system, 'host', 'hold');
    await until(() => jobsOf('host').includes('hold'));
    const stopped = system.stop();
    expect(await send(system, 'host', 'late')).toBe('stopped');
    expect(await stopped).toMatchObject({ late: [] });
    expect(await held).toBe('stopped');
    expect(jobsOf('host')).not.toContain('late');
  });
});

test('the death of the courier does not concern the root, and turns no refusal into ok', async () => {
  const options = { dataDir: fileOf('strict'), spares: 0, lanes: { words: 1024 } };
  const root = { intensity: { restarts: 0 }, children: [line('narrow')] };
  const system = await startSystem({ ...options, ...root }, () => {});
  onTestFinished(async () => void (await system.stop()));
  loseNextReport();
  const refused = send(system, 'narrow', 'x'.repeat(2000)).catch((error: Error) => error.name);
  expect(await send(system, 'narrow', 'a')).toBe('ok');
  await system.kill(courierOf(system)!);
  expect(await refused).toBe('RangeError');
});

test('a courier that dies while it starts is replaced', async () => {
  const options = { dataDir: fileOf('young'), spares: 0, children: [line('patient')] };
  const system = await startSystem(options, () => {});
  onTestFinished(async () => void (await system.stop()));
  const sent = expectOk(['a', 'b'].map((text) => send(system, 'patient', text)));
  await once(process, 'worker');
  await Promise.all([system.kill(courierOf(system)!), sent]);
  expect(jobsOf('patient')).toEqual(['a', 'b']);
});

test('with settleMs, a shutdown waits for the very first delivery, and refuses later ones', async () => {
  const options = { dataDir: fileOf('brief'), spares: 0, settleMs: LONG_MS };
  const system = await startSystem({ ...options, children: [line('once')] });
  const first = send(system, 'once', 'a');
  const stopped = system.stop();
  expect(await send(system, 'once', 'late')).toBe('stopped');
  expect(await stopped).toMatchObject({ late: [] });
  expect(await first).toBe('ok');
  expect(jobsOf('once')).toEqual(['a']);
});

test('what was acknowledged survives kill -9, and the next run is not taken for a duplicate', async () => {
  const program = path.join(import.meta.dirname, 'durable/depositor.ts');
  const dataDir = fileOf('killed');
  const child = spawn(process.execPath, [...BUNDLED, program, dataDir, fileOf('clerk'), 'a', 'b'], {
    stdio: 'inherit',
  });
  expect(await once(child, 'exit')).toEqual([null, 'SIGKILL']);
  expect(jobsOf('clerk')).toEqual([]);
  const children = [line('clerk', { durable: true })];
  const system = await startSystem({ dataDir, spares: 0, settleMs: LONG_MS, children });
  onTestFinished(async () => void (await system.stop()));
  expect(await send(system, 'clerk', 'c')).toBe('ok');
  const last = send(system, 'clerk', 'd');
  await system.stop();
  expect(await last).toBe('ok');
  expect(jobsOf('clerk')).toEqual(['a', 'b', 'c', 'd']);
});

test('deliveries wait for another node, and outlast a broken connection', async () => {
  const begin = await nodesOf(['home', 'away']);
  const tree = { children: [line('far', { at: 'away', thread: '.nodes' })] };
  const home = await begin('home', tree);
  const sent = [send(home, 'far', 'hold')];
  const away = await begin('away', tree);
  await until(() => jobsOf('far').length > 0);
  await home.kill('nodes.away');
  sent.push(send(home, 'far', 'next'));
  await until(() => jobsOf('far').includes('next'));
  await away.tell(clerk, { kind: 'release', text: '' });
  await expectOk(sent);
  expect([...new Set(jobsOf('far'))]).toEqual(['hold', 'next']);
});

test('a remote actor that returns does not acknowledge what failed at its end', async () => {
  const begin = await nodesOf(['home', 'away']);
  const tree = { children: [line('back', { at: 'away', restart: 'temporary' })] };
  const [home, away] = await Promise.all([begin('home', tree), begin('away', tree)]);
  loseNextReport();
  const abandoned = send(home, 'back', 'hold');
  expect(await send(home, 'back', 'poison')).toBe('no-such-actor');
  loseNextReport();
  const refused = send(home, 'back', 'refused');
  await away.stop();
  await begin('away', tree);
  await until(async () => (await send(home, 'back', 'a')) === 'ok');
  await home.kill(courierOf(home)!);
  expect(await Promise.all([abandoned, refused])).toEqual(['poison', 'poison']);
});

test('a restarted courier refuses a parcel until it has the one before it', () => {
  const fx = { deliver: vi.fn(), reply: vi.fn() };
  const state = courier.core.init({});
  const parcel = { kind: 'parcel', to: packAddress(clerk) };
  for (const n of [2, 1, 2])
    courier.core.step(state, { ...parcel, n, after: n - 1 }, fx as never, 0);
  expect(fx.reply.mock.calls).toEqual([[undefined, { end: 'early' }]]);
  expect(fx.deliver.mock.calls.map(([, , n]) => n)).toEqual([1, 2]);
});
