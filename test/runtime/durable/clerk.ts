/** Writes down each job. The job's text says what else to do. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import {
  address,
  blob,
  type Core,
  type Delivered,
  defineActor,
  delivery,
  type MessagesTo,
  optional,
  str,
  z,
} from '#runtime/library.ts';

export const clerk = address('clerk', {
  release: { text: str },
  job: delivery({ text: str, data: optional(blob) }),
});

export const clerkLine = (name: string, file: string) => ({
  name,
  actor: 'clerk',
  module: import.meta.url,
  config: { file },
});

export const jobsIn = (file: string): string[] =>
  existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];

type State = { held: Delivered[] };
const core: Core<{ file: string }, State, MessagesTo<typeof clerk>, { write: string }> = {
  init: () => ({ held: [] }),
  step: ({ held }, message, fx) => {
    if (message.kind === 'release') {
      for (const job of held.splice(0)) fx.confirm(job);
      return;
    }
    const { text, delivery: job } = message;
    if (text === 'poison') throw new Error(text);
    fx.io('write', text);
    if (text === 'hold') held.push(job);
    else fx.confirm(job);
  },
};

export default defineActor({
  self: clerk,
  config: z.strictObject({ file: z.string() }),
  core,
  sends: [],
  io: ({ file }) => ({ commands: { write: (text: string) => appendFileSync(file, `${text}\n`) } }),
});
