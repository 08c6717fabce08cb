/** A program that sends large messages faster than an actor handles them. */
import { expect, onTestFinished, test } from 'vitest';
import { startSystem } from '#runtime/library.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from './driver.ts';
import { depot } from './fixtures/depot.ts';
import { numbersOf, run, scriptedLine, who } from './scripts.ts';

const NEVER = Number.POSITIVE_INFINITY;
const bytes = new Uint8Array(15 << 20);

const withSuspendedDepot = async () => {
  const folder = temporaryFolder('program-uploads-');
  const children = [
    scriptedLine('host'),
    { name: 'depot', module: fixture('depot'), thread: 'host' },
  ];
  const system = await startSystem({ dataDir: folder.path, spares: 0, children }, () => {});
  onTestFinished(async () => {
    await system.stop();
    folder.remove();
  });
  await system.inside.suspend('depot');
  const heldMib = async () => {
    await run(system, 'host', ({ fx }) => fx.gauge('bytes', process.memoryUsage().arrayBuffers));
    await who(system, 'host');
    return numbersOf(system, 'host')!.gauges.bytes! / 2 ** 20;
  };
  const uploads = async () => {
    await system.inside.resume('depot');
    const answer = await system.ask(depot, { kind: 'flush' }, NEVER);
    return answer.ok && answer.value.uploads;
  };
  return { system, heldMib, uploads };
};

test('tells wait outside the thread, and beyond 256 MiB their callers wait too', async () => {
  const { system, heldMib, uploads } = await withSuspendedDepot();
  let taken = 0;
  const told = Array.from({ length: 18 }, async () => {
    if (await system.tell(depot, { kind: 'drop', bytes })) taken++;
  });
  expect(await heldMib()).toBeLessThan(64);
  expect(taken).toBe(17);
  expect(await uploads()).toBe(18);
  await Promise.all(told);
  expect(taken).toBe(18);
});

test('so do questions, and they all reach an actor that answers only at the end', async () => {
  const { system, heldMib, uploads } = await withSuspendedDepot();
  const asked = Array.from({ length: 6 }, () => system.ask(depot, { kind: 'put', bytes }, NEVER));
  expect(await heldMib()).toBeLessThan(64);
  expect(await uploads()).toBe(6);
  expect(await Promise.all(asked)).toEqual(Array(6).fill({ ok: true, value: {} }));
});
