import { expect, test } from 'vitest';
import { noActor } from '#runtime/control/actor-names.ts';
import { insideOf } from '#runtime/control/inside.ts';

const PATHS = ['v1.replica', 'v1.executor', 'detection.engines.ml'];

test('a name that means nobody: what was probably meant, by its path or by the end of one', () => {
  expect(noActor('v1.replcia', PATHS, 'actors alone').message).toBe(
    'no actor v1.replcia; did you mean v1.replica?',
  );
  expect(noActor('executer', PATHS, 'actors alone').message).toBe(
    'no actor executer; did you mean executor?',
  );
  expect(noActor('engine.ml', PATHS, 'actors alone').message).toMatch(/mean engines\.ml\?$/);
});

test('a branch is meant only where branches may be', () => {
  expect(noActor('detectoin', PATHS, 'branches').message).toMatch(/did you mean detection\?$/);
  expect(noActor('detectoin', PATHS, 'actors alone').message).toBe('no actor detectoin');
});

test('what is near nothing is just said to be unknown', () => {
  expect(noActor('kafka', PATHS, 'branches').message).toBe('no actor kafka');
  expect(noActor('kafka', [], 'branches').message).toBe('no actor kafka');
});

test('a group is called a group, with the actors that it has', () => {
  expect(noActor('v1', PATHS, 'actors alone').message).toBe(
    'v1 is a group; name one of its actors: v1.replica, v1.executor',
  );
  expect(noActor('engines', PATHS, 'actors alone').message).toMatch(/: detection\.engines\.ml$/);
});

test('a command finds a durable child and the child of another node by their names', async () => {
  const places = [{ path: 'ada.mailboxes.ada' }, { path: 'ada.ada', keeper: 'ada.mailboxes.ada' }];
  const members = places.map((place) => ({ place, state: 'stopped' }));
  const census = { proxies: () => [{ place: { path: 'nodes.away.ann@5f0c', at: 'away' } }] };
  const { restart } = insideOf({ population: { members, census, thread: () => {} } } as never);
  await expect(restart('ada')).rejects.toThrow('ada.ada is stopped');
  await expect(restart('mailboxes.ada')).rejects.toThrow('ada.mailboxes.ada is stopped');
  for (const name of ['ann', 'nodes.away.ann@5f0c']) {
    await expect(restart(name)).rejects.toThrow('runs on the node away');
  }
});
