/** `cluster`: a detector, four validators and an enforcer as processes of one machine; `cluster restart`. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { writeWhole } from '#native/disk.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import {
  type CliIo,
  type Command,
  EXIT,
  failure,
  narrating,
  refuse,
} from '#runtime/cli/command.ts';
import { takeLock } from '#runtime/cli/lock.ts';
import { onStopSignals } from '#runtime/cli/stop-signals.ts';
import { summaries } from '../summaries.ts';
import { prepareChain } from './chain.ts';
import { placesOf } from './places.ts';
import { type Member, type MemberSetting, memberNames, memberSetting, planOf } from './plan.ts';
import { FINISHED, startProcesses } from './processes.ts';
import { awaitReady, restartOne } from './readiness.ts';
import { type Service, startBroker, startDatabase } from './services.ts';

const OPTIONS = {
  data: { type: 'string' },
  bus: { type: 'string' },
  brokers: { type: 'string' },
  database: { type: 'string' },
  source: { type: 'string' },
  backend: { type: 'string' },
  port: { type: 'string' },
  'api-port': { type: 'string' },
  set: { type: 'string', multiple: true },
} as const;

const DATA = './data/cluster';
const NAME_WIDTH = Math.max(...memberNames.map((name) => name.length));
const membersFile = (folder: string): string => path.join(folder, 'cluster.json');

/** What `cluster restart` knows of a process. `hasEnded` means that it has ended with its source, and stays away. */
type MemberRecord = Omit<Member, 'args'> & { readonly hasEnded?: boolean };

const writeMembers = (folder: string, members: readonly Member[], ended?: string): void => {
  const records = members.map(
    ({ args: _, ...place }): MemberRecord => ({ ...place, hasEnded: place.name === ended }),
  );
  writeWhole(membersFile(folder), `${JSON.stringify(records, null, 2)}\n`);
};

const readMembers = (file: string): readonly MemberRecord[] =>
  JSON.parse(readFileSync(file, 'utf8')) as readonly MemberRecord[];

type Wanted = {
  readonly folder: string;
  readonly brokers: readonly string[] | undefined;
  readonly database: string | undefined;
  readonly source: string;
  readonly backend: string;
  readonly port: number;
  readonly apiPort: number;
  readonly set: readonly MemberSetting[];
};

const portOf = (text: string | undefined, otherwise: number, name: string) => {
  const port = Number(text ?? otherwise);
  // The six processes use consecutive ports, starting with this one.
  const isOne = Number.isInteger(port) && port > 0 && port < 65_530;
  return isOne ? ok(port) : err(`--${name} takes a port, 1..65529, not ${text}`);
};

const read = (args: readonly string[]): Result<Wanted, string> => {
  const parsed = readArguments(args, OPTIONS, []);
  if (!parsed.ok) return parsed;
  const { data, bus, brokers, database, source, backend, set, ...ports } = parsed.value.options;
  if (bus === 'embedded') {
    return err('the embedded bus serves one process only: a cluster needs Kafka (--brokers)');
  }
  if (bus !== undefined && bus !== 'kafka') return err(`--bus takes kafka, not ${bus}`);
  if (database !== undefined && !/^postgres(ql)?:\/\//.test(database)) {
    return err(
      '--database takes postgres://user@host/database: an embedded one serves one process',
    );
  }
  const port = portOf(ports.port, 7001, 'port');
  if (!port.ok) return port;
  const apiPort = portOf(ports['api-port'], 9441, 'api-port');
  if (!apiPort.ok) return apiPort;
  const settings: MemberSetting[] = [];
  for (const text of set ?? []) {
    const setting = memberSetting(text);
    if (!setting.ok) return setting;
    settings.push(setting.value);
  }
  return ok({
    folder: path.resolve(data ?? DATA),
    brokers: brokers?.split(',').map((one) => one.trim()),
    database,
    source: source ?? 'synthetic',
    backend: backend ?? 'noop',
    port: port.value,
    apiPort: apiPort.value,
    set: settings,
  });
};

const say =
  (io: CliIo) =>
  (name: string, text: string): void =>
    narrating(io).out(`${name.padEnd(NAME_WIDTH)} | ${text}`);

type Services = { readonly members: readonly Member[]; readonly stop: () => Promise<void> };

/** Prepares the keys, genesis, broker and database, and derives the arguments of each process from them. */
export const prepare = async (
  wanted: Wanted,
  io: CliIo,
  wish: AbortSignal,
): Promise<Result<Services, string>> => {
  const { folder, ...rest } = wanted;
  const places = await placesOf(wanted);
  if (!places.ok) return places;
  const genesis = prepareChain(folder, places.value);
  if (!genesis.ok) return genesis;
  const started: Service<string>[] = [];
  const stop = async (): Promise<void> => {
    for (const one of started.reverse()) await one.stop();
  };
  const given = async (
    value: string | undefined,
    start: () => Promise<Result<Service<string>, string>>,
  ): Promise<Result<string, string>> => {
    if (value !== undefined) return ok(value);
    const service = await start();
    if (!service.ok) return service;
    started.push(service.value);
    return ok(service.value.value);
  };
  const tell = say(io);
  const brokers = await given(wanted.brokers?.join(), () =>
    startBroker((text) => tell('kafka', text), wish),
  );
  if (!brokers.ok) return brokers;
  const database = await given(wanted.database, () =>
    startDatabase(path.join(folder, 'postgres'), wish),
  );
  if (!database.ok) {
    await stop();
    return database;
  }
  const settings = { ...rest, brokers: brokers.value.split(','), database: database.value };
  const plan = planOf({ ...settings, folder, genesis: genesis.value });
  return ok({ members: plan.map((one) => ({ ...one, ...places.value.get(one.name) })), stop });
};

/** Runs the processes until a signal, or until one of them cannot be started. */
const runMembers = async (
  folder: string,
  members: readonly Member[],
  io: CliIo,
  wish: AbortSignal,
): Promise<number> => {
  const tell = say(io);
  const ready = new Set<string>();
  const finished = (name: string): void => {
    try {
      writeMembers(folder, members, name);
    } catch (fault) {
      // A full disk must not end the other processes.
      tell('cluster', `the end of ${name} is not noted: ${(fault as Error).message}`);
    }
  };
  const processes = startProcesses(members, tell, (name) => ready.has(name), finished);
  process.once('exit', processes.kill);
  let isOver = false;
  const stopWish = new Promise<string>((resolve) => {
    wish.addEventListener('abort', () => resolve(wish.reason));
  });
  const told = (name: string, url: string): void => {
    ready.add(name);
    tell(name, `ready: ${url}`);
  };
  void awaitReady(members, told, () => isOver).then((late) => {
    if (isOver) return;
    const text = late.length === 0 ? 'all six are ready' : `not ready yet: ${late.join(', ')}`;
    tell('cluster', text);
  });
  const failed = processes.failed.then((reason) => ({ reason }));
  const end = await Promise.race([stopWish, failed]);
  isOver = true;
  tell('cluster', typeof end === 'string' ? `stopping: ${end}` : `stopping: ${end.reason}`);
  await processes.stop();
  tell('cluster', 'stopped');
  return typeof end === 'string' ? EXIT.ok : failure(io, end.reason);
};

const run = async (wanted: Wanted, io: CliIo): Promise<number> => {
  const lock = takeLock(wanted.folder, Date.now());
  if (!lock.ok) return failure(io, lock.error);
  // No signal of the terminal reaches the broker or the database, so this process listens before it starts them.
  const stopping = new AbortController();
  const wish = stopping.signal;
  onStopSignals({
    drain: (signal) => stopping.abort(signal),
    force: () => process.exit(EXIT.failure),
  });
  try {
    const prepared = await prepare(wanted, io, wish);
    if (!prepared.ok) return wish.aborted ? EXIT.ok : failure(io, prepared.error);
    const { members, stop } = prepared.value;
    try {
      writeMembers(wanted.folder, members);
      return wish.aborted ? EXIT.ok : await runMembers(wanted.folder, members, io, wish);
    } finally {
      await stop();
    }
  } finally {
    lock.value.release();
  }
};

const start = async (args: readonly string[], io: CliIo): Promise<number> => {
  const wanted = read(args);
  return wanted.ok ? run(wanted.value, io) : refuse(io, command, wanted.error);
};

const restart = async (args: readonly string[], io: CliIo): Promise<number> => {
  const parsed = readArguments(args, { data: OPTIONS.data }, [], memberNames.length);
  if (!parsed.ok) return refuse(io, command, parsed.error);
  const { options, positionals } = parsed.value;
  const file = membersFile(path.resolve(options.data ?? DATA));
  let places: readonly MemberRecord[];
  try {
    places = readMembers(file);
  } catch {
    return failure(io, `${file} cannot be read: no cluster has been started in that folder`);
  }
  const stranger = positionals.find((name) => places.every((one) => one.name !== name));
  if (stranger !== undefined) {
    const known = places.map((one) => one.name).join(', ');
    return refuse(io, command, `there is no ${stranger}; there are ${known}`);
  }
  const wanted = places.filter(
    ({ name }) => positionals.length === 0 || positionals.includes(name),
  );
  for (const place of wanted) {
    const hasEnded = (): boolean =>
      readMembers(file).some((one) => one.name === place.name && one.hasEnded === true);
    const back = await restartOne(place, places, hasEnded);
    if (hasEnded()) say(io)(place.name, FINISHED);
    else if (back.ok) say(io)(place.name, `back after ${(back.value / 1000).toFixed(1)} s`);
    else return failure(io, back.error);
  }
  return EXIT.ok;
};

export const command: Command = {
  summary: summaries.cluster,
  usage: `cluster [options]
       node runtime cluster restart [<name> ...] [--data folder]

Starts config/detector.yaml, four times config/validator.yaml and config/enforcer.yaml, on a Kafka broker
and a PostgreSQL database. Keys and genesis are made at the first start. A process that ends is started
again. Ctrl-C stops all of them, the detector first; a second Ctrl-C kills them.
restart is a rolling restart: each process finishes its work, exits, and is ready again before the next one stops.

  --data folder       keys, genesis and the data of each process; default ${DATA}
  --brokers h:p,...   Kafka brokers; by default the broker of "npm run kafka", if that is available
  --database url      PostgreSQL URL; by default it starts its own server in the data folder
  --source kind:path  what the detector reads: pcap:<file>, flows:<file>, synthetic (default) or none
  --backend name      the enforcer's firewall; default noop, which changes nothing
  --port n            libp2p port of the first validator, default 7001; the others follow
  --api-port n        port of the detector's API, default 9441; the others follow
  --set name.path=v   a setting of one process, e.g. detector.detection.signer.config.perSecondMax=20
  --bus kafka         the only choice, because an embedded bus serves one process`,
  run: async (args, io) => {
    const code = await (args[0] === 'restart' ? restart(args.slice(1), io) : start(args, io));
    if (io.json && code === EXIT.ok) io.out(JSON.stringify({ ok: true }));
    return code;
  },
};
