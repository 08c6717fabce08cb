/** Warns of tables that outgrow their thread. They grow on demand, so the thread would be ended only when a flood fills them. */
import { actorsOf, type TopologyWarn } from '#runtime/topology/view.ts';
import type { FeaturesConfig } from './config.ts';

/** The sizes that the settings state. A flow counts twice, because its table is copied when it grows. */
const KIB = { flow: 2, host: 20 + 10, connection: 1 / 16 } as const;

export const warn: TopologyWarn = (topology, { offHeapMb }) =>
  actorsOf(topology, 'features').flatMap(({ path, config }) => {
    const { flowsMax, windows } = config as FeaturesConfig;
    const kib =
      flowsMax * KIB.flow + windows.hostsMax * KIB.host + windows.connectionsMax * KIB.connection;
    const mib = Math.ceil(kib / 1024);
    if (mib <= offHeapMb) return [];
    const message =
      `a flood can fill the tables of flowsMax and windows to ${mib} MiB, and the thread is ended at ${offHeapMb}: ` +
      'raise node.threads.offHeapMb';
    return [{ path: `${path}.config`, message }];
  });
