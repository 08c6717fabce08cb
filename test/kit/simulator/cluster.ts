/** A few replicas on a perfect network, driven by hand: for tests that read as transcripts. */

import { separate } from './network.ts';
import { admit, boot, crash, loseChain, loseFolder, type SimulatedNode } from './node.ts';
import { type RunOptions, simulate, transaction } from './simulator.ts';

export type Cluster = {
  readonly nodes: readonly SimulatedNode[];
  /** Lets simulated time pass. */
  pass(milliseconds: number): void;
  /** Submits a client's transaction to the given replicas, or to all. */
  bring(number: number, places?: readonly number[]): void;
  stop(place: number): void;
  restart(place: number): void;
  /** Crashes the replica and deletes its data folder. */
  lose(place: number): void;
  /** Crashes the replica and deletes its chain, but keeps the record of its votes. */
  loseChain(place: number): void;
  standings(): readonly string[];
  cutOff(place: number): void;
  heal(): void;
  /** The proposals, votes and timeouts sent since the last call, in order, such as "v1 votes in 1". */
  said(): readonly string[];
  heights(): readonly number[];
  views(): readonly number[];
  violation(): unknown;
};

/** The replicas in `late` do not start until `restart` is called. */
export const cluster = (options: RunOptions, late: readonly number[] = []): Cluster => {
  const simulation = simulate(options);
  const { nodes, world, network, judge } = simulation;
  let nowMs = 0;
  let said: string[] = [];
  const { sent } = world.hooks;
  Object.assign(world.hooks, {
    sent: (node: SimulatedNode, message: Parameters<typeof sent>[1]): void => {
      sent(node, message);
      if (message.kind === 'vote') said.push(`${node.name} votes in ${message.vote.view}`);
      if (message.kind === 'timeout')
        said.push(`${node.name} gives up ${message.timeout.claim.view}`);
      if (message.kind !== 'proposal') return;
      const { view, txCount } = message.block.header;
      said.push(`${node.name} proposes in ${view}: ${txCount}${message.tc ? ' after a TC' : ''}`);
    },
  });
  const nodeAt = (place: number): SimulatedNode => nodes[place] as SimulatedNode;
  for (const node of nodes) {
    if (!late.includes(node.index)) simulation.at(0, () => boot(node, world));
  }
  return {
    nodes,
    pass: (milliseconds) => {
      nowMs += milliseconds;
      simulation.runUntil(nowMs);
    },
    bring: (number, places = nodes.map((node) => node.index)) => {
      for (const place of places) admit(nodeAt(place), world, [transaction(number)], true);
    },
    stop: (place) => crash(nodeAt(place)),
    restart: (place) => boot(nodeAt(place), world),
    lose: (place) => loseFolder(nodeAt(place)),
    loseChain: (place) => loseChain(nodeAt(place)),
    standings: () => nodes.map((node) => node.machine.standing),
    cutOff: (place) =>
      void separate(
        network.conditions,
        [place],
        nodes.map(({ index }) => index),
      ),
    heal: () => network.conditions.cuts.clear(),
    said: () => {
      const lines = said;
      said = [];
      return lines;
    },
    heights: () => nodes.map((node) => node.ledger.chain.length),
    views: () => nodes.map((node) => node.machine.view),
    violation: () => judge.violation(),
  };
};
