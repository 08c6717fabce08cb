/** Turns a checked topology into the specification that `startSystem` runs. */
import path from 'node:path';
import { withMailboxes } from '#runtime/durable/lines.ts';
import { poolOf } from '#runtime/pool-spec.ts';
import { spread } from '#runtime/remote/spread.ts';
import type { ActorSpec, ChildSpec, Nodes, SupervisorSpec, SystemSpec } from '#runtime/spec.ts';
import { brokersOf } from './brokers.ts';
import { withDeciders } from './deciders.ts';
import { effectiveSettings } from './effective.ts';
import type { CheckedLine, Topology } from './topology.ts';

const childOf = (checked: CheckedLine): ChildSpec => {
  if (checked.kind === 'group') return supervisorOf(checked);
  const { line, settings, config, module } = checked;
  const { actor, thread, restart, shutdownMs, mailbox, significant, phase } = settings;
  const { at, passivateMs, pool, durable, nice, start } = settings;
  const spec: ActorSpec = {
    kind: 'actor',
    name: line.name,
    actor,
    module: module.href,
    config,
    thread,
    restart,
    shutdownMs,
    mailbox,
    phase,
    ...(significant ? { significant } : {}),
    ...(passivateMs === undefined ? {} : { passivateMs }),
    ...(durable ? { durable } : {}),
    ...(nice === 0 ? {} : { nice }),
    ...(start === 'in-order' ? {} : { start }),
    ...(at === undefined ? {} : { at }),
  };
  if (pool === undefined) return spec;
  const { by, ...shape } = pool;
  return poolOf(spec, { ...shape, ...(by === undefined ? {} : { by }) });
};

/** A group with everything below it. Its pools become groups of their own. */
export const supervisorOf = (checked: CheckedLine & { readonly kind: 'group' }): SupervisorSpec => {
  const { strategy, intensity, autoShutdown, backoff, concurrency, decider } = checked.settings;
  const { restart, significant, start, at } = checked.settings;
  return {
    kind: 'supervisor',
    name: checked.line.name === '' ? 'root' : checked.line.name,
    strategy,
    intensity,
    autoShutdown,
    backoff,
    ...(concurrency === undefined ? {} : { concurrency }),
    ...(decider === undefined ? {} : { decider }),
    ...(restart === undefined ? {} : { restart }),
    ...(significant === undefined ? {} : { significant }),
    ...(start === undefined ? {} : { start }),
    ...(at === undefined ? {} : { at }),
    children: checked.children.map(childOf),
  };
};

/** The nodes of the topology as this one sees them; undefined where it is the only one. */
export const nodesOf = ({ sections, view }: Topology): Nodes | undefined => {
  const { keyFile, unreachableMs } = sections.node;
  const all = Object.entries(sections.nodes).map(([name, node]) => ({ name, ...node }));
  if (all.length === 0) return undefined;
  const { name: me, dataDir } = view.node;
  return {
    me,
    keyFile: path.resolve(keyFile ?? path.join(dataDir, 'node.pem')),
    unreachableMs,
    all,
  };
};

/** `genesis` is what `prepare` made, or the file and hash of the topology. */
export const systemSpec = (
  topology: Topology,
  genesis: { readonly file: string; readonly sha256: string },
): SystemSpec => {
  const { threads, shutdown, trace, otlp, flight } = topology.sections.node;
  const { spares, heapMb, offHeapMb, silentMs } = threads;
  const { node, database } = topology.view;
  const nodes = nodesOf(topology);
  const lines = withDeciders(supervisorOf(topology.root), topology.view.file);
  const kafka = brokersOf(topology.root);
  const root = withMailboxes(lines, { me: node.name, kafka });
  return {
    ...(kafka && { kafka }),
    ...(nodes === undefined ? { root } : { nodes, root: spread(root, nodes) }),
    node: { ...node, genesis, database },
    shutdown,
    spares,
    memoryMb: heapMb,
    offHeapMb,
    silentMs,
    codeCache: path.join(node.dataDir, 'code-cache'),
    trace,
    otlp,
    flightMessages: flight.messages,
    settings: effectiveSettings(topology).map(({ path, value, source }) => ({
      path,
      value,
      source,
    })),
  };
};
