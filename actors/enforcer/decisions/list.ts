/** `decisions list`: the policies of this node's agents. It reads their stores, so the node need not be running. */
import path from 'node:path';
import { isThere } from '#native/access.ts';
import { DatabaseSync } from '#native/sqlite.ts';
import { openingFault } from '#native/store.ts';
import { type Scope, scopeOf, scopeText } from '#proto/policy-scope.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import { type Command, EXIT, refuse } from '#runtime/cli/command.ts';
import { type ActorView, actorsOf, folderAt } from '#runtime/topology/view.ts';
import { readBrake } from '../brake/file.ts';
import {
  desired,
  type Entry,
  HISTORY_MAX,
  isHeld,
  isLeaving,
  type PolicyView,
  viewOf,
} from '../policies/registry.ts';
import { entryOf } from '../store/agent-store.ts';
import { warnOfNoAgent } from './no-agent.ts';

const MS_PER_S = 1000;

/** Reads every policy in an agent's store, even while the agent runs. Returns undefined if there is no store. Throws StoreError. */
export const stored = (dataDir: string, actor: ActorView): readonly Entry[] | undefined => {
  const file = path.join(folderAt(dataDir, actor.path), 'enforcer.sqlite');
  if (!isThere(file)) return undefined;
  let db: DatabaseSync | undefined;
  try {
    db = new DatabaseSync(file, { readOnly: true, timeout: 5000 });
    const rows = db.prepare('SELECT id, body, digest FROM policies').all();
    return rows.map((row) =>
      entryOf(file, { id: String(row.id), body: String(row.body), digest: String(row.digest) }),
    );
  } catch (cause) {
    throw openingFault(cause, file, 'unreadable');
  } finally {
    db?.close();
  }
};

const line = (view: PolicyView & Scope, nowMs: number): string => {
  const leftMs = view.status === 'removed' ? 0 : view.expiresMs - nowMs;
  const leftS = Math.max(0, Math.round(leftMs / MS_PER_S));
  const how = view.reason === '' ? '' : ` (${view.reason})`;
  const targets = view.targets.join(', ');
  const scope = scopeText(view);
  const cost =
    view.knownPackets === 0 ? '' : `, stopped ${view.knownPackets} packets of known clients`;
  return `${view.id}  ${view.status.padEnd(8)} ${view.action.padEnd(10)} ${targets}  ${leftS} s left${how}${cost}${scope && `  ${scope}`}`;
};

const OPTIONS = {
  set: { type: 'string', multiple: true },
  all: { type: 'boolean' },
} as const;

export const list: Command = {
  summary: 'show the policies that the agents of this node hold',
  usage: `decisions list <topology> [--all] [--set path=value] [-o json]

Reads the stores of the agents, whether or not they are running. --all includes the last ${HISTORY_MAX} policies that ended.`,
  run: async (args, io) => {
    const parsed = readArguments(args, OPTIONS, ['the topology file']);
    if (!parsed.ok) return refuse(io, list, parsed.error);
    const [file] = parsed.value.positionals;
    const topology = await io.topology(file!, parsed.value.options.set);
    if (topology === undefined) return EXIT.configuration;
    warnOfNoAgent(io, topology);
    const { dataDir } = topology.node;
    const nowMs = Date.now();
    const all: (PolicyView & Scope & { readonly agent: string })[] = [];
    for (const actor of actorsOf(topology, 'enforcer')) {
      const entries = stored(dataDir, actor);
      if (entries === undefined) io.err(`${actor.path} has no store in ${dataDir} yet`);
      for (const entry of entries ?? []) {
        const isOpen = desired(entry, nowMs) || isHeld(entry, nowMs) || isLeaving(entry);
        if (parsed.value.options.all !== true && !isOpen) continue;
        all.push({ agent: actor.path, ...viewOf(entry, nowMs), ...scopeOf(entry.rule.target) });
      }
    }
    all.sort((a, b) => b.committedMs - a.committedMs || (a.id < b.id ? -1 : 1));
    const brake = readBrake(dataDir, nowMs);
    if (io.json) io.out(JSON.stringify({ panic: brake ?? null, policies: all }));
    else {
      if (brake !== undefined) io.out(`panic by ${brake.by}: nothing of this is in force`);
      for (const view of all) io.out(line(view, nowMs));
      io.out(`${all.length} policies`);
    }
    return EXIT.ok;
  },
};
