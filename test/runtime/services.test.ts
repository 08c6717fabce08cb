import { expect, test } from 'vitest';
import { openRegister, registerBytes } from '#native/lanes/register.ts';
import { Services } from '#runtime/mailbox/services.ts';

/** The word with the first actor's incarnation, above two bits for its life. */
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
