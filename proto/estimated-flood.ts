/** What `math` tells the ensemble about a flood in sampled or one-way flows. It flags a few flows, which stand for all the others. */

/** Many senders flood the flow's destination (`host`) or its whole network, or the flow's source floods its destination (`pair`). */
export const FLOOD_SCOPES = ['host', 'network', 'pair'] as const;

export type EstimatedFlood = {
  readonly scope: (typeof FLOOD_SCOPES)[number];
  /** 0 if the flood uses several ports. */
  readonly port: number;
};
