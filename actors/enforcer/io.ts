/**
 * The agent's input and output: its disk, its backend and its keys. Policies and acknowledgements are on disk before
 * anything about them is published.
 */
import { isAbsolute, join } from 'node:path';
import { crypto, readPrivateKey } from '#native/crypto.ts';
import { readGenesis } from '#native/genesis-file.ts';
import { genesisCommittee } from '#proto/genesis.ts';
import type { Io, IoAdapter, IoPort } from '#runtime/actor.ts';
import { type Backend, type Brake, type Fault, filtersHost } from './backends/backend.ts';
import { backendOf } from './backends/choice.ts';
import { changeSuspended, reconcile, restore, suspend } from './backends/reconciliation.ts';
import { brakeCommands, brakeReader } from './brake/commands.ts';
import type { EnforcerConfig } from './config.ts';
import type { Commands, Self } from './core.ts';
import { exemptNetworks } from './guardrails/exemptions.ts';
import { surveyor } from './guardrails/host-survey.ts';
import { type HostNetwork, NO_HOST } from './guardrails/protected-addresses.ts';
import type { Entry } from './policies/registry.ts';
import { verificationPool } from './proof/verification-pool.ts';
import { openDisk } from './store/agent-store.ts';

const surveys = (
  config: EnforcerConfig,
  backend: Backend,
  port: IoPort<Self>,
): (() => Promise<HostNetwork>) => {
  const survey = surveyor({
    netns: config.netns,
    sshConnection: process.env.SSH_CONNECTION ?? '',
    now: port.now,
  });
  let last: HostNetwork = { ...NO_HOST, unseen: '' };
  return async () => {
    if (!filtersHost(config.backend)) {
      return { ...NO_HOST, limitations: backend.limitations() };
    }
    const found = await survey();
    if (found.ok) {
      const limitations = [...backend.limitations(), ...(found.value.limitations ?? [])];
      last = { ...found.value, limitations };
    } else {
      if (last.unseen !== undefined) last = { ...NO_HOST, unseen: found.error.reason };
      port.log('warn', 'the addresses and connections of this host cannot be read', {
        ...found.error,
      });
    }
    return last;
  };
};

/** Skips a call while the one before still runs. On a flooded host, a survey can outlast the time between two. */
const unlessRunning = (work: () => Promise<void>): (() => Promise<void>) => {
  let isRunning = false;
  return async () => {
    if (isRunning) return;
    isRunning = true;
    try {
      await work();
    } finally {
      isRunning = false;
    }
  };
};

/** Runs backend calls one at a time, in the order of the commands, even if an earlier call failed. */
const queue = () => {
  let last: Promise<unknown> = Promise.resolve();
  return (work: () => Promise<void>): Promise<void> => {
    const done = last.then(work);
    // The caller receives the failure through `done`.
    last = done.catch(() => undefined);
    return done;
  };
};

/**
 * Comparisons are asked for by a timer, so they pile up while the backend is slower than that. Of those that are waiting when one ends,
 * only the newest is made. It keeps its place among the writes, because its policies are those of the moment when it was asked for.
 */
const newestOnly = (inTurn: ReturnType<typeof queue>): ReturnType<typeof queue> => {
  let [asked, next] = [0, 0];
  return (work) => {
    const own = ++asked;
    return inTurn(async () => {
      if (own < next) return;
      await work().finally(() => {
        next = asked;
      });
    });
  };
};

type Deliver = (message: Self) => void;
type CommandsOf<K extends keyof Commands> = IoAdapter<Pick<Commands, K>>['commands'];

type BackendCalls = {
  readonly commands: CommandsOf<'enforce' | 'restore' | 'reconcile'>;
  readonly clear: () => Promise<Fault | undefined>;
  readonly close: () => Promise<void>;
};

/** The calls that may change the backend. They take turns, and the commands look at the brake when their turn has come. */
const backendCalls = (
  backend: Backend,
  brake: () => Brake | undefined,
  now: () => number,
  deliver: Deliver,
): BackendCalls => {
  const inTurn = queue();
  const compareInTurn = newestOnly(inTurn);
  const equalize = async (desired: readonly Entry[], how: typeof reconcile): Promise<void> => {
    const why = brake();
    const found = await (why === undefined
      ? how(backend, desired, now)
      : suspend(backend, desired, why));
    deliver({ kind: 'reconciled', desired, found });
  };
  return {
    commands: {
      enforce: (batch) =>
        inTurn(async () => {
          const why = brake();
          const ended = batch.remove.map((entry) => entry.id);
          const outcomes =
            why === undefined
              ? await backend.change(batch.apply, ended, now())
              : await changeSuspended(backend, batch.apply, ended, why);
          deliver({ kind: 'enforced', batch, outcomes });
        }),
      restore: (desired) => inTurn(() => equalize(desired, restore)),
      reconcile: (desired) => compareInTurn(() => equalize(desired, reconcile)),
    },
    clear: async () => {
      let fault: Fault | undefined;
      await inTurn(async () => {
        const cleared = await backend.clear();
        if (!cleared.ok) fault = cleared.error;
      });
      return fault;
    },
    close: () => inTurn(() => backend.close()),
  };
};

const diskCommands = (
  disk: ReturnType<typeof openDisk>,
  deliver: Deliver,
): CommandsOf<'save' | 'rewind' | 'acked'> => ({
  save: (work) => {
    const acks = disk.save(work);
    deliver({ kind: 'saved', positions: work.positions, acks });
  },
  rewind: disk.rewind,
  acked: ({ id }) => {
    disk.acked(id);
  },
});

export const io: Io<EnforcerConfig, Self, Commands> = async (config, port) => {
  const disk = openDisk(join(port.dataDir, 'enforcer.sqlite'), port.log);
  const genesis = readGenesis(port.node.genesis);
  const exempt = exemptNetworks(genesis, config.neverBlock);
  const backend = await backendOf(config, port.now, exempt, disk.clients);
  const brake = brakeReader(config, port);
  const survey = surveys(config, backend, port);
  const keys = join(port.node.dataDir, 'keys');
  const pair = readPrivateKey(isAbsolute(config.key) ? config.key : join(keys, config.key));
  const verifications = verificationPool(port);
  const deliver: Deliver = (message) => {
    // Each command yields at most one result, and commands are batched per fetch, so a full mailbox here is a bug.
    if (!port.deliver(message))
      throw new Error('the mailbox of the enforcer has no room for its own result');
  };
  const calls = backendCalls(backend, brake, port.now, deliver);
  const probed = await backend.probe();
  if (!probed.ok) port.log('error', 'policies cannot be enforced', { ...probed.error });
  return {
    commands: {
      open: async () => {
        const host = await survey();
        const committee = genesisCommittee(genesis, crypto);
        deliver({ kind: 'opened', genesis, committee, pair, host, ...disk.load(port.now()) });
      },
      verify: async ({ id, records }) =>
        deliver({ kind: 'verified', id, verifications: await verifications(records) }),
      ...calls.commands,
      ...diskCommands(disk, deliver),
      ...brakeCommands(config, { ...port, brake, clear: calls.clear, deliver }),
      survey: unlessRunning(async () => deliver({ kind: 'surveyed', host: await survey() })),
    },
    close: async () => {
      await calls.close().finally(() => disk.close());
    },
  };
};
