/** A remote actor behaves like a local one, even when mailboxes are full, actors crash or releases differ. */
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { writeKeyPair } from '#native/crypto.ts';
import { type RuntimeEvent, type System, startSystem } from '#runtime/library.ts';
import { until } from '#test/kit/actors/system.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { fixture } from '../driver.ts';
import { type Script, scripted } from '../fixtures/scripted.ts';
import {
  counted,
  lanesTo,
  makeOneShot,
  note,
  numbersOf,
  run,
  scriptedLine,
  to,
  who,
} from '../scripts.ts';

const folder = temporaryFolder('neighbours-');
const seen: RuntimeEvent[] = [];
const said = () => seen.flatMap((event) => (event.kind === 'log' ? event.text : []));
let home: System;
let away: System;

const waiting = (system: System, actor: string): number =>
  system.tree().children!.find(({ name }) => name === actor)!.mailboxDepth!;

const nodeOf = async (name: string) => {
  mkdirSync(join(folder.path, name));
  const { publicKey } = writeKeyPair(join(folder.path, name, 'node.pem'));
  const address = `/ip4/127.0.0.1/tcp/${await freePort()}`;
  return { address, key: Buffer.from(publicKey).toString('hex') };
};

const line = (name: string, at: string, more = {}) =>
  scriptedLine(name, { at, thread: '.nodes', ...more });

beforeAll(async () => {
  const nodes = { home: await nodeOf('home'), away: await nodeOf('away') };
  // The first restart is immediate, and the second does not come in this test.
  const backoff = { firstMs: 60_000, mostMs: 60_000, resetMs: 600_000 };
  const begin = (name: string, unreachableMs: number, own: readonly ReturnType<typeof line>[]) => {
    const children = [
      ...['sender', 'watcher'].map((one) => line(one, 'home')),
      ...['slow', 'store', 'fickle'].map((one) => line(one, 'away')),
      line('mortal', 'away', { mailbox: { depth: 64 } }),
      line('quitter', 'home', { restart: 'transient' }),
      line('heir', 'away'),
      line('phoenix', 'away', { thread: 'own' }),
      line('ledger', 'away', { durable: true }),
      ...['early', 'late'].map((one) => line(one, 'away', { mailbox: { depth: 16 } })),
      line('strict', 'away', { mailbox: { depth: 16, onFull: 'fail' } }),
      line('crew', 'away', { pool: { size: 2, threads: 1, route: 'least-loaded', backoff } }),
      ...own,
    ];
    const limits = { unreachableMs, spares: 0, intensity: { restarts: 100 } };
    const options = { name, nodes, dataDir: join(folder.path, name), ...limits, children };
    return startSystem(options, (event) => void seen.push(event));
  };
  const older = line('older', 'away', { module: fixture('scripted-older') });
  [home, away] = await Promise.all([
    begin('home', 600_000, [line('older', 'away'), line('newcomer', 'home')]),
    begin('away', 600_000, [older]),
  ]);
  await until(async () => (await who(home, 'slow')) === 'slow');
});
afterAll(async () => {
  const broken = said().filter((text) => /cannot be|unreachable/.test(text));
  await Promise.all([home?.stop(), away?.stop()]);
  folder.remove();
  expect(broken).toEqual([]);
});

test('the program waits for an actor that is slow, and loses nothing', async () => {
  await away.inside.suspend('slow');
  const told = Array.from({ length: 5_000 }, (_, n) =>
    home.tell(to('slow'), note(n, 'x'.repeat(1_000))),
  );
  await Promise.all(told.slice(0, 4_096));
  await away.inside.resume('slow');
  expect(await Promise.all(told)).not.toContain(false);
  expect(await counted(away, 'slow', 'note', 5_000)).toBe(5_000);
});

test('the program is refused a message that the other node would take for a breach of the protocol', async () => {
  const told = home.tell(to('slow'), { kind: 'who', key: '' } as never);
  await expect(told).rejects.toThrow('send it with `ask`, not with `tell`');
  const asked = home.ask(to('slow'), note(1) as never);
  await expect(asked).rejects.toThrow('send it with `tell`, not with `ask`');
});

test('a tell that crashes its actor is tried again, unless the program of the same node has told it', async () => {
  const fall = () => JSON.parse('');
  /** A note follows from the same sender, so it is handled after the last attempt. */
  const fallen = async (notes: number, crashes: number): Promise<void> => {
    await counted(away, 'fickle', 'note', notes);
    // The actor may handle the note before the main thread has heard that it runs again.
    await until(() => numbersOf(away, 'fickle')!.state === 'running');
    const { incarnation } = await away.inside.inspect('fickle');
    expect(incarnation).toBe(crashes);
  };
  await run(home, 'sender', ({ fx, to }) => {
    fx.tell(to('fickle'), { kind: 'run', key: '', code: '() => JSON.parse("")' });
    fx.tell(to('fickle'), { kind: 'note', key: '', n: 0, text: '' });
  });
  await fallen(1, 2);
  await Promise.all([run(home, 'fickle', fall), home.tell(to('fickle'), note(0))]);
  await fallen(2, 4);
  await Promise.all([run(away, 'fickle', fall), away.tell(to('fickle'), note(0))]);
  await fallen(3, 5);
});

test('a crash of an actor for which much waits costs no other message', async () => {
  await run(home, 'sender', ({ fx, to }) => {
    fx.tell(to('mortal'), { kind: 'run', key: '', code: '() => JSON.parse("")' });
    for (let n = 0; n < 800; n++)
      fx.tell(to('mortal'), { kind: 'note', key: '', n, text: 'x'.repeat(3_000) });
  });
  expect(await counted(away, 'mortal', 'note', 800)).toBe(800);
});

test('a sender that restarts while its messages wait for room there loses none of them', async () => {
  const sent = async (receiver: string): Promise<void> => {
    await who(home, 'sender');
    await until(() => waiting(home, receiver) === 0);
    await who(home, 'slow'); // The question travels behind the notes.
  };
  for (const path of ['early', 'late']) await away.inside.suspend(path);
  await run(home, 'sender', ({ fx, to }) => {
    for (let n = 0; n < 20; n++) fx.tell(to('early'), { kind: 'note', key: '', n, text: '' });
  });
  await sent('early');
  await home.inside.restart('sender');
  await sent('early');
  await run(home, 'sender', ({ fx, to }) => {
    for (let n = 0; n < 20; n++) fx.tell(to('late'), { kind: 'note', key: '', n, text: '' });
    fx.tell(to('late'), { kind: 'run', key: '', code: '({ fx }) => fx.emit("last", 1)' });
  });
  await sent('late');
  await away.inside.resume('early');
  await until(() => waiting(away, 'late') > 0);
  await away.inside.resume('late');
  await counted(away, 'late', 'last', 1);
  expect(['early', 'late'].map((path) => numbersOf(away, path)!.counters.note)).toEqual([20, 20]);
});

test('what an actor has told before it ended for good arrives, also where it had to wait on its own node', async () => {
  await run(away, 'store', ({ fx, to }) => fx.watch(to('quitter'), { kind: 'quit' }));
  await away.inside.suspend('heir');
  // This is more than may be under way to one actor, so what follows stays on its own node.
  await run(home, 'sender', ({ fx, to }) => {
    const text = 'x'.repeat(30_000);
    for (let n = 0; n < 100; n++) fx.tell(to('heir'), { kind: 'note', key: '', n, text });
  });
  await until(() => waiting(away, 'heir') > 0 && waiting(home, 'heir') > 0);
  await run(home, 'quitter', ({ fx, to }) => {
    fx.tell(to('heir'), { kind: 'run', key: '', code: '({ fx }) => fx.emit("bequest", 1)' });
    fx.stop('normal');
  });
  await until(async () => (await who(home, 'quitter')) === 'no-such-actor');
  await who(home, 'slow');
  await away.inside.resume('heir');
  await counted(away, 'store', 'quit_normal', 1);
  await counted(away, 'heir', 'note', 100);
  await until(() => waiting(away, 'heir') === 0);
  await who(away, 'heir');
  expect(numbersOf(away, 'heir')!.counters.bequest).toBe(1);
});

test('the answer with which an actor stops itself arrives before the news of its end', async () => {
  await makeOneShot(away, 'phoenix');
  // The thread of the stand-ins is busy until the actor has ended, and then finds the answer and the end at once.
  await away.inside.suspend('phoenix');
  const asked = who(home, 'phoenix');
  await until(() => waiting(away, 'phoenix') > 0);
  await run(away, 'slow', ({ fx, to }) => {
    const { target } = fx.routes.to(to('phoenix'));
    fx.emit('busy', 1);
    while (fx.host.incarnation(target) === 0);
  });
  await counted(away, 'slow', 'busy', 1);
  await away.inside.resume('phoenix');
  expect(await asked).toBe('phoenix');
});

test('a sender that begins anew may deliver beside all that its last life has left open, from any number on', async () => {
  await away.inside.suspend('store');
  await run(home, 'sender', ({ fx, to }) => {
    for (let n = 1; n <= 1_000; n++)
      fx.deliver(to('store'), { kind: 'job', key: '', n }, n, { kind: 'old' });
  });
  await until(() => waiting(away, 'store') > 0);
  await run(home, 'sender', () => JSON.parse(''));
  await run(home, 'sender', ({ fx, to }) => {
    for (let n = 1; n <= 1_000; n++) {
      fx.deliver(to('store'), { kind: 'job', key: '', n }, 3e9 + n, { kind: 'fresh' });
    }
  });
  await until(async () => (await who(home, 'sender')) === 'sender');
  await until(() => waiting(home, 'store') === 0);
  await who(home, 'slow');
  await away.inside.resume('store');
  await counted(home, 'sender', 'fresh', 1_000);
  expect(await counted(away, 'store', 'job', 2_000)).toBe(2_000);
});

const burden = async (system: System, sender: string): Promise<void> => {
  await away.inside.suspend('crew.crew-1');
  await run(system, sender, ({ fx, to }) => {
    for (let n = 0; n < 20; n++) fx.tell(to('crew.crew-1'), { kind: 'note', key: '', n, text: '' });
  });
  await until(() => numbersOf(away, 'crew.crew-1')!.depth === 20);
};

test('least-loaded avoids a member on another node for which told messages wait, until it has handled them', async () => {
  await burden(home, 'sender');
  for (let k = 0; k < 4; k++) expect(await who(home, 'crew')).toBe('crew.crew-2');
  await run(home, 'watcher', ({ fx, to }) => {
    for (let n = 0; n < 6; n++) fx.tell(to('crew'), { kind: 'note', key: '', n, text: '' });
  });
  await counted(away, 'crew.crew-2', 'note', 6);
  await away.inside.resume('crew.crew-1');
  await until(async () => (await who(home, 'crew')) === 'crew.crew-1');
});

test('least-loaded also counts what an actor that was started at run time has told a member there', async () => {
  await away.start(scripted, scriptedLine('latecomer', { thread: '.phoenix' }));
  await burden(away, 'latecomer');
  await home.tell(to('crew.crew-1'), note(0)); // This makes the other node report the backlog.
  await until(async () => {
    await run(home, 'sender', ({ fx, fx: { mailbox } }) => {
      const index = mailbox.routes.places.findIndex(({ path = '' }) => path === 'crew.crew-1');
      fx.gauge('load', mailbox.routes.loadWith(index, 0));
    });
    return numbersOf(home, 'sender')!.gauges.load === 21;
  });
  await away.inside.resume('crew.crew-1');
  await until(async () => (await who(home, 'crew')) === 'crew.crew-1');
});

test('least-loaded skips a member on another node while that waits for its restart', async () => {
  const fall = async (): Promise<void> => {
    await run(home, 'watcher', ({ fx, to }) => fx.watch(to('crew.crew-1'), { kind: 'fallen' }));
    await who(home, 'watcher');
    await run(away, 'crew.crew-1', () => JSON.parse(''));
  };
  await fall();
  await counted(home, 'watcher', 'fallen_crash', 1);
  await until(async () => (await who(home, 'crew')) === 'crew.crew-1');
  await fall();
  await counted(home, 'watcher', 'fallen_crash', 2);
  for (let k = 1; k <= 4; k++) {
    await run(home, 'sender', ({ fx, to }) => {
      fx.ask(to('crew'), { kind: 'who', key: '' }, { kind: 'served' }, 600_000);
    });
    await counted(home, 'sender', 'served', k);
    expect(await who(home, 'crew')).toBe('crew.crew-2');
  }
});

test('a question for which the mailbox there has no room fails at once', async () => {
  await away.inside.suspend('strict');
  // One after the other, so that each finds room in the mailbox of the stand-in here.
  for (let k = 0; k < 17; k++) {
    await run(home, 'sender', ({ fx, to }) => {
      fx.ask(to('strict'), { kind: 'who', key: '' }, { kind: 'asked' }, 600_000);
    });
    await who(home, 'slow');
  }
  await counted(home, 'sender', 'asked_mailbox_full', 1);
  const asked = Array.from({ length: 17 }, () => who(home, 'strict'));
  expect(await Promise.race(asked)).toBe('mailbox-full');
  await away.inside.resume('strict');
  await Promise.all(asked);
});

test('what the release there does not know fails, and is not confirmed by what comes behind it', async () => {
  await run(home, 'watcher', ({ fx, to }) => {
    fx.deliver(to('older'), { kind: 'newJob', key: '' }, 1, { kind: 'unknown' });
    fx.deliver(to('older'), { kind: 'job', key: '', n: 2 }, 2, { kind: 'known' });
    fx.ask(to('older'), { kind: 'newQuestion', key: '' }, { kind: 'asked' }, 600_000);
  });
  for (const name of ['unknown_poison', 'known', 'asked_no_such_actor']) {
    await counted(home, 'watcher', name, 1);
  }
});

test('senders that the other node does not know tell and ask, and deliveries of one that is new in the tree wait', async () => {
  await home.start(scripted, scriptedLine('child', { thread: '.nodes' }));
  for (const [k, path] of ['child', 'newcomer'].entries()) {
    await run(home, path, ({ fx, to }) => {
      fx.tell(to('store'), { kind: 'note', key: '', n: 1, text: '' });
      fx.ask(to('store'), { kind: 'who', key: '' }, { kind: 'answered' }, 600_000);
    });
    await counted(home, path, 'answered', 1);
    await counted(away, 'store', 'note', k + 1);
    await run(home, path, ({ fx, to }) => {
      fx.deliver(to('store'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
    });
  }
  await until(() =>
    said().includes('deliveries of newcomer on home wait until the tree here has it, too'),
  );
});

test('actors that were started at run time deliver, each by its own numbers, and a namesake begins anew', async () => {
  const deliver = async (name: string): Promise<void> => {
    await home.start(scripted, scriptedLine(name, { thread: '.nodes' }));
    await run(home, name, ({ fx, to }) => {
      for (const n of [1, 2, 3]) {
        fx.deliver(to('heir'), { kind: 'job', key: '', n }, n, { kind: 'done' });
      }
    });
    await counted(home, name, 'done', 3);
    await home.stop(to(name));
  };
  const before = await lanesTo(away, 'heir');
  await Promise.all([deliver('ada'), deliver('bob')]);
  await deliver('ada');
  expect(await counted(away, 'heir', 'job', 9)).toBe(9);
  await until(async () => (await lanesTo(away, 'heir')) === before);
});

test('a durable mailbox there recognises what the namesake of such an actor repeats', async () => {
  const deliver = async (script: Script, count: number): Promise<void> => {
    await home.start(scripted, scriptedLine('import', { thread: '.nodes' }));
    await run(home, 'import', script);
    await counted(home, 'import', 'done', count);
    await home.stop(to('import'));
  };
  await deliver(({ fx, to }) => {
    fx.deliver(to('ledger'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
  }, 1);
  await deliver(({ fx, to }) => {
    fx.deliver(to('ledger'), { kind: 'job', key: '', n: 1 }, 1, { kind: 'done' });
    fx.deliver(to('ledger'), { kind: 'newJob', key: '' }, 2, { kind: 'done' });
  }, 2);
  await counted(away, 'ledger', 'newJob', 1);
  expect(numbersOf(away, 'ledger')!.counters.job).toBe(1);
});

test('when a node stops, what its program has told is still handled, and what its actors have told is counted', async () => {
  const nodes = { brief: await nodeOf('brief'), lasting: await nodeOf('lasting') };
  const narrow = { mailbox: { depth: 16 } };
  const pool = { size: 2, threads: 1, route: 'consistent-hash', by: 'key' } as const;
  const children = [
    line('sender', 'brief'),
    ...['first', 'second', 'witness'].map((name) => line(name, 'lasting', narrow)),
    scriptedLine('kept', { at: 'lasting', durable: true, pool }),
  ];
  const begin = (name: string) =>
    startSystem({ name, nodes, dataDir: join(folder.path, name), spares: 0, children }, () => {});
  const [brief, lasting] = await Promise.all([begin('brief'), begin('lasting')]);
  await until(async () => (await who(brief, 'witness')) === 'witness');
  // The mailbox of a durable pool is on the pool's node.
  const keeps = (name: string) => existsSync(join(folder.path, name, 'mailboxes', 'kept'));
  expect([keeps('brief'), keeps('lasting')]).toEqual([false, true]);

  for (const path of ['first', 'second']) await lasting.inside.suspend(path);
  await run(brief, 'sender', ({ fx, to }) => {
    for (let n = 0; n < 100; n++) fx.tell(to('second'), { kind: 'note', key: '', n, text: '' });
  });
  await who(brief, 'sender');
  await until(() => waiting(brief, 'second') === 0);
  for (let n = 0; n < 300; n++) await brief.tell(to('first'), note(n));
  await brief.stop();
  await until(() => lasting.deadLetters().total > 0);
  for (const path of ['first', 'second']) await lasting.inside.resume(path);
  expect(await counted(lasting, 'first', 'note', 300)).toBe(300);
  await counted(lasting, 'second', 'note', 100 - lasting.deadLetters().total);
  await lasting.stop();
});

test('a node that stops counts what other nodes have told its actors and these have not handled', async () => {
  const nodes = { teller: await nodeOf('teller'), leaver: await nodeOf('leaver') };
  const children = [
    line('sender', 'teller'),
    line('deaf', 'leaver', { mailbox: { depth: 16 } }),
    line('witness', 'leaver'),
  ];
  const begin = (name: string) =>
    startSystem({ name, nodes, dataDir: join(folder.path, name), spares: 0, children }, () => {});
  const [teller, leaver] = await Promise.all([begin('teller'), begin('leaver')]);
  await until(async () => (await who(teller, 'witness')) === 'witness');
  await leaver.inside.suspend('deaf');
  await run(teller, 'sender', ({ fx, to }) => {
    for (let n = 0; n < 100; n++) fx.tell(to('deaf'), { kind: 'note', key: '', n, text: '' });
  });
  await who(teller, 'sender');
  await until(() => waiting(teller, 'deaf') === 0);
  await who(teller, 'witness'); // The question travels behind the notes.
  await leaver.stop();
  await teller.stop();
  expect(leaver.deadLetters().byReason).toEqual({ 'actor-stopped': 100 });
});
