import { expect, onTestFinished, test } from 'vitest';
import { openRegister, registerBytes } from '#native/lanes/register.ts';
import { at } from '#runtime/actor.ts';
import { Services } from '#runtime/mailbox/services.ts';
import { actor, supervisor, testSystem, until } from '#test/kit/actors/system.ts';
import { fixture } from './driver.ts';
import { provider } from './fixtures/provider.ts';

/** The index of the word that holds the first actor's incarnation, above two bits for its lifecycle state. */
const STATE = 32;

test.each([29, 30])('a service is found in a place that 2^%i actors have had before', (bits) => {
  const memory = new SharedArrayBuffer(registerBytes(2));
  new Int32Array(memory)[STATE] = (2 ** bits - 1) << 2;
  const register = openRegister(memory);
  register.begin(0);
  register.end(0, 'down');
  register.begin(0);
  const places = ['worker', 'client'].map((path, index) => ({ index, path, actor: path }));
  const directory = {
    places,
    table: () => ({ offers: [{ service: 'work', actor: 0 }] }),
    words: new Int32Array(1),
    serving: register.incarnation,
    stir: register.stir,
  };
  const heard: unknown[] = [];
  const [worker, client] = places.map((place) => {
    const work = new Set(['work']);
    const incarnation = register.incarnation(place.index);
    const who = { ...place, incarnation, uses: work, offers: work };
    return new Services(who, directory as never, (message) => heard.push(message));
  });
  const key = { service: 'work', declaration: {} } as never;
  worker!.register(key);
  client!.find(key, { kind: 'found' });
  expect(heard).toMatchObject([{ listing: [{ branch: '.worker' }] }]);
});

test('a provider that has left the tree no longer hides a farther one', async () => {
  const module = fixture('provider');
  const named = (name: string) => actor(name, module, { actor: 'provider' });
  const system = await testSystem([named('far'), supervisor('group', [named('user')])]);
  onTestFinished(async () => void (await system.end()));
  await system.start(provider, { name: 'near', under: 'group', module });
  await until(() => system.fact('group.user', 'sees') === '.group.near');
  await system.stop(at(provider, '.group.near'));
  await until(() => system.fact('group.user', 'sees') === '.far');
});
