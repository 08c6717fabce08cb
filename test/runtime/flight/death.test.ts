/** The crash report for a thread that has died with all its actors. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { command as replay } from '#runtime/cli/replay.ts';
import { terminal } from '#runtime/cli/terminal.ts';
import { crashFolder } from '#runtime/flight/crash-files.ts';
import { decodeValue } from '#runtime/flight/encode.ts';
import { parseReport } from '#runtime/flight/replay.ts';
import type { CrashReport } from '#runtime/flight/report.ts';
import type { SystemSpec } from '#runtime/spec.ts';
import { deathOf } from '#runtime/system/death.ts';
import type { Member } from '#runtime/system/member.ts';
import { actor, type TestSystem, testSystem } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Driver, fixture, openDriver } from '../driver.ts';

let system: TestSystem | undefined;
let driver: Driver;
afterEach(async () => {
  driver.close();
  await system?.end();
  system = undefined;
});

/** Two actors share a thread; the second is told something. */
const tellSecond = async (
  message: object,
  limits: Partial<SystemSpec>,
): Promise<{ file: string; report: CrashReport }> => {
  driver = openDriver('driver', ['mortal', '']);
  const first = actor('echo', fixture('echo'));
  const second = actor('second', fixture('mortal'), { actor: 'mortal', thread: 'echo' });
  const running = await testSystem([first, second, driver.spec], limits);
  system = running;
  driver.run({ do: 'tell', to: 'mortal', message });
  const told = (): boolean =>
    running.seen.some((e) => e.kind === 'log' && e.text.startsWith('crash report: '));
  await running.until(told);
  const folder = crashFolder(running.dataDir);
  const file = path.join(folder, readdirSync(folder).sort()[0]!);
  return { file, report: parseReport(readFileSync(file, 'utf8')) };
};

test.each([
  ['exit', 'the thread ended itself with process.exit(3)', {}],
  ['exhaust', 'ERR_WORKER_OUT_OF_MEMORY', { memoryMb: 40 }],
  // Only this case has a short watchdog timeout, which a busy machine could trigger by accident.
  ['loop', 'an endless loop', { silentMs: 2500 }],
] as const)(
  '%s: the report names the actor that did it, and holds the message, its sender and its trace',
  async (how, error, limits) => {
    const deaths = temporaryFolder();
    onTestFinished(deaths.remove);
    const message = { kind: 'die', how, times: 1, file: `${deaths.path}/once`, tells: false };
    const { file, report } = await tellSecond(message, limits);
    expect(report).toMatchObject({ path: 'second', kind: 'die' });
    expect(report.error).toContain(error);
    expect(report.trace).toMatch(/^(?!0{32})[0-9a-f]{32}$/);
    expect(report.dump).toMatchObject({ actor: 'mortal', from: 'driver', stateIs: 'none' });
    expect(decodeValue(report.dump!.message, () => undefined)).toEqual(message);
    let shown = '';
    const out = { write: (text: string) => (shown += text) };
    expect(await replay.run([file], terminal({ out, err: out }, false))).toBe(1);
    expect(shown).toMatch(/message of driver\n {2}die {2}\{.*how: /);
  },
);

test('where no message was in hand, the actor whose code the stack names is blamed', () => {
  const member = (name: string): Member =>
    ({
      place: { index: 0, path: `v1.${name}` },
      spec: { module: `file:///actors/${name}/actor.ts` },
    }) as Member;
  const members = ['replica', 'dispatch'].map(member);
  const blamed = (stack: string): string => {
    const exit = { error: 'silent', stack, why: 'faulty', reason: 'crash' } as const;
    return deathOf(exit, members, undefined, 0).crash.path;
  };
  expect(blamed('silent\n    at step (file:///actors/dispatch/core.ts:7:1)')).toBe('v1.dispatch');
  expect(blamed('')).toBe('v1.replica');
});
