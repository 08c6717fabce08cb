/**
 * The part that the nftables and iptables backends share: both keep addresses in kernel sets whose elements time out.
 * A change normally touches elements only. All of our rules are written anew at the start, when a set of a new kind is
 * needed, and when the kernel no longer holds what we wrote.
 */
import type { Cidr } from '#proto/ip.ts';
import { err, ok, type Result } from '#proto/result.ts';
import { type Entry, ruleInForce } from '../policies/registry.ts';
import {
  type Applied,
  applied,
  type Backend,
  type Fault,
  failed,
  type Inspection,
  NO_PACKETS,
  takenOut,
} from './backend.ts';
import type { Driver, Listing, Outcome } from './driver.ts';
import { exemptionsOf, firewallRulesOf } from './firewall-rules.ts';
import {
  ADDRESSES_MAX,
  type ClientMemory,
  NOTHING_OBSERVED,
  type Observed,
  type PolicyEffects,
  policyEffects,
} from './policy-effects.ts';
import { type Refusals, type RefusedSets, refusedSets } from './refused-sets.ts';
import { CLIENT_MS, type Regulars, regulars } from './regulars.ts';
import {
  type Contents,
  type DesiredElements,
  desiredElements,
  type Element,
  type SetChange,
} from './set-elements.ts';
import { NO_TRACKING, type Tracking, trackingGaps } from './tracking-gaps.ts';

type Site = {
  readonly driver: Driver;
  readonly now: () => number;
  /** Milliseconds on a clock that nobody sets. */
  readonly steadyNow: () => number;
  readonly exempt: readonly Cidr[];
  wanted: DesiredElements;
  /**
   * Policies that have been in force, and were then acknowledged as failed because a write failed, with their expiry. They stay in
   * `wanted`, so that the next write does not lift them, but count as in force only after they have been requested again.
   */
  readonly owed: Map<string, number>;
  readonly refused: RefusedSets;
  /** Names of the sets in the kernel; undefined while it is not known what the kernel holds. */
  sets: ReadonlySet<string> | undefined;
  /** The structure of our rules as the kernel showed it right after they were written. */
  structure: string;
  packets: Inspection['packets'];
  observed: Observed;
  readonly effects: PolicyEffects;
  readonly regulars: Regulars;
  /**
   * How long the slowest write took. The kernel counts the timeouts of elements from the end of a write, so elements may last this
   * much longer than requested. It is measured with `steadyNow`, because a step of the clock would hide drift until the next rewrite.
   */
  writingMs: number;
  /** The firewall refused to store the regular senders that the last inspection found. */
  isForgetful: boolean;
  /** What the last inspection found. */
  tracking?: Tracking | undefined;
  writeFault?: Fault | undefined;
};

const FORGETFUL =
  'the firewall could not remember further regular senders, probably because its set of known clients is full: a rate limit treats them as strangers';

/** Every packet is compared with every set, and each rate needs a set of its own. */
const SETS_MAX = 256;

/** The exempt networks are stored like a policy that never expires, under an id that no policy can have. */
const EXEMPT_ID = '';

const withoutPolicies = ({ layout }: Driver, exempt: readonly Cidr[]): DesiredElements => {
  const wanted = desiredElements(layout);
  wanted.put(EXEMPT_ID, exemptionsOf(exempt), Number.POSITIVE_INFINITY);
  return wanted;
};

const unverified = (reason: string): Fault => ({
  code: 'not-verified',
  reason: `the firewall accepted the change, but reading it back shows: ${reason}`,
});

/** Compares a listing with the desired elements. `atMs` is the time at which reading began. */
const compared = ({ wanted, now, writingMs }: Site, found: Listing, atMs: number) =>
  wanted.compare(found.sets, atMs, { writingMs, readingMs: now() - atMs });

const verifyAll = (
  site: Site,
  found: Listing | undefined,
  atMs: number,
): Result<Listing, Fault> => {
  if (found === undefined) return err(unverified('nothing of ours is there'));
  const { ids } = compared(site, found, atMs);
  const lost = [...site.wanted.ids()].filter((id) => !ids.has(id)).length;
  return lost === 0 ? ok(found) : err(unverified(`${lost} policies are not there`));
};

const perS = ({ set: { effect } }: SetChange): number =>
  effect.packets / Math.max(1, effect.windowS);

/** Reads the firewall between two inspections. The reading goes into the effects too, because the next write may reset the counters. */
const read = async ({ driver, effects }: Site, atMs: number): ReturnType<Driver['read']> => {
  const listing = await driver.read(atMs);
  if (!listing.ok) return listing;
  if (listing.value === undefined) effects.interrupt();
  else effects.note(listing.value.observed, atMs);
  return listing;
};

/** Writes all rules and sets anew, and checks what the kernel shows afterwards. */
const rewrite = async (site: Site): Outcome => {
  const { driver, now, wanted } = site;
  site.sets = undefined;
  const before = await read(site, now());
  if (!before.ok) return before;
  // If somebody removed our rules, counters go on from the last values that were read.
  site.packets = before.value?.packets ?? site.packets;
  site.observed = before.value?.observed ?? site.observed;
  // After a reboot, a client may be back before an inspection has missed it.
  site.effects.keepClients(site.observed.clients);
  const atMs = now();
  // A packet that passes one limit on a victim meets no other, so the harshest comes first.
  const sets = wanted.everything(atMs).sort((a, b) => perS(a) - perS(b));
  const beganMs = site.steadyNow();
  const written = await driver.replace(sets, site, atMs);
  if (!written.ok) return written;
  const writtenMs = now();
  site.writingMs = site.steadyNow() - beganMs;
  const after = await read(site, writtenMs);
  if (!after.ok) return after;
  // If the clock was set ahead meanwhile, the policies are in force all the same, and the next comparison corrects their timeouts.
  const verified = verifyAll({ ...site, writingMs: writtenMs - atMs }, after.value, writtenMs);
  if (!verified.ok) return verified;
  site.structure = verified.value.structure;
  site.sets = new Set(sets.map(({ set }) => set.name));
  return ok(undefined);
};

/**
 * Writes the pending changes. If the kernel has every set that is needed, only elements are changed. Otherwise, or if that fails, all
 * rules and sets are rewritten.
 */
const write = async (site: Site): Outcome => {
  const { driver, now, wanted, sets } = site;
  const isKnown = sets !== undefined && [...wanted.setNames()].every((name) => sets.has(name));
  if (!isKnown) return rewrite(site);
  const atMs = now();
  const changes = wanted.changes(atMs);
  if (changes.length === 0) return ok(undefined);
  const beganMs = site.steadyNow();
  const shown = await driver.change(changes, atMs);
  site.writingMs = Math.max(site.writingMs, site.steadyNow() - beganMs);
  // The kernel has taken every element, but elements do nothing when the rules that refer to them are gone.
  const isOurs = shown.ok && (shown.value === undefined || shown.value === site.structure);
  if (isOurs) return ok(undefined);
  // Another program has changed our rules, or the result of the call was lost.
  return rewrite(site);
};

/** Adds a policy to what the firewall should hold, or says why it cannot be enforced. */
const admit = (
  { wanted, driver, effects }: Site,
  entry: Entry,
  atMs: number,
): Fault | undefined => {
  if (entry.expiresMs <= atMs) return { code: 'expired', reason: 'its time is over' };
  const rules = firewallRulesOf(ruleInForce(entry));
  if (!rules.ok) return { code: 'not-enforceable', reason: rules.error };
  const refusal = driver.refuses(rules.value);
  if (refusal !== undefined) return { code: 'not-enforceable', reason: refusal };
  wanted.put(entry.id, rules.value, entry.expiresMs);
  effects.put(entry, atMs);
  if (wanted.setCount() <= SETS_MAX) return undefined;
  wanted.drop(entry.id);
  effects.drop(entry.id);
  return { code: 'not-enforceable', reason: `more than ${SETS_MAX} kinds of rules and rates` };
};

const forget = ({ wanted, effects, owed }: Site, id: string): void => {
  wanted.drop(id);
  effects.drop(id);
  owed.delete(id);
};

/** The backend is not notified when a failed policy expires, so it checks the time itself. */
const forgetExpired = (site: Site, atMs: number): void => {
  for (const [id, expiresMs] of site.owed) if (expiresMs <= atMs) forget(site, id);
};

/** Writes the pending changes without the policies that need a set which the kernel refuses, and returns their faults by id. */
const writeAccepted = async (site: Site) => {
  const { wanted, refused, sets: held } = site;
  const leftOut = new Map<string, Fault>();
  const undos: (() => void)[] = [];
  const writeWithout = (refusals: Refusals): Outcome => {
    for (const [name, fault] of refusals) {
      for (const id of wanted.idsIn(name)) {
        undos.push(wanted.withdraw(id));
        leftOut.set(id, fault);
      }
    }
    return write(site);
  };
  let written = await writeWithout(await refused.retry(wanted.sets()));
  if (!written.ok && written.error.code !== 'timed-out') {
    const found = await refused.find(wanted.sets().filter(({ name }) => held?.has(name) !== true));
    if (found.size > 0) written = await writeWithout(found);
  }
  // If the write fails without them too, the cause may be an outage, after which they must still be in force.
  if (written.ok) for (const id of leftOut.keys()) forget(site, id);
  else for (const undo of undos) undo();
  return { written, leftOut };
};

/**
 * Returns one outcome for each of `entries`, then one for each of `ended`. After a failed write the state of the kernel is unknown,
 * so the next write replaces everything.
 */
const bring = async (
  site: Site,
  entries: readonly Entry[],
  ended: readonly string[],
  atMs: number,
): Promise<readonly Applied[]> => {
  forgetExpired(site, atMs);
  const faults = entries.map((entry) => admit(site, entry, atMs));
  const { written, leftOut } = await writeAccepted(site);
  if (!written.ok) site.sets = undefined;
  // The program's whole output is left out, because it may quote thousands of elements.
  site.writeFault = written.ok
    ? undefined
    : { code: written.error.code, reason: written.error.reason };
  for (const { id, appliedAtMs, expiresMs } of entries) {
    if (written.ok) site.owed.delete(id);
    else if (appliedAtMs > 0 || site.owed.has(id)) site.owed.set(id, expiresMs);
    // A policy that the firewall has never taken may be what it refuses, and must not make later writes fail.
    else site.wanted.drop(id);
  }
  const outcomes = entries.map((entry, k) => {
    const fault = faults[k] ?? leftOut.get(entry.id) ?? (written.ok ? undefined : written.error);
    return fault === undefined ? applied(entry) : failed(entry, fault);
  });
  return [...outcomes, ...takenOut(ended, written)];
};

/** Selects as many newcomers as the set of their address family has room for. */
const fitting = (newcomers: readonly Element[], clients: Contents): readonly Element[] =>
  [false, true].flatMap((isV6) => {
    const isOfFamily = (key: string): boolean => key.includes(':') === isV6;
    const own = newcomers.filter(({ key }) => isOfFamily(key));
    if (own.length === 0) return [];
    const room = ADDRESSES_MAX - [...clients.keys()].filter(isOfFamily).length;
    return own.slice(0, Math.max(0, room));
  });

/** Makes regular senders known clients. Returns false if any was left out. */
const remember = async (
  { driver, observed: { clients } }: Site,
  senders: readonly Element[],
  atMs: number,
): Promise<boolean> => {
  // A sender is renewed when half of its time has passed, so that thousands of them are not written at each inspection.
  const due = senders.filter(({ key }) => (clients.get(key) ?? 0) < atMs + CLIENT_MS / 2);
  const renewed = due.filter(({ key }) => clients.has(key));
  const newcomers = due.filter(({ key }) => !clients.has(key));
  let stored = 0;
  // One element without room fails its whole write, and the kernel may have filled the set since it was read.
  for (const some of [renewed, fitting(newcomers, clients)]) {
    if (some.length > 0 && (await driver.remember(some, atMs)).ok) stored += some.length;
  }
  return stored === due.length;
};

const census = async (site: Site, atMs: number): Promise<Result<Inspection, Fault>> => {
  forgetExpired(site, atMs);
  const listing = await site.driver.read(atMs);
  if (!listing.ok) return listing;
  const found = listing.value;
  site.tracking = found?.tracking;
  if (found === undefined) site.effects.interrupt();
  else {
    site.packets = found.packets;
    site.observed = found.observed;
    site.effects.observe(found.observed, atMs);
  }
  const { packets, sets, structure } = site;
  const effects = site.effects.effects();
  const senders = found === undefined ? [] : site.regulars.observe(found.observed.talkers, atMs);
  // This fails while the set of clients is full, which must not prevent repairs. The next inspection tries again.
  site.isForgetful = !(await remember(site, senders, atMs));
  const isOurs = found?.structure === structure && found.isOvertaken !== true;
  if (found === undefined || sets === undefined || !isOurs) {
    // Elements enforce nothing without the rules that refer to them.
    const isBare = found === undefined;
    return ok({ ids: new Set(), foreign: isBare ? 0 : 1, isBare, packets, effects });
  }
  const comparison = compared(site, found, atMs);
  const ids = new Set(comparison.ids).difference(site.owed);
  // Missing exempt networks do not show up as a missing policy, so they are counted as a foreign change.
  const foreign = comparison.foreign + (ids.delete(EXEMPT_ID) ? 0 : 1);
  // Either write extends the elements that would expire before their policies.
  const written = await ((await site.driver.findsProxy()) ? rewrite(site) : write(site));
  return written.ok ? ok({ ids, foreign, packets, effects }) : written;
};

const forgetAll = (site: Site): void => {
  site.wanted = withoutPolicies(site.driver, site.exempt);
  site.sets = undefined;
};

export const setBackend = (
  driver: Driver,
  now: () => number,
  exempt: readonly Cidr[] = [],
  memory?: ClientMemory,
  steadyNow = (): number => performance.now(),
): Backend => {
  const wanted = withoutPolicies(driver, exempt);
  const site: Site = {
    ...{ driver, now, steadyNow, exempt, wanted, owed: new Map(), refused: refusedSets(driver) },
    ...{ effects: policyEffects(memory), regulars: regulars(), observed: NOTHING_OBSERVED },
    ...{ sets: undefined, structure: '', packets: NO_PACKETS, writingMs: 0, isForgetful: false },
  };
  return {
    name: driver.name,
    probe: driver.probe,
    restore: (entries, atMs) => {
      forgetAll(site);
      site.effects.keep(new Set(entries.map(({ id }) => id)));
      return bring(site, entries, [], atMs);
    },
    change: (entries, ended, atMs) => {
      for (const id of ended) forget(site, id);
      return bring(site, entries, ended, atMs);
    },
    writeFault: () => site.writeFault,
    inspect: (atMs) => census(site, atMs),
    limitations: () => [
      ...driver.limitations(),
      ...(site.isForgetful ? [FORGETFUL] : []),
      ...trackingGaps(site.tracking ?? NO_TRACKING, site.wanted.sets()),
    ],
    clear: async () => {
      const seen = await read(site, now());
      site.effects.interrupt();
      forgetAll(site);
      // The firewall is left alone if it holds nothing of ours. If it cannot be read, our rules are removed to be safe.
      if (seen.ok && seen.value === undefined) return ok(undefined);
      if (seen.ok && seen.value !== undefined) {
        site.packets = seen.value.packets;
        site.observed = seen.value.observed;
      }
      return driver.remove();
    },
    // Policies stay in force when the agent ends, because every element has a timeout of its own.
    close: async () => {},
  };
};
