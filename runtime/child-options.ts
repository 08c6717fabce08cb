/** A child of the supervision tree as a program declares it. Types only, because every actor's thread reads this file. */
import type { Backoff } from '#supervisors/backoff.ts';
import type { Durable } from './durable/keeping.ts';
import type { PoolShape } from './pool-spec.ts';
import type { ActorSpec, Intensity, Strategy, SupervisorSpec } from './spec.ts';

/** An actor in the tree. Omitted options have the same defaults as in a topology file. */
export type ActorOptions = Partial<
  Pick<
    ActorSpec,
    | 'actor'
    | 'config'
    | 'thread'
    | 'restart'
    | 'shutdownMs'
    | 'significant'
    | 'start'
    | 'passivateMs'
    | 'phase'
    | 'nice'
  >
> & {
  /** The node on which it runs: one of `nodes`. */
  readonly at?: string;
  /** Unique among its siblings. Also the name that addresses look for, unless `actor` says another. */
  readonly name: string;
  /** The module whose default export is the actor: `new URL('./greeter.ts', import.meta.url)`. */
  readonly module: URL | string;
  readonly mailbox?: Partial<ActorSpec['mailbox']>;
  /**
   * Deliveries to this actor are stored on disk or in a Kafka topic until it confirms them, so they survive the end of every process.
   * The sender gets its confirmation once the message is stored. Sequence numbers must increase across all incarnations of the
   * sender, including those in later processes.
   */
  readonly durable?: boolean | Partial<Durable>;
  /** Runs several instances of this actor behind one address. */
  readonly pool?: Pick<PoolShape, 'size'> &
    Partial<Omit<PoolShape, 'intensity' | 'backoff' | 'decider'>> & {
      readonly intensity?: Partial<Intensity>;
      readonly backoff?: Partial<Backoff>;
      readonly decider?: GroupOptions['decider'];
    };
};

/** A supervisor in the tree. */
export type GroupOptions = {
  readonly name: string;
  /** The node on which its children run, unless they say otherwise. */
  readonly at?: string;
  readonly children: readonly ChildOptions[];
  readonly strategy?: Strategy;
  readonly intensity?: Partial<Intensity>;
  readonly backoff?: Partial<Backoff>;
  /** The module whose default export, a `Decider`, says what becomes of a child that failed. */
  readonly decider?: URL | string;
} & Partial<
  Pick<SupervisorSpec, 'autoShutdown' | 'concurrency' | 'restart' | 'significant' | 'start'>
>;
export type ChildOptions = ActorOptions | GroupOptions;
