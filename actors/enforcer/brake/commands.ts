/**
 * The brake stops all enforcement of a node. This file reads whether it is engaged (by the brake file of the node, or
 * by `killSwitch` in the topology), engages it and releases it.
 */
import type { IoAdapter, IoPort } from '#runtime/actor.ts';
import type { Brake, Fault } from '../backends/backend.ts';
import type { EnforcerConfig } from '../config.ts';
import type { Self } from '../core.ts';
import { type Approvals, readApprovals } from '../guardrails/approvals.ts';
import type { BrakeAnswer, BrakeOrder, Commands } from '../state.ts';
import { auditFault, engageBrake, releaseBrake, standingBrake } from './file.ts';

const IN_TOPOLOGY: Brake = {
  ...{ code: 'kill-switch', reason: 'killSwitch is set in the topology' },
  ...{ said: '', by: 'topology', sinceMs: null, untilMs: null },
};

/** Returns a function that says why enforcement is suspended, if it is. The function is called before every write. */
export const brakeReader = (
  config: Pick<EnforcerConfig, 'killSwitch'>,
  port: Pick<IoPort<Self>, 'node' | 'now'>,
): (() => Brake | undefined) => {
  if (config.killSwitch) return () => IN_TOPOLOGY;
  const brakeAt = standingBrake(port.node.dataDir);
  return () => {
    const panic = brakeAt(port.now());
    if (panic === undefined) return undefined;
    const { by, atMs } = panic;
    const isBounded = Number.isFinite(panic.untilMs);
    const until = isBounded
      ? `until ${new Date(panic.untilMs).toISOString()}`
      : 'until somebody ends it';
    return {
      code: 'panic',
      reason: `panic by ${by} ${until}${panic.reason === '' ? '' : `: ${panic.reason}`}`,
      ...{ said: panic.reason, by },
      sinceMs: isBounded ? atMs : null,
      untilMs: isBounded ? panic.untilMs : null,
    };
  };
};

type Done = Omit<BrakeAnswer, 'replyTo'>;

const STILL_THERE =
  'the brake is engaged, but the rules are not removed yet; the agent keeps trying';

const failure = (fault: unknown): Done => {
  const why = fault instanceof Error ? fault.message : String(fault);
  return { outcome: 'failed', text: `the brake file cannot be written: ${why}` };
};

const NOT_WRITTEN = 'it could not be recorded who did this: ';
const done = (unsaid: string): Done => ({
  outcome: 'done',
  text: unsaid === '' ? '' : `${NOT_WRITTEN}${unsaid}`,
});

/** Engages the brake first, then removes all of our rules without waiting for the next check of the brake file. */
const writeBrake = async (
  { lastsMs, by, reason }: Omit<BrakeOrder, 'replyTo'>,
  config: Pick<EnforcerConfig, 'backend'>,
  port: Pick<IoPort<Self>, 'node' | 'now' | 'path'>,
  clear: () => Promise<Fault | undefined>,
): Promise<Done> => {
  const atMs = port.now();
  const { dataDir } = port.node;
  let unsaid: string;
  try {
    unsaid = engageBrake(dataDir, { atMs, untilMs: atMs + lastsMs, by, reason });
  } catch (fault) {
    return failure(fault);
  }
  const fault = await clear();
  const details = { agent: port.path, backend: config.backend, error: fault ?? null };
  auditFault(dataDir, 'clear', { atMs: port.now(), ...details });
  return fault === undefined
    ? done(unsaid)
    : { outcome: 'failed', text: `${STILL_THERE} (${fault.code}: ${fault.reason})` };
};

const release = (
  by: string,
  config: Pick<EnforcerConfig, 'killSwitch'>,
  port: Pick<IoPort<Self>, 'node' | 'now'>,
): Done => {
  let unsaid: string;
  try {
    unsaid = releaseBrake(port.node.dataDir, by, port.now());
  } catch (fault) {
    return failure(fault);
  }
  if (!config.killSwitch) return done(unsaid);
  return { outcome: 'in-topology', text: IN_TOPOLOGY.reason };
};

type BrakePort = Pick<IoPort<Self>, 'node' | 'now' | 'path'> & {
  readonly brake: () => Brake | undefined;
  /** Removes all of our rules once the pending backend calls have finished. */
  readonly clear: () => Promise<Fault | undefined>;
  readonly deliver: (message: Self) => void;
};

/** The commands that poll the brake and the approvals, engage the brake and release it. */
export const brakeCommands = (
  config: Pick<EnforcerConfig, 'backend' | 'killSwitch'>,
  port: BrakePort,
): IoAdapter<Pick<Commands, 'look' | 'engageBrake' | 'releaseBrake'>>['commands'] => {
  const { brake, clear, deliver } = port;
  let known: string | undefined;
  let approvals = '[]';
  let lastRead: Approvals = {};
  const hearApprovals = (): void => {
    try {
      lastRead = readApprovals(port.node.dataDir);
    } catch {
      // Without its approval a policy in force could be taken back, so the known ones stay.
    }
    // An approval ends with its policy, because another policy may then take the same id.
    const found = Object.entries(lastRead).filter(([, { untilMs }]) => untilMs > port.now());
    const text = JSON.stringify(found);
    if (text === approvals) return;
    approvals = text;
    const by = found.map(([id, one]) => [id, one.by] as const);
    deliver({ kind: 'approved', by: new Map(by) });
  };
  const look = (): void => {
    hearApprovals();
    const why = brake();
    if (why?.reason === known) return;
    known = why?.reason;
    deliver({ kind: 'brakeChanged', why });
  };
  return {
    look,
    engageBrake: async ({ replyTo, ...how }) => {
      const done = await writeBrake(how, config, port, clear);
      look();
      deliver({ kind: 'brakeAnswered', replyTo, ...done });
    },
    releaseBrake: ({ by, replyTo }) => {
      const done = release(by, config, port);
      look();
      deliver({ kind: 'brakeAnswered', replyTo, ...done });
    },
  };
};
