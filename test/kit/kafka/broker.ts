/**
 * Runs a real single-node Apache Kafka broker in KRaft mode, with jars from Maven Central and the installed Java. It has a test
 * CA and five listeners on free ports: plain, TLS, each of those with SASL, and mutual TLS.
 */
import type { ChildProcess } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { programOf } from '../machine/programs.ts';
import { makeCertificates } from '../servers/certificates.ts';
import { madeOnce } from '../test-run/once.ts';
import { endBroker, gone, isStopped, jars, java, newClusterId, startBroker } from './process.ts';
import {
  type BrokerSetup,
  freePortsOfKafka,
  type KafkaPorts,
  propertiesOf,
  USER,
} from './properties.ts';

export const KAFKA_VERSIONS = { three: '3.9.1', four: '4.1.1' } as const;

export type Kafka = {
  readonly version: string;
  readonly ports: KafkaPorts;
  /** Certificate files of the CA that signed the broker's certificate, and of an unrelated CA. */
  readonly ca: string;
  readonly otherCa: string;
  /** A client certificate signed by `ca`, and its key. */
  readonly client: { readonly cert: string; readonly key: string };
  /** The folder with its data, its settings and its log (`broker.log`). */
  readonly folder: string;
  readonly start: () => Promise<void>;
  /** SIGTERM, and SIGKILL when that takes too long. */
  readonly stop: () => Promise<void>;
  /** kill -9; `start` goes on with the same data. */
  readonly kill: () => Promise<void>;
  /** Suspends the broker until `thaw`. Its connections stay open but get no answers. */
  readonly freeze: () => Promise<void>;
  readonly thaw: () => void;
  /** Resolves when the broker that was started last has ended, for whatever reason. */
  readonly ended: () => Promise<void>;
  /** Kills it and removes its folder. */
  readonly remove: () => Promise<void>;
};

/** Lists the programs that a broker needs and this machine lacks, or returns '' if there are none. */
export const kafkaNeeds = (): string =>
  ['java', 'mvn', 'openssl'].filter((one) => programOf(one) === undefined).join(', ');

const REMEDY: { readonly [program: string]: string } = {
  java: 'java is missing: install a JRE of version 17 or newer (Debian: openjdk-17-jre-headless)',
  mvn: 'mvn is missing: install Apache Maven (Debian: maven); it fetches Kafka once',
  openssl: 'openssl is missing: install it; it makes the certificates of the TLS listeners',
};

/** The files that Kafka's StorageTool creates in an empty data folder. */
const FORMATTED = ['meta.properties', 'bootstrap.checkpoint'];

/** Formats the data folder with a new cluster id and the SCRAM user. */
const format = async (lib: string, properties: string): Promise<void> => {
  const id = newClusterId();
  const scram = ['SCRAM-SHA-256', 'SCRAM-SHA-512'].flatMap((mechanism) => [
    '--add-scram',
    `${mechanism}=[name=${USER.username},password=${USER.password}]`,
  ]);
  const args = ['format', '-t', id, '-c', properties, ...scram];
  await java(lib, 'kafka.tools.StorageTool', args);
};

/**
 * Copies a data folder that is formatted once per test run, because the tool takes seconds of CPU time. The brokers can share a
 * cluster id because they never connect to each other.
 */
const layFormatted = async (lib: string, version: string, place: BrokerSetup): Promise<void> => {
  const made = await madeOnce(`kafka-${version}`, async (folder) => {
    const properties = path.join(folder, 'server.properties');
    writeFileSync(properties, propertiesOf({ ...place, folder }));
    await format(lib, properties);
  });
  const data = path.join(place.folder, 'data');
  mkdirSync(data);
  for (const name of FORMATTED) {
    copyFileSync(path.join(made, 'data', name), path.join(data, name));
  }
};

/** Provides a broker that is not started yet. Rejects with what is missing on this machine and how to get it. */
export const provideKafka = async (
  version: string = KAFKA_VERSIONS.four,
  given?: { readonly folder?: string; readonly ports?: KafkaPorts; readonly rights?: boolean },
): Promise<Kafka> => {
  const missing = ['java', 'mvn', 'openssl'].filter((one) => programOf(one) === undefined);
  if (missing.length > 0) throw new Error(missing.map((one) => REMEDY[one]).join('\n'));
  const lib = await jars(version);
  const folder = given?.folder ?? mkdtempSync(path.join(tmpdir(), 'cybermesh-kafka-'));
  mkdirSync(folder, { recursive: true });
  const ports = given?.ports ?? (await freePortsOfKafka());
  const { ca, otherCa, keystore, client } = await makeCertificates(folder);
  const properties = path.join(folder, 'server.properties');
  const rights = given?.rights === true;
  const place = { ports, folder, keystore, ca, rights };
  writeFileSync(properties, propertiesOf(place));
  if (!existsSync(path.join(folder, 'data'))) await layFormatted(lib, version, place);
  let child: ChildProcess | undefined;
  const start = async (): Promise<void> => {
    const clients = [ports.plain, ports.tls, ports.sasl, ports.saslTls];
    child = await startBroker(lib, properties, clients);
  };
  const stop = async (): Promise<void> => {
    if (child !== undefined) await endBroker(child, 'SIGTERM');
  };
  const kill = async (): Promise<void> => {
    if (child !== undefined) await endBroker(child, 'SIGKILL');
  };
  return {
    ...{ version, ports, ca, otherCa, client, folder, start, stop, kill },
    freeze: async () => {
      child?.kill('SIGSTOP');
      while (child?.pid !== undefined && !isStopped(child.pid)) await pause(1);
    },
    thaw: () => child?.kill('SIGCONT'),
    ended: () => (child === undefined ? Promise.resolve() : gone(child)),
    remove: async () => {
      await kill();
      rmSync(folder, { recursive: true, force: true });
    },
  };
};
