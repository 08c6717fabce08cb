/** Starts a whole node through the launcher, as a user would, any number of times on the same data folder. */
import { FEW_THREADS } from './few-threads.ts';
import { LOCAL_TOPOLOGY, NO_SPARE, ownPorts } from './local-node.ts';
import { launchCybermesh, type Running } from './processes.ts';

export type WholeNode = {
  readonly dataDir: string;
  /** Arguments that say where its traffic comes from. */
  readonly source: readonly string[];
  /** Default: config/local.yaml. */
  readonly topology?: string;
};

/** The most anomalies per second that the node may publish in one run. */
export type Pace = { readonly perSecondMax: number };

/** A limit high enough to have no effect. */
export const AT_FULL_SPEED: Pace = { perSecondMax: 1000 };

export type Start = (pace: Pace, more?: readonly string[]) => Running;

/** Resolves with a function that starts the node, on the same ports at each call. */
export const nodeStarter = async (node: WholeNode): Promise<Start> => {
  const { set } = await ownPorts();
  const settings = [
    ...[NO_SPARE, ...FEW_THREADS],
    `node.dataDir=${node.dataDir}`,
    // Otherwise an engine that is late on a busy machine would abstain, which changes the anomaly's content.
    'detection.ensemble.config.deadlineMs=600000',
  ];
  const sets = [...set, ...settings].map((one) => `--set=${one}`);
  const line = ['start', node.topology ?? LOCAL_TOPOLOGY, ...node.source, ...sets];
  return ({ perSecondMax }, more = []) => {
    const pace = `--set=detection.signer.config.perSecondMax=${perSecondMax}`;
    return launchCybermesh([...line, pace, ...more]);
  };
};
