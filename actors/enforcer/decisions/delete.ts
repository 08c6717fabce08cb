/**
 * `decisions delete`: an operator withdraws policies that are in force. The withdrawal is committed and proven like a
 * policy.
 */
import { formatCidr } from '#proto/ip.ts';
import { type PolicyRule, targetNetworks } from '#proto/policy.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Bus } from '#runtime/bus/driver.ts';
import { readArguments, readDuration } from '#runtime/cli/arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from '#runtime/cli/command.ts';
import {
  type ActivePolicy,
  activePolicies,
  matching,
  selectorOf,
  stillAllowing,
  stillBlocking,
} from './active-policies.ts';
import type { ChainTrust } from './outcome.ts';
import type { LeftInForce } from './report.ts';
import { KEY_DEFAULT, ORDER_OPTIONS, WAIT_DEFAULT } from './request.ts';
import { removal } from './rule.ts';
import { freshStamp, operatorOf } from './signing.ts';
import { showRules, submitOrders, withBus } from './submission.ts';
import { type WaitingOrder, waitingOrders } from './waiting-orders.ts';

const MS_PER_S = 1000;
const ID_BYTES_MAX = 128;
const MOST = 100;
const OTHERS_SHOWN = 5;
const IF_LOST =
  'if an agent still enforces one, have a validator publish the policies again (docs/recovery.md, "The bus has lost records")';
/** The ids that the committee and these commands make. Other programs may choose any id. */
const USUAL_ID = /^(?:op-)?[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/;
const NO_ADDRESS =
  'that is not an address or a network: write one like 198.51.100.7, or the whole id of a policy';

const named = ({ id, target }: ActivePolicy | WaitingOrder): string =>
  `${id} (${targetNetworks(target).map(formatCidr).join(', ')})`;

/** Says what to do about a word that selects nothing. `others` are the policies in force that overlap it. */
const hintFor = async (
  bus: Bus,
  word: string,
  others: readonly ActivePolicy[],
  nowMs: number,
): Promise<string> => {
  const wanted = selectorOf(word);
  // A broker may let an operator write orders without letting them read any.
  const waiting = await waitingOrders(bus, wanted, nowMs).catch(() => []);
  if (waiting.length > 0) {
    const orders = waiting.slice(0, OTHERS_SHOWN).map(named).join(', ');
    return `${orders} waits for the validators and may yet come into force: delete it once it is committed`;
  }
  if (wanted.kind === 'id' && !USUAL_ID.test(word)) return `${NO_ADDRESS}; ${IF_LOST}`;
  if (others.length === 0) return IF_LOST;
  return `delete by id what holds it: ${others.slice(0, OTHERS_SHOWN).map(named).join(', ')}`;
};

/** Every argument must select at least one policy. Otherwise this returns an error and nothing is removed. */
const choose = async (
  bus: Bus,
  words: readonly string[],
  standing: readonly ActivePolicy[],
  nowMs: number,
): Promise<Result<readonly ActivePolicy[], string>> => {
  const chosen = new Map<string, ActivePolicy>();
  for (const word of words) {
    const found = matching(selectorOf(word), standing);
    for (const one of found.chosen) chosen.set(one.id, one);
    if (found.chosen.length > 0) continue;
    const hint = await hintFor(bus, word, found.others, nowMs);
    return err(
      `no-such-policy: the bus holds no active policy that is called or is for ${word}; ${hint}`,
    );
  }
  return ok([...chosen.values()]);
};

const rulesOf = (
  chosen: readonly ActivePolicy[],
  reason: string | undefined,
  nowMs: number,
): Result<readonly PolicyRule[], string> => {
  const rules: PolicyRule[] = [];
  for (const { id, target, expiresMs } of chosen) {
    const ttlS = Math.ceil((expiresMs - nowMs) / MS_PER_S);
    const rule = removal(target, { ...freshStamp(), policyId: id, ttlS }, reason);
    if (!rule.ok) return rule;
    rules.push(rule.value);
  }
  return ok(rules);
};

/** Who deletes by address usually means a block, and may not know that somebody has allowed the address. */
const noteAllowances = (
  io: CliIo,
  chosen: readonly ActivePolicy[],
  words: readonly string[],
): void => {
  for (const one of chosen) {
    if (one.action !== 'allow' || words.includes(one.id)) continue;
    io.err(
      `note: this includes the allowance ${named(one)}; without it the address can be blocked again`,
    );
  }
};

const leftAfter = async (
  bus: Bus,
  chosen: readonly ActivePolicy[],
  chainTrust: ChainTrust,
  nowMs: number,
): Promise<readonly LeftInForce[]> => {
  const around = (policies: readonly ActivePolicy[]): Promise<readonly ActivePolicy[]> => {
    const networks = policies.flatMap(({ target }) => targetNetworks(target));
    const touching = networks.map((network) => ({ kind: 'network', network }) as const);
    return activePolicies(bus, touching, chainTrust, nowMs);
  };
  const near = await around(chosen);
  const blocks = stillBlocking(chosen, near);
  // An allowance anywhere in a block has removed all of it, so the search must cover the whole of each.
  const wider = blocks.length === 0 ? near : await around([...chosen, ...blocks]);
  const others = [...stillBlocking(chosen, wider), ...stillAllowing(chosen, near)];
  return others.map(({ id, action, target }) => ({
    ...{ policyId: id, action, networks: targetNetworks(target).map(formatCidr) },
  }));
};

export const remove: Command = {
  summary: 'remove a policy before it expires',
  usage: `decisions delete <topology> <policy id or address>... [options] [-o json]

Signs the removal of active policies with an operator's key and submits it to the validators. Every agent then
removes them from its firewall. An address or network selects each policy whose only target it is; other
policies that still block the same addresses, or still allow them, are listed.
Detectors may block it again. Prevent that for a while with decisions allow, or permanently with the never-block list.
  --reason text   is stored in the removal on the chain
  --key file      key of the operator: a name under <data folder>/keys (operator.pem), or a path
  --wait 30s      how long to wait for the outcome
  --dry-run       show what would be signed; nothing is published
  --set path=value   set anything in the tree, as at the start of the node`,
  run: async (args, io) => {
    const parsed = readArguments(
      args,
      ORDER_OPTIONS,
      ['the topology file', 'a policy id or an address'],
      MOST - 1,
    );
    if (!parsed.ok) return refuse(io, remove, parsed.error);
    const { options, positionals } = parsed.value;
    const [file, ...words] = positionals;
    const wait = readDuration(options.wait ?? WAIT_DEFAULT);
    if (!wait.ok) return refuse(io, remove, `--wait: ${wait.error}`);
    const strange = words.find((word) => Buffer.byteLength(word) > ID_BYTES_MAX);
    if (strange !== undefined) return refuse(io, remove, `${strange} is longer than any policy id`);
    const topology = await io.topology(file!, options.set);
    if (topology === undefined) return EXIT.configuration;
    const operator = operatorOf(topology, options.key ?? KEY_DEFAULT);
    if (!operator.ok) return failure(io, operator.error);
    return withBus(io, topology, async (bus) => {
      const nowMs = Date.now();
      const { chainTrust } = operator.value;
      const standing = await activePolicies(bus, words.map(selectorOf), chainTrust, nowMs);
      const chosen = await choose(bus, words, standing, nowMs);
      if (!chosen.ok) return failure(io, chosen.error, { code: 'no-such-policy' });
      const rules = rulesOf(chosen.value, options.reason, nowMs);
      if (!rules.ok) return failure(io, rules.error);
      noteAllowances(io, chosen.value, words);
      const left = await leftAfter(bus, chosen.value, chainTrust, nowMs);
      if (options['dry-run'] === true) return showRules(io, rules.value, [], left);
      return submitOrders(io, bus, operator.value, rules.value, wait.value, left);
    });
  },
};
