/** Who an actor is in one of its incarnations, and which lanes and tables it is connected to. */
import type { Hand } from '#native/lanes/hand.ts';
import type { Lane } from '#native/lanes/lane.ts';
import type { MetricsWriter } from '../metrics/metrics.ts';
import type { Receipts } from './receipts.ts';
import type { Routes } from './routes.ts';
import type { Directory, ServiceUser } from './services.ts';

export type Identity = ServiceUser & {
  readonly routes: Routes;
  /** This list grows when a new lane to the actor is created. */
  readonly inputs: Lane[];
  readonly metrics: MetricsWriter;
  readonly hand: Hand;
  readonly receipts: Receipts;
  readonly directory: Directory;
  /** The actor's part of the shared table of open questions. */
  readonly openAsks: Int32Array;
  readonly stashMax: number;
  /** True for stand-ins and keepers, which pass messages on and never change them. */
  readonly onlyForwards?: boolean;
  /** URL of the module whose default export is the actor, and its settings. */
  readonly module: string;
  readonly config: unknown;
};
