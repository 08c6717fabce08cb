/**
 * `decisions approve`: a person approves policies that an agent of this node holds back because they exceed its
 * limits.
 */
import { isThere } from '#native/access.ts';
import { HOST_UNSEEN } from '#proto/ack-codes.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import { type Command, EXIT, failure, refuse } from '#runtime/cli/command.ts';
import { operatorName } from '#runtime/control/operator-name.ts';
import { actorsOf, type TopologyView } from '#runtime/topology/view.ts';
import { type Approved, approve } from '../guardrails/approvals.ts';
import { isHeld } from '../policies/registry.ts';
import { stored } from './list.ts';
import { warnOfNoAgent } from './no-agent.ts';

const MOST = 1000;

const OPTIONS = {
  set: { type: 'string', multiple: true },
  all: { type: 'boolean' },
  reason: { type: 'string' },
} as const;

const heldOf = (topology: TopologyView, nowMs: number): ReadonlyMap<string, Approved> => {
  const { dataDir } = topology.node;
  const held = new Map<string, Approved>();
  for (const actor of actorsOf(topology, 'enforcer')) {
    for (const entry of stored(dataDir, actor) ?? []) {
      const { id, expiresMs: untilMs, reason } = entry;
      if (isHeld(entry, nowMs)) held.set(id, { id, untilMs, held: reason });
    }
  }
  return held;
};

const UNSEEN = 'it stays held until the agent can see its host: install iproute2';
const NEXT =
  'a running agent judges it within seconds, and still refuses what is protected: look with `decisions list`';

/** The command only saves the approvals. What becomes of the policies is for the agents to decide. */
const linesOf = (chosen: readonly Approved[]): readonly string[] => {
  if (chosen.length === 0) return ['this node holds no policy, so nothing is approved'];
  const isUnseen = ({ held }: Approved): boolean => held.startsWith(HOST_UNSEEN);
  const lines = chosen.flatMap((one) => [
    `${one.id}: approved (was held: ${one.held})`,
    ...(isUnseen(one) ? [`  ${UNSEEN}`] : []),
  ]);
  return chosen.every(isUnseen) ? lines : [...lines, NEXT];
};

export const approval: Command = {
  summary: 'approve policies that an agent of this node holds',
  usage: `decisions approve <topology> <policy id>... | --all [--reason text] [-o json]

An agent holds a committed policy that exceeds its own limits (too-many-active, too-many-a-minute, too-many-peers) or
those of its rule (too-many-in-window, too-many-of-tenant, too-many-of-region, escalation-cooldown), or asks for
approval itself; \`decisions list\` shows it as held, with the cap. Once approved, it is enforced for the
rest of its time. Protected addresses are still never blocked. Approvals are written to panic.log in the data folder.
  --set path=value   set anything in the tree, as at the start of the node`,
  run: async (args, io) => {
    const parsed = readArguments(args, OPTIONS, ['the topology file'], MOST);
    if (!parsed.ok) return refuse(io, approval, parsed.error);
    const { options, positionals } = parsed.value;
    const [file, ...ids] = positionals;
    if (ids.length === 0 && options.all !== true) {
      return refuse(io, approval, 'say which: policy ids, or --all');
    }
    const topology = await io.topology(file!, options.set);
    if (topology === undefined) return EXIT.configuration;
    warnOfNoAgent(io, topology);
    const { dataDir } = topology.node;
    if (!isThere(dataDir)) return failure(io, `there is no data folder ${dataDir}`);
    const nowMs = Date.now();
    const held = heldOf(topology, nowMs);
    const missing = ids.find((id) => !held.has(id));
    if (missing !== undefined) return failure(io, `no agent of this node holds ${missing}`);
    const chosen = ids.length === 0 ? [...held.values()] : ids.map((id) => held.get(id)!);
    try {
      approve(dataDir, chosen, operatorName(), options.reason ?? '', nowMs);
    } catch (fault) {
      return failure(io, `the approval cannot be written: ${(fault as Error).message}`);
    }
    if (io.json) io.out(JSON.stringify({ ok: true, approved: chosen.map((one) => one.id) }));
    else for (const line of linesOf(chosen)) io.out(line);
    return EXIT.ok;
  },
};
