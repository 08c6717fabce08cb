/** The lanes of actors that come and go are the runtime's memory: it frees them, and does not charge them to the actors. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { scripted } from './fixtures/scripted.ts';
import { counted, numbersOf, run, scriptedLine, to, who } from './scripts.ts';

const folder = temporaryFolder('lane-accounting-');
const LANE_MIB = 16;
let system: System;

beforeAll(async () => {
  const options = { dataDir: folder.path, spares: 0, flightMessages: 0 };
  const lanes = { words: LANE_MIB << 18 };
  system = await startSystem({ ...options, lanes, children: [scriptedLine('host')] });
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

const startWorker = () => system.start(scripted, scriptedLine('worker', { thread: '.host' }));

test('lanes do not count against offHeapMb, neither in use nor after their actor has stopped', async () => {
  const chargedMib = async () => {
    await run(system, 'host', ({ fx }) => fx.gauge('bytes', process.memoryUsage().arrayBuffers));
    await who(system, 'host');
    return numbersOf(system, 'host')!.gauges.bytes! / 2 ** 20;
  };
  const before = await chargedMib();
  await startWorker();
  await run(system, 'host', ({ fx, to }) => {
    const note = { kind: 'note', key: '', n: 0, text: 'x'.repeat(10_000) };
    for (let k = 0; k < 1000; k++) fx.tell(to('worker'), note);
  });
  await counted(system, 'worker', 'note', 1000);
  expect(await chargedMib()).toBeLessThan(before + LANE_MIB / 4);
  await system.stop(to('worker'));
  expect(await chargedMib()).toBeLessThan(before + LANE_MIB / 4);
});

test('the filled lanes of stopped actors are collected, although their thread makes little garbage', async () => {
  const comings = 40;
  for (let k = 0; k < comings; k++) {
    await startWorker();
    await run(system, 'host', ({ fx, to, state }) => {
      const note = { kind: 'note', key: '', n: 0, text: 'x'.repeat(10_000) };
      for (let k = 0; k < 1000; k++) fx.tell(to('worker'), note);
      const lanes = Reflect.get(state, 'lanes') ?? [];
      lanes.push(new WeakRef(fx.mailbox.routes.to(to('worker')).lane.control.buffer));
      Object.assign(state, { lanes });
    });
    await counted(system, 'worker', 'note', 1000);
    await system.stop(to('worker'));
  }
  await run(system, 'host', ({ fx, state }) => {
    const lanes: WeakRef<object>[] = Reflect.get(state, 'lanes');
    fx.gauge('held', lanes.filter((lane) => lane.deref() !== undefined).length);
  });
  await who(system, 'host');
  expect(numbersOf(system, 'host')!.gauges.held).toBeLessThan(0.75 * comings);
});
