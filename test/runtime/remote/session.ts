/** Runs scripts that take and return addresses of its like, and lists what else it has received. */
import {
  address,
  addressOf,
  at,
  blob,
  defineActor,
  delivery,
  list,
  question,
  str,
  u32,
} from '#runtime/library.ts';

// biome-ignore lint/suspicious/noExplicitAny: what a script says is not known to the compiler
export type Any = any;
export type Script = (hands: { fx: Any; peers: Any[]; me: Any; state: Any }) => Any;

/** `changes` make another release of the protocol. */
export const protocolWith = (changes: object = {}): Any => {
  const self = address('session', {});
  const [n, peers] = [u32, list(addressOf(self))];
  Object.assign(self.declaration, {
    run: question({ n, code: str, peers }, { json: str, peers }),
    note: { n },
    load: { n, bytes: blob },
    meet: { n, peers },
    job: delivery({ n }),
    lastJob: delivery({ n }),
    ...changes,
  });
  return self;
};
export const session = protocolWith();

export const actorOf = (self: Any) =>
  defineActor({
    self,
    sends: [],
    core: {
      init: (_: object, { path }: Any) => ({ path, seen: [] }),
      step: (state: Any, message: Any, fx: Any) => {
        const { kind, n, peers, result, terminated } = message;
        if (kind === 'run') {
          const hands = { fx, peers, state, me: at(self, `.${state.path}`) };
          const value = new Function(`return ${message.code}`)()(hands) ?? null;
          const isPeers = value?.[0]?.declaration !== undefined;
          const json = isPeers ? '' : JSON.stringify(value);
          return fx.reply(message.replyTo, { json, peers: isPeers ? value : [] });
        }
        if (message.delivery) fx.confirm(message.delivery);
        if (kind === 'lastJob') fx.stop('normal');
        const end = terminated && `${terminated.reason}${terminated.forGood ? ' for good' : ''}`;
        state.seen.push(`${kind} ${n ?? end ?? result.reason ?? result.error ?? 'ok'}`);
        state.on?.(message);
      },
    },
  });

export default actorOf(session);
