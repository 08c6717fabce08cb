import { expect, onTestFinished, test, vi } from 'vitest';
import { Overdraft } from '#runtime/remote/overdraft.ts';
import { until } from '#test/kit/actors/system.ts';
import { turns } from './fake-network.ts';
import {
  ask,
  bulk,
  FATAL,
  flood,
  NEVER_MS,
  nodeOf,
  openPair,
  outcome,
  run,
  suspend,
} from './fake-pair.ts';
import { to } from './obedient.ts';

test('an actor that had ended for good is reached again after the restart of its node', async () => {
  const { network, begin, meet } = await openPair();
  const [home, away] = [nodeOf('ann'), nodeOf('bob')];
  await away.remove('bob');
  await ask('ann', 'ben');
  await until(() => home.register.life(home.indexOf('bob')) === 'gone');
  expect(await ask('ann', 'bob')).toBe('no-such-actor');
  away.kill();
  await network.end('away');
  await begin('away');
  await meet();
  expect(await ask('ann', 'bob')).toBe('ok');
});

test('a message or an answer that no frame can hold fails, and later ones arrive', async () => {
  const { errors } = await openPair({ slabs: 600 });
  const LARGE = 17 << 20;
  const deliver = (n: number, size: number): Promise<string> =>
    outcome('ann', (fx, resume) =>
      fx.deliver(to('bob'), { kind: 'job', ...bulk(size) }, n, resume),
    );
  expect(await deliver(1, LARGE)).toBe('poison');
  expect(await deliver(2, 0)).toBe('ok');
  const weighed = outcome('ann', (fx, resume) =>
    fx.ask(to('bob'), { kind: 'weigh', ...bulk(LARGE) }, resume, NEVER_MS),
  );
  expect(await weighed).toBe('mailbox-full');
  expect(await ask('ann', 'bob', LARGE)).toBe('mailbox-full');
  expect(errors).toEqual(Array(3).fill(expect.stringContaining('too large for another node')));
});

test('a node that has run out of slabs keeps to its credit, and loses nothing', async () => {
  const { errors, notes } = await openPair({ slabs: 8 });
  await Promise.all([ask('bob', 'amy'), ask('ann', 'bob')]);
  suspend('amy');
  await flood('bob', 'amy', 12, 60_000);
  await run('bob', () => {});
  await until(() => nodeOf('amy').isBlocked('bob'));
  suspend('bob');
  // The stand-in of bob waits for a slab, so it moves all of these out of its lane.
  await flood('ann', 'bob', 1_000, 3_000);
  await ask('ann', 'ben');
  suspend('amy', false);
  await until(() => notes.amy!.length === 12);
  await ask('amy', 'ben');
  suspend('bob', false);
  await until(() => errors.length > 0 || notes.bob!.length === 1_000);
  expect(errors).toEqual([]);
  expect(notes.bob).toEqual(Array.from({ length: 1_000 }, (_, n) => n));
});

/** No credit comes back early, as at the limit of the overdraft or from an earlier release. */
const withoutOverdraft = (): void => {
  const advance = vi.spyOn(Overdraft.prototype as unknown as { advance(): void }, 'advance');
  advance.mockReturnValue();
  onTestFinished(() => advance.mockRestore());
};

test('an actor whose credit one sender has used up still gets the answers of others', async () => {
  const { notes } = await openPair();
  await Promise.all([ask('bob', 'amy'), ask('ann', 'bob'), ask('ann', 'ben')]);
  withoutOverdraft();
  // The stand-in of ann waits for ben, so it returns no credit for what it has to tell bob.
  suspend('ben');
  await flood('ann', 'ben', 20, 3_000);
  await ask('ann', 'amy');
  await until(() => nodeOf('ben').isBlocked('ann'));
  await flood('ann', 'bob', 1, 2 << 20);
  await ask('ann', 'amy');
  expect(await ask('bob', 'amy')).toBe('ok');
  expect(notes.bob).toEqual([]);
});

test('a question that an actor asks right after its restart is answered', async () => {
  await openPair();
  await Promise.all([ask('ann', 'bob'), ask('ben', 'amy'), ask('amy', 'ben')]);
  // The program's stand-in reports terminations, and here it is late, as when one of its tells waits for room.
  const home = nodeOf('ann');
  home.suspend(home.indexOf('nodes.away'), true);
  const ended = outcome('ben', (fx, resume) => fx.watch(to('ann'), resume));
  await ask('ben', 'amy');
  suspend('bob');
  await run('ann', () => {
    throw new Error('told to fall');
  });
  const asked = ask('ann', 'bob');
  await ask('ann', 'amy');
  await ask('amy', 'ben'); // This question travels behind the other.
  home.suspend(home.indexOf('nodes.away'), false);
  await ended;
  await ask('amy', 'ben');
  suspend('bob', false);
  expect(await asked).toBe('ok');
});

test('tells of the program that were left when an actor ended for good do not reach it after the restart of its node', async () => {
  const { network, notes, begin, meet } = await openPair();
  const [home, away] = [nodeOf('ann'), nodeOf('bob')];
  const tell = (n: number): void => {
    const message = { kind: 'note', n, bytes: new Uint8Array() };
    home.tell('bob', message);
  };
  withoutOverdraft();
  // The stand-in of ann waits for ben, so the credit of bob stays used up and the first tell stays on this node.
  suspend('ben');
  await flood('ann', 'ben', 20, 3_000);
  await ask('amy', 'bob');
  await flood('ann', 'bob', 1, 2 << 20);
  await ask('ann', 'amy');
  tell(1);
  await away.remove('bob');
  suspend('ben'); // This wakes the thread, which then sees the end.
  await until(() => home.register.life(home.indexOf('bob')) === 'gone');
  tell(2); // The main thread may have sent this one just before the end.
  away.kill();
  await network.end('away');
  await begin('away');
  await meet();
  tell(3);
  await until(() => notes.bob!.includes(3));
  expect(notes.bob).toEqual([3]);
});

test('messages of actors that were left when an actor ended for good do not reach it after the restart of its node', async () => {
  const { network, notes, jobs, begin, meet } = await openPair();
  const [home, away] = [nodeOf('ann'), nodeOf('bob')];
  withoutOverdraft();
  // The stand-in of ann waits for ben, so the credit of bob stays used up and the messages of amy stay in their lane.
  suspend('ben');
  await flood('ann', 'ben', 20, 3_000);
  await ask('amy', 'bob');
  await flood('ann', 'bob', 1, 2 << 20);
  await ask('ann', 'amy');
  const deliver = (n: number): Promise<string> =>
    outcome('amy', (fx, resume) => fx.deliver(to('bob'), { kind: 'job', ...bulk(n) }, n, resume));
  await flood('amy', 'bob', 3, 0);
  const first = deliver(1);
  await ask('amy', 'ann');
  await away.remove('bob');
  suspend('ben'); // This wakes the thread, which then sees the end.
  await until(() => home.register.life(home.indexOf('bob')) === 'gone');
  expect(await first).toBe('no-such-actor');
  away.kill();
  await network.end('away');
  await begin('away');
  await meet();
  expect(await deliver(2)).toBe('ok');
  expect({ notes: notes.bob, jobs }).toEqual({ notes: [], jobs: [2] });
});

// The larger answers fill a frame, so they leave at once.
test.each([60_000, 140_000])(
  'large answers (%i) wait in their sender while the connection is congested',
  async (size) => {
    const { network, errors } = await openPair({ slabs: 8 });
    network.congest('away', 'home', true);
    // All questions are with bob before he answers the first.
    suspend('bob');
    const outcomes: string[] = [];
    const asked = Array.from({ length: 12 }, async () =>
      outcomes.push(await ask('ann', 'bob', size)),
    );
    await ask('ann', 'ben');
    await ask('ann', 'ben');
    suspend('bob', false);
    await until(() => outcomes.length > 0);
    for (let k = 0; k < asked.length; k++) expect(await ask('amy', 'ben')).toBe('ok');
    expect([outcomes.length, nodeOf('bob').isBlocked('bob')]).toEqual([1, true]);
    network.congest('away', 'home', false);
    await Promise.all(asked);
    expect([outcomes, errors]).toEqual([Array(12).fill('ok'), []]);
  },
);

test('large answers that pile up for a slow asker fail instead of filling the memory', async () => {
  const { errors } = await openPair({ slabs: 8, offHeapMb: 1 });
  for (let round = 0; round < 2; round++) {
    suspend('bob');
    const asked = Array.from({ length: 20 }, () => ask('ann', 'bob', 60_000));
    await ask('ann', 'ben');
    suspend('ann');
    suspend('bob', false);
    // Each round trip lets at least one answer cross.
    for (let k = 0; k < 2 * asked.length; k++) await ask('amy', 'ben');
    suspend('ann', false);
    const outcomes = await Promise.all(asked);
    expect([outcomes[6], outcomes[19]]).toEqual(['ok', 'mailbox-full']);
  }
  expect(errors).toEqual([]);
});

test('a message that needs one slab does not wait because a neighbour needs five', async () => {
  const { notes } = await openPair({ slabs: 8 });
  suspend('bob');
  await flood('amy', 'bob', 12, 300_000);
  await until(() => nodeOf('bob').isBlocked('amy'));
  await flood('ann', 'amy', 100, 60_000);
  await run('ann', () => {});
  suspend('bob', false);
  await until(() => notes.amy!.length === 100);
});

test.each(['goes on', 'crashes'])(
  'an actor that waits for slabs holds up its sender until it %s',
  async (how) => {
    const { errors, notes } = await openPair({ slabs: 8, offHeapMb: 1 });
    suspend('bob');
    // Each of these takes five slabs, which leaves three for ann.
    await flood('amy', 'bob', 12, 300_000);
    await until(() => nodeOf('bob').isBlocked('amy'));
    const bytes = new Uint8Array(60_000);
    await run('ann', (fx) => {
      if (how === 'crashes')
        fx.tell(to('amy'), { kind: 'note', n: FATAL, bytes: new Uint8Array() });
      for (let n = 0; n < 100; n++) fx.tell(to('amy'), { kind: 'note', n, bytes });
    });
    // Both run on this thread, and could move a message in each turn.
    await turns(300);
    expect(nodeOf('ann').isBlocked('ann')).toBe(true);
    suspend('bob', false);
    await until(() => notes.amy!.at(-1) === 99);
    expect(notes.amy).toEqual([...Array(100).keys()]);
    expect(errors).toEqual([]);
  },
);

test('results come back while the backlog for the other node holds every ordinary slab', async () => {
  const { notes, errors } = await openPair({ slabs: 40, reserve: 1 });
  suspend('bob');
  await flood('ann', 'bob', 10, 6_000);
  await flood('ann', 'bob', 1, 1 << 20);
  // The credit is used up now, so the backlog that follows must not take the reserve.
  await until(() => nodeOf('bob').isBlocked('ann'));
  await ask('amy', 'ben');
  await flood('ann', 'bob', 50, 60_000);
  await flood('ben', 'amy', 3, 60_000);
  await until(() => notes.amy!.length === 3);
  expect(errors).toEqual([]);
});

test('a sender that waits for one mailbox keeps nobody from another, up to a bound', async () => {
  const { notes, errors } = await openPair();
  suspend('bob');
  await flood('ann', 'bob', 10, 6_000);
  await until(() => nodeOf('bob').isBlocked('ann'));
  await flood('ann', 'ben', 3, 1 << 20);
  await run('ann', () => {});
  expect(await ask('amy', 'ben')).toBe('ok');
  await flood('ann', 'ben', 140, 1 << 20);
  await until(() => nodeOf('ben').warnings.some((text) => text.includes('held up')));
  expect(nodeOf('ann').isBlocked('ann')).toBe(true);
  suspend('bob', false);
  await until(() => notes.ben!.length === 143);
  // Credit that was returned twice would let the sender exceed it now.
  suspend('ben');
  await flood('ann', 'ben', 20, 1 << 20);
  await turns(100);
  expect([nodeOf('ann').isBlocked('ann'), errors]).toEqual([true, []]);
});

test('a long wait for a slab counts towards a deadlock, but only since the last progress', async () => {
  const { notes } = await openPair({ slabs: 2, reserve: 2 });
  suspend('amy');
  await flood('ann', 'amy', 200, 60_000);
  const laterMs = performance.now() + 11_000;
  const clock = vi.spyOn(performance, 'now').mockReturnValue(laterMs);
  onTestFinished(() => clock.mockRestore());
  expect(nodeOf('ann').awaitedBy('ann')).toBe('amy');
  notes.amy!.push = (n) => {
    if (n === 10) suspend('amy');
    return Array.prototype.push.call(notes.amy, n);
  };
  suspend('amy', false);
  await until(() => notes.amy!.length > 10);
  expect(nodeOf('ann').awaitedBy('ann')).toBeUndefined();
});

// These nodes have no sweep that would find lost slabs.
test.each(['repeated delivery', 'cancelled question'])(
  'a %s gives back its slabs',
  async (what) => {
    const { notes } = await openPair({ slabs: 4 });
    const [body, resume] = [bulk(60_000), { kind: 'outcome' }];
    suspend('amy');
    await run('ann', (fx) => {
      if (what === 'repeated delivery') fx.deliver(to('amy'), { kind: 'job', ...body }, 1, resume);
      else fx.ask(to('amy'), { kind: 'weigh', ...body }, resume, NEVER_MS, 'key');
    });
    nodeOf('amy').register.repeat(nodeOf('amy').indexOf('amy'));
    await run('ann', (fx) => fx.giveUp('key'));
    suspend('amy', false);
    await flood('ann', 'amy', 1, 4 * 60_000);
    await until(() => notes.amy!.length === 1);
  },
);
