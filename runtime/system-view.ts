/** The read-only view of a running system, and the settings of its node. Types only. */

/** Queries about the running system. Every call rejects after a deadline of 2,000 ms. */
export type SystemView = {
  tree(): Promise<TreeNode>;
  /** Prometheus text format 0.0.4 of every actor and of the runtime. */
  metrics(): Promise<string>;
  /**
   * Returns the counters and gauges with these names from every actor that has them; every actor has `restarts`. This is much cheaper
   * than collecting all metrics.
   */
  figures(names: readonly string[]): Promise<readonly Figure[]>;
  /** The newest notices, oldest first, at most 100. */
  notices(): Promise<
    readonly {
      readonly atMs: number;
      readonly path: string;
      readonly topic: string;
      readonly text: string;
    }[]
  >;
};

/** The value of one of an actor's counters or gauges. */
export type Figure = {
  readonly path: string;
  /** The kind of actor that it is. */
  readonly actor: string;
  readonly name: string;
  readonly value: number;
};

/** An actor or a supervisor in the supervision tree. */
export type TreeNode = {
  readonly name: string;
  readonly path: string;
  readonly kind: 'supervisor' | 'actor';
  readonly strategy?: string;
  readonly actor?: string;
  readonly thread?: number;
  /** The other node on which it runs. `starting` then means that it cannot be reached. */
  readonly at?: string;
  readonly state: 'starting' | 'running' | 'stopping' | 'stopped' | 'failed';
  readonly restarts: number;
  /** Set only if an operator has suspended the actor. It takes no step until it is resumed. */
  readonly suspended?: true;
  readonly mailboxDepth?: number;
  readonly mailboxDepthMax?: number;
  readonly messages?: number;
  readonly facts?: { readonly [name: string]: string };
  /** The latest values of the actor's gauges. */
  readonly gauges?: { readonly [name: string]: number };
  /** The entry of another node has them too: that node's children whose addresses have arrived here. */
  readonly children?: readonly TreeNode[];
};

export type NodeSettings = {
  readonly name: string;
  readonly dataDir: string;
  /** Absolute path of the genesis file and its pinned SHA-256 (hex). */
  readonly genesis: { readonly file: string; readonly sha256: string };
  readonly database: { readonly url: string };
};
