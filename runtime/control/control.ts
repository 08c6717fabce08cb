/**
 * The control plane of a running node: calls over a Unix socket in its dataDir, which only its
 * owner can open.
 */
import type { Socket } from 'node:net';
import { join } from 'node:path';
import type { Remote } from 'comlink';
import type { NodeSettings, SystemView, TreeNode } from '../actor.ts';
import type { DeadLetters, Notice } from '../events.ts';
import type { RecordIntervention } from '../intervention.ts';
import type { Facts } from '../system/record.ts';
import { INSIDE_CALLS, type Inside } from './inside.ts';
import { isIntervention, recorded } from './interventions.ts';
import { connectCalls, serveCalls } from './local-calls.ts';
import { operatorName } from './operator-name.ts';
import type { OwnerSocket } from './owner-socket.ts';

/** The deadline is generous, because operators tend to query a node when its machine is busiest. */
const CALL_DEADLINE_MS = 5000;

export const controlPath = (dataDir: string): string => join(dataDir, 'control.sock');

export type NodeStatus = {
  /** The name of the node, `node.name` of the topology. */
  readonly node: string;
  readonly pid: number;
  readonly uptimeS: number;
  readonly state: TreeNode['state'];
  readonly facts: Facts;
  readonly deadLetters: DeadLetters;
};

/** The calls that a running node answers. */
export type ControlCalls = Omit<SystemView, 'figures'> & Inside & { status(): Promise<NodeStatus> };

/** The part of a system that the socket gives access to. */
export type Shown = {
  tree(): TreeNode;
  metricsText(): string;
  notices(): readonly Notice[];
  facts(): Facts;
  deadLetters(): DeadLetters;
  readonly inside: Inside;
};

export type ControlServer = OwnerSocket;

/** Live traces end with the connection that opened them, because a command that is killed or loses its reader cannot close them. */
const tapCalls = (inside: Inside, socket: Socket): Pick<Inside, 'openTap' | 'closeTap'> => {
  const open = new Set<number>();
  socket.once('close', () => {
    for (const id of open) void inside.closeTap(id);
  });
  return {
    openTap: async (wish) => {
      const id = await inside.openTap(wish);
      open.add(id);
      return id;
    },
    closeTap: (id) => {
      open.delete(id);
      return inside.closeTap(id);
    },
  };
};

/**
 * Serves a system's control socket, replacing a stale socket file. The caller must hold the lock on dataDir. Each call that changes
 * something is passed to `record` before it is answered.
 */
export const serveControl = (
  { name, dataDir }: Pick<NodeSettings, 'name' | 'dataDir'>,
  system: Shown,
  record: RecordIntervention = () => undefined,
): Promise<ControlServer> => {
  const calls: ControlCalls = {
    ...system.inside,
    ...recorded(system.inside, record),
    tree: async () => system.tree(),
    metrics: async () => system.metricsText(),
    notices: async () => system.notices(),
    status: async () => ({
      node: name,
      pid: process.pid,
      uptimeS: process.uptime(),
      state: system.tree().state,
      facts: system.facts(),
      deadLetters: system.deadLetters(),
    }),
  };
  return serveCalls(controlPath(dataDir), calls, (socket) => tapCalls(system.inside, socket));
};

/** Looking into actors may take longer than the status. */
const INSIDE_DEADLINE_MS = 10_000;
type Deadline = <T>(work: Promise<T>, what: string, deadlineMs?: number) => Promise<T>;

const insideCalls = (remote: Remote<ControlCalls>, call: Deadline, who: string): Inside => {
  const calls = INSIDE_CALLS.map((name) => {
    const ask = remote[name] as (...given: unknown[]) => Promise<unknown>;
    const caller = isIntervention(name) ? [who] : [];
    const asked = (...given: unknown[]): Promise<unknown> =>
      call(ask(...given, ...caller), name, INSIDE_DEADLINE_MS);
    return [name, asked] as const;
  });
  return Object.fromEntries(calls) as unknown as Inside;
};

export type ControlClient = ControlCalls & { isOpen(): boolean; close(): void };

/**
 * Connects to the node that runs on `dataDir`, and rejects if there is none. Calls time out after 5,000 ms, or 10,000 ms if they look
 * into actors. `who` identifies the caller in the node's audit log.
 */
export const connectControl = async (
  dataDir: string,
  who: string = operatorName(),
): Promise<ControlClient> => {
  const { remote, within, isOpen, close } = await connectCalls<ControlCalls>(controlPath(dataDir));
  const call: Deadline = (work, what, deadlineMs = CALL_DEADLINE_MS) =>
    within(work, deadlineMs, what);
  return {
    tree: () => call(remote.tree(), 'tree'),
    metrics: () => call(remote.metrics(), 'metrics'),
    notices: () => call(remote.notices(), 'notices'),
    status: () => call(remote.status(), 'status'),
    ...insideCalls(remote, call, who),
    isOpen,
    close,
  };
};
