/** The commands of the enforcer: `panic`, which engages the brake, and `decisions`. */
import { denialOf, isThere } from '#native/access.ts';
import { pinFault } from '#native/genesis-file.ts';
import { err, ok } from '#proto/result.ts';
import { readArguments, readDuration } from '#runtime/cli/arguments.ts';
import {
  type CliIo,
  type Command,
  EXIT,
  misconfigured,
  narrating,
  type Preparation,
  refuse,
} from '#runtime/cli/command.ts';
import { operatorName } from '#runtime/control/operator-name.ts';
import { type ActorView, actorsOf, type TopologyView } from '#runtime/topology/view.ts';
import { backendOf } from './backends/choice.ts';
import {
  auditFault,
  auditFile,
  type BrakeFile,
  engageBrake,
  readBrake,
  releaseBrake,
} from './brake/file.ts';
import { OTHER_FOLDER, tellReach } from './brake/reach.ts';
import { config, type EnforcerConfig } from './config.ts';
import { decisions } from './decisions/command.ts';
import { warnOfNoAgent } from './decisions/no-agent.ts';
import { summaries } from './summaries.ts';

const SET = { set: { type: 'string', multiple: true } } as const;
const PANIC_MS_MIN = 1000;
const PANIC_MS_MAX = 86_400_000;
const NOT_CLEARED =
  'rules may still be in force: a running agent keeps trying to remove them; without one, repeat this command';
const UNREACHED = { panic: null, reached: false } as const;

const configOf = (actor: ActorView): EnforcerConfig => config.parse(actor.config);

/** `start` calls this before anything runs. It refuses a wrong pin of the genesis, and names the first agent whose backend cannot work. */
export const prepare = async (topology: TopologyView): Promise<Preparation> => {
  const fault = topology.genesis.create ? undefined : pinFault(topology.genesis);
  if (fault !== undefined) return misconfigured(fault);
  for (const actor of actorsOf(topology, 'enforcer')) {
    const settings = configOf(actor);
    const backend = await backendOf(settings, Date.now);
    const probed = await backend.probe();
    await backend.close();
    if (!probed.ok) {
      const { code, reason } = probed.error;
      return err(`${actor.path} cannot use backend ${settings.backend}: ${code}: ${reason}`);
    }
  }
  return ok({});
};

/** Removes our rules for every agent of the topology. Returns the first error, or undefined if all were removed. */
const clearAll = async (topology: TopologyView, io: CliIo): Promise<string | undefined> => {
  let first: string | undefined;
  for (const actor of actorsOf(topology, 'enforcer')) {
    const settings = configOf(actor);
    if (settings.backend === 'noop') {
      io.out(`${actor.path}: noop by this file; if it was started with --set, give that here, too`);
    }
    const backend = await backendOf(settings, Date.now);
    const cleared = await backend.clear();
    await backend.close();
    const error = cleared.ok ? undefined : cleared.error;
    const details = { atMs: Date.now(), agent: actor.path, backend: settings.backend };
    auditFault(topology.node.dataDir, 'clear', { ...details, error: error ?? null });
    if (error === undefined)
      io.out(`${actor.path}: nothing of ours is in force (${settings.backend})`);
    else {
      const text = `${actor.path}: ${error.code}: ${error.reason}`;
      io.err(text);
      first ??= text;
    }
  }
  return first;
};

const tellUnsaid = (io: CliIo, unsaid: string): void => {
  if (unsaid !== '') io.err(`it could not be recorded who did this: ${unsaid}`);
};

/** Returns the error if the brake was not saved. The caller removes the rules either way, but without the brake an agent restores them. */
const pull = (io: CliIo, dataDir: string, order: BrakeFile): string | undefined => {
  try {
    tellUnsaid(io, engageBrake(dataDir, order));
    return undefined;
  } catch (fault) {
    const why = denialOf(fault) ?? (fault as Error).message;
    const error = `the brake could not be saved: stop the agents, or they enforce again within seconds (${why})`;
    io.err(error);
    return error;
  }
};

/** Returns true if the topology itself keeps an agent from enforcing, which no command can end. */
const warnOfKillSwitch = (io: CliIo, topology: TopologyView): boolean => {
  const stopped = actorsOf(topology, 'enforcer').filter((actor) => configOf(actor).killSwitch);
  for (const { path } of stopped) {
    io.err(
      `${path} still enforces nothing: killSwitch is set in the topology; start it without that`,
    );
  }
  return stopped.length > 0;
};

/** The document of `panic -o json`, without its `ok`. */
type BrakeOutcome = {
  /** The brake that is engaged now, as `decisions list` shows it. */
  readonly panic: BrakeFile | null;
  /** Whether agents of a running node follow the command. */
  readonly reached: boolean;
  readonly error?: string;
};

type BrakeOrder = { readonly lastsMs: number; readonly reason: string };

const release = async (io: CliIo, topology: TopologyView): Promise<BrakeOutcome> => {
  tellUnsaid(io, releaseBrake(topology.node.dataDir, operatorName(), Date.now()));
  if (warnOfNoAgent(io, topology) || warnOfKillSwitch(io, topology)) return UNREACHED;
  io.out('enforcing again; a running agent restores what is committed within seconds');
  return { panic: null, reached: await tellReach(io, topology, false) };
};

const engage = async (
  io: CliIo,
  topology: TopologyView,
  { lastsMs, reason }: BrakeOrder,
): Promise<BrakeOutcome> => {
  const { dataDir } = topology.node;
  const atMs = Date.now();
  const order = { atMs, untilMs: atMs + lastsMs, by: operatorName(), reason };
  const unsaved = pull(io, dataDir, order);
  const uncleared = await clearAll(topology, io);
  if (unsaved !== undefined) return { ...UNREACHED, error: unsaved };
  const brake = readBrake(dataDir, atMs) ?? order;
  if (warnOfNoAgent(io, topology)) return { panic: brake, reached: false };
  const until = Number.isFinite(brake.untilMs)
    ? `until ${new Date(brake.untilMs).toISOString()}`
    : 'until somebody ends it with --end';
  const audit = `audit: ${auditFile(dataDir)}`;
  if (uncleared === undefined) io.out(`${until} nothing is enforced; ${audit}`);
  else io.err(`the brake is pulled ${until}, but ${NOT_CLEARED}; ${audit}`);
  const reached = await tellReach(io, topology, true);
  return { panic: brake, reached, ...(uncleared !== undefined && { error: uncleared }) };
};

/** Engages the brake, or releases it if there is no order. */
const useBrake = async (
  io: CliIo,
  topology: TopologyView,
  order: BrakeOrder | undefined,
): Promise<BrakeOutcome> => {
  const { dataDir } = topology.node;
  if (isThere(dataDir)) return order ? engage(io, topology, order) : release(io, topology);
  const error = `there is no data folder ${dataDir}: this node has never run here`;
  io.err(error);
  io.err(OTHER_FOLDER);
  return { ...UNREACHED, error };
};

const panic: Command = {
  summary: summaries.panic,
  usage: `panic <topology.yaml> [--for 1h] [--reason text] [--end] [--data folder] [--node name] [--set path=value] [-o json]

Removes the rules that the agents of this node have put into its firewall, and suspends enforcement for at most 24h.
It works whether or not the node is running. Meanwhile policies are acknowledged as failed with the code panic.
Those that have not expired come into force when the brake ends.
  --for 30m      how long: a number with s, m, h or d
  --reason text  is written to panic.log in the data folder
  --end          enforce again now
  --data folder  the data folder of the node, if it is not the one in the topology`,
  changes: () => '',
  run: async (args, io) => {
    const kinds = {
      ...SET,
      for: { type: 'string' },
      reason: { type: 'string' },
      end: { type: 'boolean' },
    } as const;
    const parsed = readArguments(args, kinds, ['topology.yaml']);
    if (!parsed.ok) return refuse(io, panic, parsed.error);
    const { options, positionals } = parsed.value;
    const lasts = readDuration(options.for ?? '1h');
    if (!lasts.ok || lasts.value < PANIC_MS_MIN || lasts.value > PANIC_MS_MAX) {
      return refuse(io, panic, `--for takes 1s to 24h, not ${options.for}`);
    }
    const lastsMs = lasts.value;
    const topology = await io.topology(positionals[0]!, options.set);
    if (topology === undefined) return EXIT.configuration;
    const order = options.end === true ? undefined : { lastsMs, reason: options.reason ?? '' };
    const outcome = await useBrake(narrating(io), topology, order);
    const isDone = outcome.error === undefined;
    if (io.json) io.out(JSON.stringify({ ok: isDone, ...outcome }));
    return isDone ? EXIT.ok : EXIT.failure;
  },
};

export const commands = { panic, decisions };
