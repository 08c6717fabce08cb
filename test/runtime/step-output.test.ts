/** Everything that a completed step has sent arrives, and nothing of an unfinished one does. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import type { Script } from './fixtures/scripted.ts';
import { counted, numbersOf, run, scriptedLine } from './scripts.ts';

const folder = temporaryFolder('step-output-');
let system: System;
let crashes = 0;

beforeAll(async () => {
  const limits = { intensity: { restarts: 1000 }, backoff: { firstMs: 0, mostMs: 0 } };
  const children = [
    scriptedLine('host'),
    scriptedLine('narrow', { thread: 'host', mailbox: { depth: 16 } }),
    scriptedLine('sender'),
    scriptedLine('temporary', { restart: 'temporary' } as const),
  ];
  system = await startSystem(
    { dataDir: folder.path, ...limits, spares: 0, children },
    ({ kind }) => {
      if (kind === 'crash') crashes++;
    },
  );
});
afterAll(async () => {
  await system.stop();
  folder.remove();
});

test('a delivery behind a tell that waits for another receiver leaves when that tell has left', async () => {
  await run(system, 'sender', ({ fx, to }) => {
    for (let n = 0; n < 17; n++) fx.tell(to('narrow'), { kind: 'note', key: '', n, text: '' });
    fx.deliver(to('host'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
  });
  expect(await counted(system, 'sender', 'done', 1)).toBe(1);
});

/** Runs a script that ends the actor's thread, and counts the notes that reach the host. */
const notesOf = async (path: string, script: Script): Promise<number> => {
  const notes = (): number => numbersOf(system, 'host')?.counters.note ?? 0;
  const before = notes();
  crashes = 0;
  await run(system, path, script);
  await until(() => crashes > 0);
  expect(await system.whenIdle(PATIENCE_MS)).toMatchObject({ ok: true });
  return notes() - before;
};

const UNFINISHED: { readonly [cause: string]: Script } = {
  "the program's message": ({ fx, to }) => {
    fx.tell(to('host'), { kind: 'note', key: '', n: 1, text: '' });
    process.exit(1);
  },
  'an answer': ({ fx, to, state }) => {
    fx.ask(to('host'), { kind: 'who', key: '' }, { kind: 'said' }, Number.POSITIVE_INFINITY);
    state.answered = () => {
      fx.tell(to('host'), { kind: 'note', key: '', n: 1, text: '' });
      process.exit(1);
    };
  },
  'a start': ({ fx, to }) => {
    const start = (): void => {
      fx.tell(to('host'), { kind: 'note', key: '', n: 1, text: '' });
      process.exit(1);
    };
    setImmediate(() => fx.mailbox.run('start', start));
  },
};

test.for(Object.keys(UNFINISHED))(
  'the tells of a step are discarded if its thread dies while it handles %s',
  async (cause) => expect(await notesOf('sender', UNFINISHED[cause]!)).toBe(0),
);

test('the tells of completed steps arrive although their thread dies and their sender is not restarted', async () => {
  const notes = await notesOf('temporary', ({ fx, to, state }) => {
    let n = 0;
    // The output of steps is published in batches once the thread has seen that they are short.
    state.answered = () => {
      if (++n > 20_000) fx.tell(to('host'), { kind: 'note', key: '', n, text: '' });
      if (n > 20_003) process.exit(1);
    };
    for (let k = 0; k < 21_000; k++) fx.mailbox.deliver({ kind: 'item', result: {} });
  });
  expect(notes).toBe(3);
});

test('the tell of a completed step arrives if its thread dies while it fetches the next message', async () => {
  const notes = await notesOf('sender', ({ fx, to, state }) => {
    let n = 0;
    state.answered = () => {
      if (++n > 20_000) fx.tell(to('host'), { kind: 'note', key: '', n, text: '' });
    };
    for (let k = 0; k < 20_003; k++) fx.mailbox.deliver({ kind: 'item', result: {} });
    fx.mailbox.own({ message: { kind: 'item' }, ticket: { begun: () => process.exit(1) } });
  });
  expect(notes).toBe(3);
});
