/** Writes down each letter. */
import { appendFileSync } from 'node:fs';
import {
  address,
  type Core,
  defineActor,
  delivery,
  type MessagesTo,
  optional,
  str,
  u32,
  z,
} from '#runtime/library.ts';

export const receiver = address('receiver', {
  letter: delivery({ n: u32, from: str, text: str, note: optional(str) }),
});

const config = z.strictObject({ file: z.string() });
const core: Core<{ file: string }, { file: string }, MessagesTo<typeof receiver>> = {
  init: ({ file }) => ({ file }),
  step: ({ file }, { n, from, text, delivery: letter }, fx) => {
    appendFileSync(file, `${from} ${n} ${text.length}\n`);
    fx.confirm(letter);
  },
};

export default defineActor({ self: receiver, config, core, sends: [] });
