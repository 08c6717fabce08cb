/** Other threads may register while a listing is built, so each registration must be read only once. */
import { expect, test } from 'vitest';
import type { ServiceKey } from '#runtime/actor.ts';
import type { Message } from '#runtime/mailbox/message.ts';
import type { Ticket } from '#runtime/mailbox/own-messages.ts';
import { type Directory, Services } from '#runtime/mailbox/services.ts';

const KEY = { service: 'work', declaration: {} } as ServiceKey;

/** Each case lists the values that successive reads of the registration return. After them, the provider is registered. */
test.each([[[1, 0]], [[0, 1]], [[1, 1, 0]]])(
  'a subscriber hears the last change, whatever happens while its listing is made (%j)',
  (changes) => {
    const words = new Int32Array(1);
    const left = [...changes];
    const directory = {
      places: ['p1', 'client'].map((path) => ({ actor: path, path })),
      table: () => ({ offers: [{ service: 'work', actor: 0 }] }),
      words,
      serving: () => {
        words[0] = left.shift() ?? words[0]!;
        return 0;
      },
      stir: () => undefined,
    } as unknown as Directory;
    const line: Ticket[] = [];
    const who = { index: 1, path: 'client', incarnation: 0 };
    const user = { ...who, uses: new Set(['work']), offers: new Set<string>() };
    const services = new Services(user, directory, (_, ticket) => void line.push(ticket!));
    let heard: Message | undefined;
    const hear = (): void => {
      for (const ticket of line.splice(0)) {
        heard = ticket.message?.();
        ticket.begun?.();
      }
    };
    services.subscribe(KEY, { kind: 'listed' });
    hear();
    left.length = 0;
    words[0] = 1;
    services.check();
    hear();
    expect(heard).toMatchObject({ listing: [{ branch: '.p1' }] });
  },
);
