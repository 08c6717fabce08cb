/**
 * The iptables backend, for kernels and hosts without nft: chains `CYBERMESH-*` in iptables and ip6tables, which refer
 * to sets of ipset. Each set is swapped in whole, and the chains of one address family are replaced in one
 * transaction; there is no transaction over all of it.
 */
import { err, ok, type Result } from '#proto/result.ts';
import {
  type Backend,
  type Fault,
  type Inspection,
  NO_PACKETS,
  PACKET_COUNTS,
} from '../backend.ts';
import { bringsIn, type FirewallOptions, type Listing } from '../driver.ts';
import type { Family } from '../firewall-rules.ts';
import { type Program, program } from '../program.ts';
import {
  NO_PROXY,
  optionsOf,
  type ProbedProxy,
  type ProxyOptions,
  probeProxy,
} from '../proxy-options.ts';
import { setBackend } from '../set-backend.ts';
import type { Contents, SetChange, SetSpec } from '../set-elements.ts';
import { NO_TRACKING, TRACKING_COUNTS } from '../tracking-gaps.ts';
import { clientSetNames, rememberScript } from './clients.ts';
import { ipsetLayout, refuses, SET_PREFIX } from './layout.ts';
import { parseObserved, parseRules, parseSets, type Rules } from './listing.ts';
import {
  lateScript,
  removalScript,
  rulesScript,
  setTrial,
  type Table,
  TRIAL_CHAIN,
  trialChainScript,
  trialScript,
} from './script.ts';
import {
  destroyScript,
  elementScript,
  fillScript,
  flushScript,
  isMeter,
  meterNames,
  presenceScript,
} from './set-scripts.ts';
import { ackSetsOf, ackSetsTrial, createAckSets, NO_ACK_SETS, optionsTrial } from './syn-proxy.ts';
import { isUnlisted, UNLISTED, UNPARSED, unlistedRules } from './unlisted.ts';

type Tables = { readonly family: Family; readonly save: Program; readonly restore: Program };
type Tools = {
  readonly ipset: Program;
  readonly families: readonly [Tables, Tables];
  /** Whether the kernel lacked IPv6 when the rules were last read. */
  lacksIpv6: boolean;
  /** Whether a table `filter` could not be listed when the rules were last read. */
  hasUnlisted: boolean;
  /** Undefined until the kernel has been asked for its SYN proxy. */
  proxy: ProbedProxy | undefined;
  /** Whether the last probe of the SYN proxy failed for the sets that it needs. */
  lacksAckSets: boolean;
  /** Whether the table `security` held rules of ours when it was read last. */
  hasLate: boolean;
};

/** What `iptables-save` shows, by address family. A family that the kernel does not have is missing. */
type Saved = ReadonlyMap<Family, Standing>;
/** Our rules in the table `filter`. `late` holds our rules in the table `security`. */
type Standing = Rules & { readonly late: Rules };

/** How ip6tables fails on a host that was started with `ipv6.disable=1`. */
const NO_SUCH_FAMILY = /address family not supported/i;
/** How iptables-save fails on a table that the kernel does not have. */
const NO_SUCH_TABLE = /does not exist/i;
const isLasting = (text: string): boolean => NO_SUCH_TABLE.test(text) || UNPARSED.test(text);
const NO_IPV6 = 'the kernel of this host has no IPv6: policies are enforced for IPv4 only';

/** How long to wait for another program that has locked the tables. */
const LOCK_S = '5';
/** Replaces the structure text when foreign rules precede ours. It never equals a real structure. */
const OVERTAKEN = 'overtaken';
const RESTORE = ['--noflush', '-w', LOCK_S];
/** This set exists only while the agent probes what the kernel supports. */
const TRIAL_SET = `${SET_PREFIX}trial`;

const toolsOf = ({ netns, timeoutMs }: FirewallOptions): Tools => {
  const tool = (name: string, packageName = 'iptables'): Program =>
    program({ name, packageName, netns, timeoutMs });
  return {
    ipset: tool('ipset', 'ipset'),
    families: [
      { family: 4, save: tool('iptables-save'), restore: tool('iptables-restore') },
      { family: 6, save: tool('ip6tables-save'), restore: tool('ip6tables-restore') },
    ],
    lacksIpv6: false,
    hasUnlisted: false,
    proxy: undefined,
    lacksAckSets: false,
    hasLate: false,
  };
};

/** Reads our rules. IPv6 is tried on every call, because its kernel module may be loaded later. */
const savedRules = async (tools: Tools, readsLate = true): Promise<Result<Saved, Fault>> => {
  const all = new Map<Family, Standing>();
  let hasUnlisted = false;
  for (const { family, save, restore } of tools.families) {
    const saved = await save(['-c', '-t', 'filter']);
    if (!saved.ok && !isUnlisted(saved)) {
      if (family === 4 || !NO_SUCH_FAMILY.test(saved.error.text)) return saved;
      continue;
    }
    hasUnlisted ||= isUnlisted(saved);
    const rules =
      saved.ok && !isUnlisted(saved)
        ? ok(parseRules(saved.value))
        : await unlistedRules((script) => restore(RESTORE, script));
    if (!rules.ok) return rules;
    // Only the SYN proxy needs the table `security`, so a host may lack it, or have rules there that cannot be listed.
    const shown = readsLate ? await save(['-c', '-t', 'security']) : undefined;
    if (shown?.ok === false && !isLasting(shown.error.text)) return shown;
    all.set(family, { ...rules.value, late: parseRules(shown?.ok ? shown.value : '') });
  }
  tools.hasUnlisted = hasUnlisted;
  tools.lacksIpv6 = !all.has(6);
  tools.hasLate = all.values().some(({ late }) => late.chains.length > 0);
  return ok(all);
};

const structureOf = (saved: Saved): string =>
  [...saved]
    .map(([family, { structure, late }]) => `IPv${family}\n${structure}\n${late.structure}`)
    .join('\n');

const isOvertaken = (saved: Saved): boolean => [...saved.values()].some((one) => one.isOvertaken);

/** Loads one script for each address family that the kernel has. */
const load = async (
  { families }: Tools,
  saved: Saved,
  scriptOf: (family: Family, standing: Standing) => string,
): Promise<Result<void, Fault>> => {
  for (const { family, restore } of families) {
    const standing = saved.get(family);
    if (standing === undefined) continue;
    const restored = await restore(RESTORE, scriptOf(family, standing));
    if (!restored.ok) return restored;
  }
  return ok(undefined);
};

const ipset = async (tools: Tools, script: string): Promise<Result<void, Fault>> => {
  if (script === '') return ok(undefined);
  const run = await tools.ipset(['restore'], `${script}\n`);
  return run.ok ? ok(undefined) : err(run.error);
};

/** Packet counters of chains begin at 0 when the chains are replaced. */
type Tally = {
  /** What the chains that have been replaced had counted. */
  earlier: Inspection['packets'];
  /** The totals before the last rewrite. A rewrite that failed may have replaced all chains, some or none. */
  least: Inspection['packets'];
};

/** Adds the counters of the present chains to what earlier ones had counted. */
const totalOf = (tally: Tally, standing: readonly Standing[]): Inspection['packets'] => {
  const [packets, earlier] = [{ ...NO_PACKETS }, { ...NO_PACKETS }];
  for (const action of PACKET_COUNTS) {
    const counted = standing.reduce((sum, one) => sum + one.packets[action], 0);
    packets[action] = Math.max(tally.least[action], tally.earlier[action] + counted);
    earlier[action] = packets[action] - counted;
  }
  tally.earlier = earlier;
  return packets;
};

const read = async (
  tools: Tools,
  atMs: number,
  tally: Tally,
): Promise<Result<Listing | undefined, Fault>> => {
  const rules = await savedRules(tools);
  if (!rules.ok) return rules;
  const saved = await tools.ipset(['save']);
  if (!saved.ok) return saved;
  const sets = parseSets(saved.value, atMs);
  for (const name of sets.keys()) if (clientSetNames.has(name) || isMeter(name)) sets.delete(name);
  const standing = [...rules.value.values()];
  const isThere = standing.some((one) => one.chains.length > 0) || tools.hasLate || sets.size > 0;
  if (!isThere) return ok(undefined);
  const packets = totalOf(tally, standing);
  const observed = parseObserved(saved.value, atMs);
  const structure = structureOf(rules.value);
  const tracking = { ...NO_TRACKING };
  for (const one of standing)
    for (const sign of TRACKING_COUNTS) tracking[sign] += one.tracking[sign];
  return ok({
    sets,
    packets,
    tracking,
    observed,
    structure,
    isOvertaken: isOvertaken(rules.value),
  });
};

const setNames = async (tools: Tools): Promise<Result<readonly string[], Fault>> => {
  const listed = await tools.ipset(['list', '-n']);
  if (!listed.ok) return listed;
  return ok(listed.value.split('\n').filter((name) => name.startsWith(SET_PREFIX)));
};

/** Tests whether rules can refer to sets, which needs one more capability than creating rules and sets does. */
const trySets = async (tools: Tools): Promise<Result<void, Fault>> => {
  const made = await ipset(tools, `create ${TRIAL_SET} hash:ip -exist`);
  if (!made.ok) return made;
  const [{ restore }] = tools.families;
  const tried = await restore(
    RESTORE,
    trialScript(`-m set --match-set ${TRIAL_SET} src -j RETURN`),
  );
  const gone = await ipset(tools, `destroy ${TRIAL_SET}`);
  return tried.ok ? gone : tried;
};

/** Tries rules in the kernel. A second transaction deletes them, because the kernel may see only a transaction's result. */
const tryRules = async (
  restore: Program,
  table: Table,
  rules: readonly string[],
): ReturnType<Program> => {
  const tried = await restore(RESTORE, trialChainScript(table, rules));
  // If cleaning up fails, the chain does no harm: no packet reaches it.
  if (tried.ok) await restore(RESTORE, removalScript(table, { jumps: [], chains: [TRIAL_CHAIN] }));
  return tried;
};

/** Tries the rules of a set. */
const trySet = async (tools: Tools, set: SetSpec): Promise<Result<void, Fault>> => {
  // The set itself may be in force. Its copy has a `t` in place of the direction, because a name must not get longer.
  const copy = { ...set, name: `${SET_PREFIX}t${set.name.slice(SET_PREFIX.length + 1)}` };
  const { restore } = tools.families[set.family === 4 ? 0 : 1];
  const made = await ipset(tools, fillScript([{ set: copy, gone: [], fresh: [] }], 0));
  const hasRules = made.ok && !(set.family === 6 && tools.lacksIpv6);
  const tried = hasRules ? await tryRules(restore, 'filter', setTrial(copy)) : made;
  await ipset(tools, destroyScript([...meterNames([copy]), copy.name]));
  return tried.ok ? ok(undefined) : tried;
};

const tryProxy = async (tools: Tools, options: ProxyOptions): Promise<Result<void, Fault>> => {
  for (const { family, restore } of tools.families) {
    if (family === 6 && tools.lacksIpv6) continue;
    const tried = await tryRules(restore, 'security', optionsTrial(family, options));
    if (tried.ok) continue;
    // This is not reset before the probe, because the limitations may be asked for while it runs.
    tools.lacksAckSets = false;
    return tried;
  }
  const made = await ipset(tools, ackSetsTrial(TRIAL_SET));
  tools.lacksAckSets = !made.ok;
  return made;
};

/** The options of the SYN proxy; undefined where it is not used. */
const proxyOf = async (
  tools: Tools,
  firewall: FirewallOptions,
): Promise<ProxyOptions | undefined> => {
  tools.proxy =
    optionsOf(tools.proxy) ?? (await probeProxy(firewall, (options) => tryProxy(tools, options)));
  return optionsOf(tools.proxy);
};

/** Fills the sets, then writes the rules that refer to them, then deletes the sets to which no rule refers any more. */
const replace = async (
  tools: Tools,
  options: FirewallOptions,
  sets: readonly SetChange[],
  clients: Contents,
  atMs: number,
): Promise<Result<void, Fault>> => {
  const rules = await savedRules(tools);
  if (!rules.ok) return rules;
  const filled = await ipset(tools, fillScript(sets, atMs));
  if (!filled.ok) return filled;
  // The brake destroys the sets of clients together with our chains. A client that finds no room must not make policies fail.
  if (rules.value.values().every(({ chains }) => chains.length === 0)) {
    const known = [...clients].map(([key, expiresMs]) => ({ key, expiresMs }));
    const lasting = known.filter(({ expiresMs }) => expiresMs > atMs);
    await ipset(tools, rememberScript(lasting, atMs));
  }
  const specs = sets.map(({ set }) => set);
  const how = { ...options, proxyOptions: await proxyOf(tools, options) };
  const ackSets = how.proxyOptions === undefined ? [] : specs.flatMap(createAckSets);
  const made = await ipset(tools, ackSets.join('\n'));
  if (!made.ok) return made;
  const loaded = await load(
    tools,
    rules.value,
    (family, standing) =>
      rulesScript(family, specs, how, standing) + lateScript(family, specs, how, standing.late),
  );
  if (!loaded.ok) return loaded;
  const names = await setNames(tools);
  if (!names.ok) return names;
  const wanted = new Set([
    ...specs.map((one) => one.name),
    ...meterNames(specs),
    ...specs.flatMap(ackSetsOf),
    ...clientSetNames,
  ]);
  return ipset(tools, destroyScript(names.value.filter((name) => !wanted.has(name))));
};

const confirm = async (
  tools: Tools,
  changes: readonly SetChange[],
): Promise<Result<string, Fault>> => {
  const [rules, there] = await Promise.all([
    savedRules(tools, tools.hasLate),
    ipset(tools, presenceScript(changes)),
  ]);
  if (!rules.ok) return rules;
  if (!there.ok) return there;
  return ok(isOvertaken(rules.value) ? OVERTAKEN : structureOf(rules.value));
};

const removeRules = async (tools: Tools): Promise<Result<void, Fault>> => {
  const rules = await savedRules(tools);
  if (!rules.ok) return rules;
  return load(
    tools,
    rules.value,
    (_, standing) => removalScript('security', standing.late) + removalScript('filter', standing),
  );
};

/** If our rules cannot be removed, their sets are emptied, because the brake must lift every block whatever iptables can do. */
const remove = async (tools: Tools): Promise<Result<void, Fault>> => {
  const removed = await removeRules(tools);
  const names = await setNames(tools);
  if (removed.ok) return names.ok ? ipset(tools, destroyScript(names.value)) : names;
  if (!names.ok || !(await ipset(tools, flushScript(names.value))).ok) return removed;
  const { code, reason } = removed.error;
  return err({
    code,
    reason: `${reason}; our rules remain with empty sets, so nothing is blocked`,
  });
};

export const iptablesBackend = (options: FirewallOptions): Backend => {
  const tools = toolsOf(options);
  const tally: Tally = { earlier: NO_PACKETS, least: NO_PACKETS };
  return setBackend(
    {
      name: 'iptables',
      layout: ipsetLayout,
      refuses,
      probe: async () => {
        const rules = await savedRules(tools);
        if (!rules.ok) return rules;
        return trySets(tools);
      },
      trySet: (set) => trySet(tools, set),
      limitations: () => [
        ...(tools.lacksIpv6 ? [NO_IPV6] : []),
        ...(tools.hasUnlisted ? [UNLISTED] : []),
        ...(tools.proxy === 'missing' ? [tools.lacksAckSets ? NO_ACK_SETS : NO_PROXY] : []),
      ],
      findsProxy: async () =>
        typeof tools.proxy === 'string' && (await proxyOf(tools, options)) !== undefined,
      read: (atMs) => read(tools, atMs, tally),
      replace: async (sets, { packets, observed }, atMs) => {
        tally.least = packets;
        const replaced = await replace(tools, options, sets, observed.clients, atMs);
        if (replaced.ok) tally.earlier = packets;
        return replaced;
      },
      change: async (changes, atMs) => {
        const written = await ipset(tools, elementScript(changes, atMs));
        if (!written.ok) return written;
        return bringsIn(changes) ? confirm(tools, changes) : ok(undefined);
      },
      remember: (clients, atMs) => ipset(tools, rememberScript(clients, atMs)),
      remove: () => remove(tools),
    },
    options.now,
    options.exempt,
    options.memory,
  );
};
