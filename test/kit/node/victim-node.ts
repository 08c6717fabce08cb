/**
 * Runs a whole node on a scene's victim or gateway. It captures the victim's packets, runs four validators on the loopback, and
 * controls the victim's firewall.
 */

import type { Namespace, Scene } from '../machine/namespaces.ts';
import { FEW_THREADS } from './few-threads.ts';
import { LOCAL_TOPOLOGY, NO_SPARE } from './local-node.ts';
import { LAUNCHER, launch, NODE, type Running } from './processes.ts';
import { prepareValidators } from './validators.ts';
import { withoutSql } from './without-sql.ts';

/** Resolves when it listens. `ttlS`: how long a policy is in force; `set`: further `--set` lines. */
export const startInVictim = (
  { victim }: Scene,
  dataDir: string,
  ttlS: number,
  set: readonly string[] = [],
): Promise<Running> => startIn(victim, 'wire', LOCAL_TOPOLOGY, dataDir, ttlS, set);

/** Starts the node on the gateway, as a separate sensor that sees the victim's traffic and controls the victim's firewall. */
export const startInSensor = (
  { gateway, victim }: Scene,
  dataDir: string,
  ttlS: number,
): Promise<Running> =>
  startIn(gateway!, 'inside', withoutSql(LOCAL_TOPOLOGY, dataDir), dataDir, ttlS, [
    ...[NO_SPARE, ...FEW_THREADS],
    `enforcer.config.netns=${victim.name}`,
  ]);

const startIn = async (
  where: Namespace,
  device: string,
  topology: string,
  dataDir: string,
  ttlS: number,
  set: readonly string[],
): Promise<Running> => {
  const { genesis } = prepareValidators(dataDir, { ttlLadderS: [ttlS] });
  const sets = [
    `node.dataDir=${dataDir}`,
    'genesis.create=false',
    `genesis.file=${genesis.file}`,
    `genesis.sha256=${genesis.sha256}`,
    'detection.telemetry.config.source.kind=live',
    `detection.telemetry.config.source.interface=${device}`,
    'enforcer.config.backend=nftables',
    'enforcer.config.tickMs=200',
    ...set,
  ];
  const args = [LAUNCHER, 'start', topology, ...sets.flatMap((one) => ['--set', one])];
  const inside = ['netns', 'exec', where.name, NODE, ...args];
  const node = launch('ip', inside);
  await node.saw(/"actor":"api".*"ready"|reading|listening/i);
  await node.saw(/"actor":"feedback","msg":"ready"/);
  return node;
};
