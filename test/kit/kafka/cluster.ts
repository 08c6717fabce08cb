/** Three real broker processes, for behaviour that one broker cannot show. The last one is also the controller. */
import type { ChildProcess } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { freePort } from '../machine/ports.ts';
import { temporaryFolder } from '../node/processes.ts';
import { KAFKA_VERSIONS } from './broker.ts';
import { endBroker, jars, java, newClusterId, startBroker } from './process.ts';
import { LITTLE } from './properties.ts';

const HOST = '127.0.0.1';

export type ClusterNode = {
  readonly id: number;
  readonly port: number;
  /** `host:port`. */
  readonly address: string;
  readonly start: () => Promise<void>;
  /** Sends SIGKILL. `start` resumes with the same data, and does nothing if the broker is running. */
  readonly kill: () => Promise<void>;
};

export type KafkaCluster = {
  /** The last node is the only controller, so no leader can change while it is down. */
  readonly nodes: readonly ClusterNode[];
  readonly addresses: readonly string[];
  readonly remove: () => Promise<void>;
};

type Settings = readonly (readonly [string, string])[];
type Controller = { readonly id: number; readonly port: number };

const textOf = (settings: Settings): string =>
  `${settings.map(([name, value]) => `${name}=${value}`).join('\n')}\n`;

const settingsOf = (id: number, port: number, data: string, controller: Controller): Settings => {
  const isController = id === controller.id;
  const plain = `PLAIN://${HOST}:${port}`;
  return [
    ['process.roles', isController ? 'broker,controller' : 'broker'],
    ['node.id', String(id)],
    ['controller.quorum.voters', `${controller.id}@${HOST}:${controller.port}`],
    ['controller.listener.names', 'CONTROLLER'],
    ['inter.broker.listener.name', 'PLAIN'],
    ['listeners', isController ? `${plain},CONTROLLER://${HOST}:${controller.port}` : plain],
    ['advertised.listeners', plain],
    ['listener.security.protocol.map', 'PLAIN:PLAINTEXT,CONTROLLER:PLAINTEXT'],
    ['log.dirs', data],
    ['offsets.topic.replication.factor', '3'],
    ['default.replication.factor', '3'],
    ['auto.create.topics.enable', 'false'],
    ...LITTLE,
  ];
};

/** Writes what Kafka's StorageTool would for a broker that is not a controller, without starting a JVM. */
const markData = (data: string, id: number, clusterId: string): void => {
  mkdirSync(data);
  const marks: Settings = [
    ['version', '1'],
    ['cluster.id', clusterId],
    ['node.id', String(id)],
  ];
  writeFileSync(path.join(data, 'meta.properties'), textOf(marks));
};

/** Starts them; resolves when every one is ready. */
export const startCluster = async (
  version: string = KAFKA_VERSIONS.four,
  brokers = 3,
): Promise<KafkaCluster> => {
  const lib = await jars(version);
  const folder = temporaryFolder('cybermesh-brokers-');
  const controller = { id: brokers, port: await freePort() };
  const clusterId = newClusterId();
  const running = new Set<ChildProcess>();

  const node = async (id: number): Promise<ClusterNode> => {
    const port = await freePort();
    const place = path.join(folder.path, String(id));
    mkdirSync(place);
    const properties = path.join(place, 'server.properties');
    writeFileSync(properties, textOf(settingsOf(id, port, path.join(place, 'data'), controller)));
    if (id === controller.id) {
      await java(lib, 'kafka.tools.StorageTool', ['format', '-t', clusterId, '-c', properties]);
    } else markData(path.join(place, 'data'), id, clusterId);
    let child: ChildProcess | undefined;
    return {
      ...{ id, port, address: `${HOST}:${port}` },
      start: async () => {
        if (child !== undefined && child.exitCode === null && child.signalCode === null) return;
        child = await startBroker(lib, properties, [port]);
        running.add(child);
      },
      kill: async () => {
        if (child !== undefined) await endBroker(child, 'SIGKILL');
      },
    };
  };
  const nodes = await Promise.all(Array.from({ length: brokers }, (_, k) => node(k + 1)));
  await Promise.all(nodes.map((one) => one.start()));
  return {
    nodes,
    addresses: nodes.map((one) => one.address),
    remove: async () => {
      await Promise.all([...running].map((child) => endBroker(child, 'SIGKILL')));
      rmSync(folder.path, { recursive: true, force: true });
    },
  };
};
