/** Validators as users run them: config/validator.yaml, each in a process and with a data folder of its own. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { crypto } from '#native/crypto.ts';
import { hex } from '#proto/bytes.ts';
import { configHash, encodeGenesis, type Genesis } from '#proto/genesis.ts';
import { TOPICS } from '#proto/wire/topics.ts';
import { openEmbedded } from '#runtime/bus/embedded.ts';
import { freePort } from '../machine/ports.ts';
import { commandLine } from './command-line.ts';
import { FEW_THREADS_EACH } from './few-threads.ts';
import { NO_SPARE } from './local-node.ts';
import { launchCybermesh, type Running } from './processes.ts';
import { type Places, VALIDATORS, type ValidatorName } from './validators.ts';

export type ValidatorPlace = {
  readonly folder: string;
  readonly listen: Places;
  readonly api: Places;
};

export const apiPlaces = async (): Promise<Places> => ({
  v1: await freePort(),
  v2: await freePort(),
  v3: await freePort(),
  v4: await freePort(),
});

export const dataOf = ({ folder }: ValidatorPlace, name: ValidatorName): string =>
  path.join(folder, name);

/** Writes a genesis to `<name>.json` in the shared folder, and returns the `--set` lines that select it. */
export const genesisSet = (
  { folder }: ValidatorPlace,
  name: string,
  genesis: Genesis,
): string[] => {
  const file = path.join(folder, `${name}.json`);
  writeFileSync(file, encodeGenesis(genesis));
  return [`genesis.file=${file}`, `genesis.sha256=${hex(configHash(genesis, crypto))}`];
};

/** Each validator gets its own embedded bus and an unreachable database, so they communicate only over libp2p. */
export const startValidator = (
  place: ValidatorPlace,
  name: ValidatorName,
  genesis: readonly string[],
): Running => {
  const at = (port: number): string => `/ip4/127.0.0.1/tcp/${port}`;
  const set = [
    `node.name=${name}`,
    ...[NO_SPARE, ...FEW_THREADS_EACH.validator],
    `node.dataDir=${dataOf(place, name)}`,
    'bus={ driver: embedded }',
    'database.url=postgres://nobody@127.0.0.1:1/none?sslmode=disable',
    `api.port=${place.api[name]}`,
    `validator.with.name=${name}`,
    `validator.with.key=${path.join(place.folder, 'keys', `${name}.pem`)}`,
    `validator.with.listen=${at(place.listen[name])}`,
    ...VALIDATORS.map((peer) => `validator.with.peers.${peer}=${at(place.listen[peer])}`),
    ...genesis,
  ];
  const args = set.flatMap((one) => ['--set', one]);
  return launchCybermesh(['start', 'config/validator.yaml', ...args]);
};

/** Puts a signed anomaly on the bus of a stopped validator, which finds it at its next start. */
export const leaveAnomaly = async (
  place: ValidatorPlace,
  name: ValidatorName,
  value: Uint8Array,
): Promise<void> => {
  const folder = path.join(dataOf(place, name), 'bus');
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const bus = openEmbedded({
    file: path.join(folder, 'bus.sqlite'),
    topics: Object.values(TOPICS),
    partitions: 3,
    recordBytesMax: (1 << 20) + 4096,
    topicBytesMax: 1 << 30,
    now: Date.now,
    failed: (reason) => {
      throw new Error(reason);
    },
    recovered: () => undefined,
  });
  const [outcome] = await bus.publish([
    { topic: TOPICS.anomalies, key: 'test', value, headers: {} },
  ]);
  await bus.close();
  if (outcome?.outcome !== 'ok') throw new Error(`not published: ${outcome?.outcome}`);
};

export type ReplicaStatus = {
  readonly height: number;
  readonly genesis: string;
  readonly standing: string;
};

/** Fetches the replica's status from a validator's API. Returns undefined if there is no answer. */
export const replicaStatus = async (
  place: ValidatorPlace,
  name: ValidatorName,
): Promise<ReplicaStatus | undefined> => {
  try {
    const url = `http://127.0.0.1:${place.api[name]}/api/v1/consensus/overview`;
    const answer = await fetch(url, { signal: AbortSignal.timeout(2000) });
    const view = (await answer.json()) as { readonly replicas?: readonly ReplicaStatus[] };
    return view.replicas?.[0];
  } catch {
    return undefined;
  }
};

/** The output of `node runtime status` for a validator. */
export const statusText = async (place: ValidatorPlace, name: ValidatorName): Promise<string> =>
  (await commandLine('status', '--data', dataOf(place, name))).out;
