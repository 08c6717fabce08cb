/** Downloads Kafka's jars from Maven Central, and starts and stops broker processes. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import net from 'node:net';
import { homedir } from 'node:os';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { until } from '../actors/system.ts';
import { makeCertificates } from '../servers/certificates.ts';
import { PATIENCE_MS } from '../test-run/patience.ts';
import { openBus } from './bus.ts';
import { freePortsOfKafka, type KafkaPorts, propertiesOf } from './properties.ts';

const run = promisify(execFile);
const STOP_MS = 15_000;
const LOOK_MS = 100;
const JVM = ['-Xms96m', '-Xmx384m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];

/** Returns a random cluster id. A leading '-' is replaced, because Kafka's tools would read it as an option. */
export const newClusterId = (random = randomBytes(16)): string =>
  random.toString('base64url').replace(/^-/, 'A');

const dependency = (group: string, name: string, version: string): string =>
  `<dependency><groupId>${group}</groupId><artifactId>${name}</artifactId><version>${version}</version></dependency>`;

/** Kafka's own artifact and the logging that its pom leaves out: reload4j for 3.x, log4j 2 for 4.x. */
const pomOf = (version: string): string => {
  const logging = version.startsWith('3.')
    ? [dependency('org.slf4j', 'slf4j-reload4j', '1.7.36')]
    : [
        dependency('org.apache.logging.log4j', 'log4j-slf4j-impl', '2.24.3'),
        dependency('org.apache.logging.log4j', 'log4j-core', '2.24.3'),
      ];
  return `<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>local</groupId><artifactId>kafka-run</artifactId><version>1</version><packaging>pom</packaging>
<dependencies>${dependency('org.apache.kafka', 'kafka_2.13', version)}${logging.join('')}</dependencies></project>\n`;
};

/** The folder of the jars, fetched at first use. */
export const jars = async (version: string): Promise<string> => {
  const cache = process.env.XDG_CACHE_HOME ?? path.join(homedir(), '.cache');
  const folder = path.join(cache, 'cybermesh', `kafka-${version}`);
  const lib = path.join(folder, 'lib');
  const complete = path.join(folder, 'complete');
  if (!existsSync(complete)) await fetchJars(version, folder, lib, complete);
  if (!existsSync(archiveOf(lib))) await archiveClasses(lib);
  return lib;
};

const fetchJars = async (
  version: string,
  folder: string,
  lib: string,
  complete: string,
): Promise<void> => {
  mkdirSync(folder, { recursive: true });
  writeFileSync(path.join(folder, 'pom.xml'), pomOf(version));
  const goal = [
    'dependency:copy-dependencies',
    '-DincludeScope=runtime',
    `-DoutputDirectory=${lib}`,
  ];
  await run('mvn', ['-q', '-B', ...goal], { cwd: folder, timeout: PATIENCE_MS });
  writeFileSync(complete, '');
};

/** The JVM's class data sharing archive for the broker. It halves the CPU time of a start. */
const archiveOf = (lib: string): string => path.join(path.dirname(lib), 'working.jsa');

const wordsOf = (lib: string): readonly string[] => {
  const archive = archiveOf(lib);
  const shared = existsSync(archive) ? [`-XX:SharedArchiveFile=${archive}`] : [];
  return [...JVM, ...shared, '-cp', `${lib}/*`];
};

export const java = (lib: string, main: string, args: readonly string[]) =>
  run('java', [...wordsOf(lib), main, ...args], { timeout: PATIENCE_MS });

/** Makes the requests that every client makes, so that the broker loads their classes. */
const exercise = async (ports: KafkaPorts): Promise<void> => {
  const topic = 'exercise';
  const bus = await openBus({ ports }, [topic]);
  const record = { topic, key: 'k', value: new Uint8Array(1), headers: {} };
  await until(async () => (await bus.publish([record]))[0]!.outcome === 'ok');
  const positions = await until(async () => {
    const page = await bus.fetch(topic, 'g', [], 1);
    return page.outcome === 'ok' && page.positions;
  });
  await bus.commit(topic, 'g', positions);
  await bus.close();
};

/** Runs a broker once, and has its JVM write the class archive at exit. */
const archiveClasses = async (lib: string): Promise<void> => {
  const folder = mkdtempSync(path.join(path.dirname(lib), 'archiving-'));
  try {
    const ports = await freePortsOfKafka();
    const { ca, keystore } = await makeCertificates(folder);
    const properties = path.join(folder, 'server.properties');
    writeFileSync(properties, propertiesOf({ ports, folder, keystore, ca, rights: true }));
    await java(lib, 'kafka.tools.StorageTool', ['format', '-t', newClusterId(), '-c', properties]);
    const archive = path.join(folder, 'classes.jsa');
    const writing = `-XX:ArchiveClassesAtExit=${archive}`;
    const broker = await startBroker(lib, properties, [ports.plain], [writing]);
    await exercise(ports);
    broker.kill('SIGTERM');
    await gone(broker);
    renameSync(archive, archiveOf(lib));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
};

const isOpen = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = net.connect({ host: '127.0.0.1', port });
    socket.once('connect', () => resolve(true));
    socket.once('error', () => resolve(false));
    socket.once('close', () => socket.destroy());
    socket.once('connect', () => socket.destroy());
  });

/** Whether every thread of the process has stopped. SIGSTOP takes a moment to reach them all. */
export const isStopped = (pid: number): boolean =>
  readdirSync(`/proc/${pid}/task`).every((task) => {
    const stat = readFileSync(`/proc/${pid}/task/${task}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).startsWith('T');
  });

const ended = (child: ChildProcess): boolean =>
  child.exitCode !== null || child.signalCode !== null;

export const gone = (child: ChildProcess): Promise<void> =>
  new Promise((resolve) => {
    if (ended(child)) resolve();
    else child.once('exit', () => resolve());
  });

export const endBroker = async (child: ChildProcess, signal: NodeJS.Signals): Promise<void> => {
  if (ended(child)) return;
  child.kill(signal);
  const timer = setTimeout(() => child.kill('SIGKILL'), STOP_MS);
  await gone(child);
  clearTimeout(timer);
};

/** Waits until the broker's ports are open, which happens only after it has read its metadata. */
const awaitReady = async (
  child: ChildProcess,
  wanted: readonly number[],
  log: string,
): Promise<void> => {
  const untilMs = performance.now() + PATIENCE_MS;
  while (performance.now() < untilMs) {
    if (ended(child)) break;
    const open = await Promise.all(wanted.map(isOpen));
    if (open.every(Boolean)) return;
    await pause(LOOK_MS);
  }
  const tail = readFileSync(log, 'utf8').slice(-2000);
  throw new Error(`the broker is not ready${ended(child) ? ': it ended' : ''}\n${tail}`);
};

const running = new Set<ChildProcess>();
// Kill any broker that a test left running.
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Starts a broker with the settings of a file; resolves when its ports are open. Its output goes to `broker.log`. */
export const startBroker = async (
  lib: string,
  properties: string,
  ports: readonly number[],
  more: readonly string[] = [],
): Promise<ChildProcess> => {
  const folder = path.dirname(properties);
  const log = path.join(folder, 'broker.log');
  const out = openSync(log, 'a');
  const args = [...more, ...wordsOf(lib), 'kafka.Kafka', properties];
  const broker = spawn('java', args, { stdio: ['ignore', out, out], cwd: folder });
  running.add(broker);
  broker.once('exit', () => running.delete(broker));
  try {
    await awaitReady(broker, ports, log);
  } catch (fault) {
    broker.kill('SIGKILL');
    throw fault;
  }
  return broker;
};
