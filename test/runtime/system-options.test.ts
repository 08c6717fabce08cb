/** Options of `startSystem` as programs get them: partly given, as text from the environment, or from an unset variable. */
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { type SystemOptions, startSystem } from '#runtime/library.ts';
import { specOf } from '#runtime/standalone.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { fixture } from './driver.ts';
import { illDefined } from './fixtures/ill-defined.ts';

const folder = temporaryFolder('system-options-');
afterAll(() => folder.remove());

const read = (options: object) => {
  const warnings: string[] = [];
  const spec = specOf({ children: [], ...options }, (text) => void warnings.push(text));
  return { ...spec, warnings };
};

test('what slabs and trace leave out has its default', () => {
  expect(read({ slabs: { reserve: 1024 }, trace: { ratio: 0.1 } })).toMatchObject({
    slabs: { count: 256, bytes: 524_288, reserve: 1024 },
    trace: { carried: true, ratio: 0.1 },
    warnings: [],
  });
  expect(read({ trace: { carried: true } }).trace).toEqual({ carried: true, ratio: 0 });
  expect(read({ trace: false }).trace).toEqual({ carried: false, ratio: 0 });
});

test('a number may be text', () => {
  const texts = { memoryMb: '64', silentMs: '5000', spares: '2', lanes: { words: '1024' } };
  expect(read({ ...texts, slabs: { count: '64' }, trace: { ratio: '0.5' } })).toMatchObject({
    ...{ memoryMb: 64, silentMs: 5000, spares: 2, lanes: { words: 1024 } },
    ...{ slabs: { count: 64 }, trace: { ratio: 0.5 }, warnings: [] },
  });
});

test.each([null, false, ''])('%j leaves an option out', (none) => {
  const { slabs, lanes, otlp, codeCache, warnings } = read({
    ...{ slabs: none, lanes: none, otlp: none, codeCache: none },
  });
  expect([slabs, lanes, otlp, codeCache, ...warnings]).toEqual(Array(4).fill(undefined));
});

test.each([
  [{ memoryMb: Number.NaN }, 'memoryMb: expected a number, not NaN'],
  [{ silentMs: '30s' }, "silentMs: expected a number, not '30s'"],
  [{ trace: { ratio: 10 } }, 'trace.ratio: expected a share from 0 to 1, not 10; 1 is used'],
  [{ trace: true }, 'trace: expected { ratio }, not true'],
  [{ otlp: 'http://127.0.0.1:1' }, 'otlp.url: expected the URL of a collector'],
  [{ otlp: { url: 'x', intervalMs: Number.NaN } }, 'otlp.intervalMs: expected a number'],
])('an option that has no effect is warned of: %j', (options, text) => {
  expect(read(options).warnings).toEqual([expect.stringContaining(text)]);
});

test.each([
  [Number.NaN, 10_000],
  [Number.POSITIVE_INFINITY, 2 ** 31 - 1],
])('an interval of %d does not export every millisecond', (intervalMs, used) => {
  const { otlp } = read({ otlp: { url: new URL('http://127.0.0.1:1'), intervalMs } });
  expect(otlp).toMatchObject({ url: 'http://127.0.0.1:1/', intervalMs: used });
});

test.each([
  [{ slabs: { count: 1.5 } }, 'slabs.count: expected a number of blocks, not 1.5'],
  [{ slabs: { bytes: '512k' } }, "slabs.bytes: expected a number of bytes, not '512k'"],
  [{ slabs: 512 }, 'slabs: expected { count, bytes, reserve }, not 512'],
  [{ codeCache: true }, 'codeCache: expected the path of a folder, not true'],
  [{ flightMessages: 1e12 }, 'flightMessages: expected the number of messages to keep'],
  [{ children: undefined }, 'root: `children` must be an array of actors and groups'],
  [{ children: [false] }, 'children[0]: expected an actor or a group, not false'],
  [{ children: [{ name: 'g', children: [{ module: '' }] }] }, 'g.children[0]: '],
])('an option with which no system can run is named: %j', (options, text) => {
  expect(() => read(options)).toThrow(text);
});

test('a system runs and stops with a collector whose variable is unset, and a trace without a ratio', async () => {
  const warnings: string[] = [];
  const options = {
    ...{ dataDir: folder.path, spares: 0, otlp: { url: undefined }, trace: { carried: true } },
    children: [{ name: 'ill', module: fixture('ill-defined') }],
  };
  const system = await startSystem(options as unknown as SystemOptions, (event) => {
    if (event.kind === 'log' && event.level === 'warn') warnings.push(event.text);
  });
  onTestFinished(async () => void (await system.stop()));
  expect(system.metricsText()).toMatch(/trace_recorded_ratio 0$/m);
  const echo = { kind: 'echo', text: 'hi' } as const;
  expect((await system.ask(illDefined, echo, PATIENCE_MS)).ok).toBe(true);
  for (const _ of [1, 2]) await system.ask(illDefined, echo, { timeout: 5000 } as never);
  expect((await system.stop()).reason).toBe('asked');
  expect(warnings).toEqual([
    'otlp.url: expected the URL of a collector, not undefined; nothing is exported',
    'the deadline of system.ask is no number, so it is 1000 ms',
  ]);
});
