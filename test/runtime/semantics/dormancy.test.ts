import { afterAll, beforeAll, expect, test } from 'vitest';
import { address } from '#runtime/actor.ts';
import { PATIENCE_MS } from '#test/kit/test-run/patience.ts';
import { declaration } from './fixtures/puppet.ts';
import { puppet, type Step, type Theatre, theatre } from './puppets.ts';

const NEIGHBOURS = Array.from({ length: 40 }, (_, k) => `neighbour-${k}`);
const answer: Step = ({ fx, message }) => fx.reply(message.replyTo as never, { n: 1, by: '' });
const thread = 'idler';

let stage: Theatre;
beforeAll(async () => {
  stage = await theatre([
    puppet('idler', { sends: ['other'] }),
    puppet('sleeper', { thread, passivateMs: 20 }),
    ...NEIGHBOURS.map((name) => puppet(name, { thread, on: { query: answer } })),
    puppet('other', { sends: ['idler', 'sleeper'] }),
  ]);
});
afterAll(() => stage.end());

/** Gives so many neighbours work that the thread stops polling its idle actors. */
const crowdOut = async (): Promise<void> => {
  for (const name of [...NEIGHBOURS, ...NEIGHBOURS, ...NEIGHBOURS]) {
    const query = { kind: 'query', n: 0, key: '' } as const;
    expect((await stage.system.ask(address(name, declaration), query, PATIENCE_MS)).ok).toBe(true);
  }
};

/** Resolves to the next message of this kind that the actor gets after `cause`. */
const next = async (name: string, kind: string, cause: () => unknown): Promise<unknown> => {
  const before = stage.heard(kind, name).length;
  await cause();
  return (await stage.wait(kind, before + 1, name)).data;
};

const restartOther = () => next('other', 'up', () => stage.system.kill('other'));
const askOther: Step = ({ fx, to }) =>
  fx.ask(to('other'), { kind: 'query', n: 0, key: '' }, { kind: 'back' } as never, 900_000);
const tellIdler: Step = ({ fx, to }) => fx.tell(to('idler'), { kind: 'note', n: 7, key: '' });

test('a dormant actor gets messages, also after its restart', async () => {
  for (let life = 0; life < 2; life++) {
    await crowdOut();
    const note = await next('idler', 'note', () => stage.run('other', tellIdler));
    expect(note).toMatchObject({ n: 7 });
    await next('idler', 'up', () => stage.run('idler', () => JSON.parse('')));
  }
});

test('a passivated actor that is dormant starts again for a message', async () => {
  await stage.until(() => stage.system.metrics().actors[1]!.gauges.passive === 1);
  await crowdOut();
  const tell: Step = ({ fx, to }) => fx.tell(to('sleeper'), { kind: 'note', n: 8, key: '' });
  expect(await next('sleeper', 'note', () => stage.run('other', tell))).toMatchObject({ n: 8 });
});

test('a dormant watcher is told of a termination', async () => {
  const watch: Step = ({ fx, to, say }) => {
    fx.watch(to('other'), { kind: 'over' } as never);
    say('watches');
  };
  await next('idler', 'watches', () => stage.run('idler', watch));
  await crowdOut();
  const over = await next('idler', 'over', restartOther);
  expect(over).toMatchObject({ terminated: { reason: 'crash' } });
});

test('the question of a dormant actor fails when its receiver dies', async () => {
  await next('other', 'query', () => stage.run('idler', askOther));
  await crowdOut();
  const back = await next('idler', 'back', restartOther);
  expect(back).toMatchObject({ result: { error: 'target-restarted' } });
});

test('a dormant actor learns that its asker has given up', async () => {
  const ask: Step = ({ fx, to }) =>
    fx.ask(to('idler'), { kind: 'query', n: 0, key: '' }, { kind: 'back' } as never, 900_000, 'k');
  const { replyTo } = (await next('idler', 'query', () => stage.run('other', ask))) as never;
  const body = `h.fx.whenCancelled(${JSON.stringify(replyTo)}, { kind: 'off' }); h.say('waits')`;
  await next('idler', 'waits', () => stage.run('idler', new Function('h', body) as Step));
  await crowdOut();
  const off = await next('idler', 'off', () => stage.run('other', ({ fx }) => fx.giveUp('k')));
  expect(off).toEqual({ kind: 'off' });
});
