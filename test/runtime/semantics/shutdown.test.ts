import { afterEach, expect, onTestFinished, test } from 'vitest';
import { actor, type TestSystem, testSystem } from '#test/kit/actors/system.ts';
import { fixture, openDriver } from '../driver.ts';

let system: TestSystem | undefined;
afterEach(async () => {
  await system?.end();
  system = undefined;
});
/** Its own limit is far longer than any drain here, so only the deadline of a phase can make it late. */
const drainer = (name: string, phase: string, takesMs: number) =>
  actor(name, fixture('drainer'), { actor: name, phase, shutdownMs: 600_000, config: { takesMs } });
const echo = () => actor('echo', fixture('echo'));
/** The deadlines are so long that a busy machine makes no actor late. */
const PATIENT = ['sources', 'flows', 'sinks'].map((name) => ({ name, deadlineMs: 60_000 }));
const phases = (s: TestSystem): string[] =>
  s.seen.flatMap((e) => (e.kind === 'phase' ? [e.phase] : []));

test('actors drain phase by phase, whatever their order in the tree; phases without actors are not told', async () => {
  const children = [
    echo(),
    drainer('keeper', 'sinks', 10),
    drainer('first', 'sources', 10),
    drainer('second', 'sources', 10),
  ];
  system = await testSystem(children, { shutdown: PATIENT });
  const stopped = await system.stop();
  expect(stopped.order).toEqual(['first', 'second', 'keeper', 'echo']);
  expect(stopped.late).toEqual([]);
  expect(phases(system)).toEqual(['sources', 'flows', 'sinks', 'stop', 'stopped']);
});

test('phases of one`s own, each with its deadline: who is late is ended, and the next phase goes on', async () => {
  const children = [
    echo(),
    drainer('slow', 'intake', 60_000),
    drainer('quick', 'upload', 10),
    drainer('endless', 'upload', 60_000),
  ];
  const shutdown = [
    { name: 'flows', deadlineMs: 0 },
    { name: 'intake', deadlineMs: 300 },
    { name: 'upload', deadlineMs: 6000 },
  ];
  system = await testSystem(children, { shutdown });
  const stopped = await system.stop();
  expect(phases(system)).toEqual(['flows', 'intake', 'upload', 'stop', 'stopped']);
  expect(stopped.late).toContain('slow');
  expect(stopped.late).toContain('endless');
  expect(stopped.late).not.toContain('quick');
  expect(stopped.order[0]).toBe('quick');
  expect(system.fact('echo', 'notes')).toBe('1 last words'); // No other drain has reached its end.
});

test('what a phase leaves over the next ones may use', async () => {
  const children = [echo(), drainer('patient', 'late', 700)];
  const shutdown = [
    { name: 'flows', deadlineMs: 60_000 },
    { name: 'late', deadlineMs: 0 },
  ];
  system = await testSystem(children, { shutdown });
  const stopped = await system.stop();
  expect(stopped.late).toEqual([]);
  expect(stopped.order[0]).toBe('patient');
});

test('one whose io never closes leaves the others the time to close theirs', async () => {
  const mortal = (name: string, closing: string) =>
    actor(name, fixture('mortal'), { actor: 'mortal', shutdownMs: 60_000, config: { closing } });
  const children = [mortal('a', 'closes'), mortal('b', 'closes'), mortal('hung', 'hangs')];
  system = await testSystem([...children, echo()]);
  const stopped = await system.stop();
  expect(stopped).toMatchObject({ order: ['echo', 'hung', 'b', 'a'], stuck: [] });
  expect(stopped.late).toContain('hung');
  expect(stopped.late).not.toContain('a');
});

test.each([60_000, 0])(
  'an actor that had ended before is not in the report, with %i ms for its phase',
  async (deadlineMs) => {
    const driver = openDriver('driver', ['']);
    onTestFinished(() => driver.close());
    const ended = actor('echo', fixture('echo'), { restart: 'transient' });
    const s = await testSystem([ended, driver.spec], { shutdown: [{ name: 'flows', deadlineMs }] });
    system = s;
    driver.run({ do: 'tell', to: '', message: { kind: 'end' } });
    await s.until(() => s.tree().children![0]!.state === 'stopped');
    const { order, late } = await s.stop();
    expect(order).toEqual(['driver']);
    expect(late).not.toContain('echo');
  },
);
