/** The io of a durable mailbox. With a topic, messages go there first, and the receiver's node copies them to its disk. */
import type { Declaration, Io } from '../actor.ts';
import type { Commands, Self } from './core.ts';
import { openDesk } from './desk.ts';
import type { Keeping } from './keeping.ts';
import { sealed } from './letter.ts';

export const ioOf =
  (
    declaration: Declaration,
    keeping: Keeping,
    pathOf: (actor: number) => string,
    firstLifeOf: (path: string) => number,
  ): Io<object, Self, Commands> =>
  async (_, port) => {
    const { topic, isHere } = keeping;
    const isRestart = port.incarnation > firstLifeOf(port.path);
    const desk =
      topic === undefined || isHere ? openDesk(declaration, keeping, port, isRestart) : undefined;
    const post =
      topic === undefined
        ? undefined
        : await import('./topic.ts')
            .then(({ openTopic }) => openTopic(topic, keeping.kafka!, port, desk))
            .catch((error: unknown) => {
              desk?.letters.close();
              throw error;
            });
    return {
      commands: {
        keep: (message) => {
          const { delivery, ...plain } = message;
          const from = { sender: pathOf(delivery.from), n: delivery.n, trace: port.traceparent() };
          const sent = { letter: sealed(declaration, plain, from), delivery };
          return post === undefined ? desk!.keep(sent) : post.send(sent);
        },
        ended: (seq) => desk?.ended(seq),
        left: (seq) => desk?.left(seq),
        rewind: () => desk?.rewind(),
        resume: () => desk?.resume(),
        read: () => {
          desk?.pump();
          return post?.read();
        },
      },
      close: async () => {
        desk?.stopHanding();
        try {
          desk?.dropHandled();
        } catch (error) {
          // The mailbox has to close and release its lock even if the disk refuses the write.
          port.log('warn', `some handled messages will be handled again: ${error}`);
        }
        await post?.close();
        desk?.letters.close();
      },
    };
  };
