/** An actor for nodes in the test's own process, whose steps the test supplies. */
import { address, at, blob, defineActor, delivery, question, str, u32 } from '#runtime/actor.ts';

const bulk = { head: blob, tail: blob };
const self = address('peer', {
  run: {},
  note: { n: u32, bytes: blob },
  job: delivery(bulk),
  weigh: question(bulk, {}),
  fetch: question({ size: u32 }, bulk),
  word: { text: str },
});
export const to = (path: string) => at(self, `.${path}`);

// biome-ignore lint/suspicious/noExplicitAny: each test has messages of its own
export type Step = (message: any, fx: any) => void;
type Config = { readonly step: Step };

export default defineActor({
  self,
  // Lanes to all others are created at their first use.
  sends: [to('nobody')],
  core: {
    init: (config: Config) => config,
    step: ({ step }: Config, message, fx) => step(message, fx),
  },
});
