/** The settings of a durable mailbox. Every actor's thread reads this file, so it has hardly more than types. */
import type { KafkaSettings, NewTopics } from '../bus/kafka/settings.ts';

/** What an actor is called that keeps a mailbox. No actor of a program can have this name. */
export const KEEPER = 'durable:mailbox';

/** The brokers behind the topics of durable mailboxes. */
export type KafkaOptions = Pick<KafkaSettings, 'brokers'> &
  Partial<Pick<KafkaSettings, 'clientId' | 'tls' | 'sasl'>> & {
    readonly create?: Partial<NewTopics> | undefined;
  };

/** What a line of the tree says. */
export type Durable = {
  /** The topic that has the messages; without one they are on the disk of the actor's node. */
  readonly topic?: string | undefined;
  /** So much may wait on the disk, MiB (default 1024). */
  readonly maxMb: number;
};

/** Whose mailbox it is, and where that is kept. */
export type Keeping = Durable & {
  /** Name and path of the actor. */
  readonly actor: string;
  readonly path: string;
  /** The actor runs on this node. */
  readonly isHere: boolean;
  /** The name of this node, where other nodes write into the same topic. */
  readonly writer?: string | undefined;
  readonly kafka?: KafkaOptions | undefined;
};
