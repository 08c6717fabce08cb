/** Creates the lanes that a system needs: those declared in `sends`, and the return lanes for answers. */
import { laneBytes } from '#native/lanes/lane-memory.ts';
import { mappedMemory } from '#native/lanes/mapped-memory.ts';
import { confirmationsBytes } from '../mailbox/confirmations.ts';
import type { ActorSpec, LaneSettings } from '../spec.ts';
import { type ActorPlace, nearestOf, resolve } from './directory.ts';
import type { Link, Sending, ServiceTable } from './thread.ts';

export type Laid = {
  readonly links: readonly Link[];
  readonly services: ServiceTable;
  /** Addresses that match no actor. Messages sent to them become dead letters. */
  readonly unresolved: readonly string[];
};

type Pair = {
  readonly from: number;
  readonly to: number;
  answersOnly: boolean;
  delivers: boolean;
};

/** Room for the services of actors started at run time. */
const SERVICES_SPARE = 4096;

/** The indices of all receivers of a sending, or an explanation if its address is ambiguous. */
type Receivers = { readonly to: readonly number[]; readonly ambiguous?: string };

const receiversOf = (
  s: Sending,
  places: readonly ActorPlace[],
  offers: ServiceTable['offers'],
): Receivers => {
  const { path } = places[s.from]!;
  if (s.service === 'used') {
    const all = offers.flatMap((o) => (o.service === s.actor && o.actor !== s.from ? o.actor : []));
    return { to: nearestOf(places, path, all) };
  }
  const found = resolve(places, path, s.actor, s.branch);
  switch (found.found) {
    case 'one':
      return { to: [found.index] };
    case 'pool':
      return { to: found.members };
    case 'many': {
      const name = s.branch === undefined ? s.actor : `${s.branch}.${s.actor}`;
      const ambiguous = `${path} -> ${name} could mean ${found.paths.join(', ')}`;
      return { to: [], ambiguous };
    }
    case 'none':
      return { to: [] };
  }
};

/** An actor on another node never registers here, and its offer would hide the providers in the groups above it. */
const serviceTable = (sendings: readonly Sending[], specs: readonly ActorSpec[]): ServiceTable => {
  const offers = sendings
    .filter((s) => s.service === 'offered' && specs[s.from]!.at === undefined)
    .map((s) => ({ service: s.actor, actor: s.from }))
    .sort((a, b) => a.actor - b.actor);
  return { offers, memory: new SharedArrayBuffer(4 * (offers.length + SERVICES_SPARE)) };
};

/** Throws a RangeError that names every address which could mean several actors. */
export const layLanes = (
  places: readonly ActorPlace[],
  specs: readonly ActorSpec[],
  sendings: readonly Sending[],
  settings: LaneSettings,
): Laid => {
  const pairs = new Map<string, Pair>();
  const unresolved: string[] = [];
  const ambiguous: string[] = [];
  const add = (from: number, to: number, answersOnly: boolean, delivers: boolean): void => {
    const key = `${from}>${to}`;
    const known = pairs.get(key);
    if (known === undefined) pairs.set(key, { from, to, answersOnly, delivers });
    else {
      known.answersOnly &&= answersOnly;
      known.delivers ||= delivers;
    }
  };
  const services = serviceTable(sendings, specs);
  for (const s of sendings) {
    if (s.service === 'offered') continue;
    const found = receiversOf(s, places, services.offers);
    const name = s.branch === undefined ? s.actor : `${s.branch}.${s.actor}`;
    if (found.ambiguous !== undefined) ambiguous.push(found.ambiguous);
    else if (found.to.length === 0 && s.service === undefined) {
      unresolved.push(`${places[s.from]!.path} -> ${name}`);
    }
    for (const to of found.to) {
      add(s.from, to, false, s.delivers === true);
      if (s.answers) add(to, s.from, true, false);
    }
  }
  if (ambiguous.length > 0) throw new RangeError(`ambiguous addresses: ${ambiguous.join('; ')}`);
  const senders = new Map<number, number>();
  for (const { to, answersOnly } of pairs.values()) {
    if (!answersOnly) senders.set(to, (senders.get(to) ?? 0) + 1);
  }
  // The depth of a mailbox is shared out among its lanes, so that together they never hold more.
  const links = [...pairs.values()].map(({ from, to, answersOnly, delivers }): Link => {
    const { depth, onFull } = specs[to]!.mailbox;
    const depthMax = Math.max(1, Math.floor(depth / (senders.get(to) ?? 1)));
    const memory = mappedMemory(laneBytes(settings.words));
    const confirmed =
      delivers || answersOnly ? { confirmed: new SharedArrayBuffer(confirmationsBytes) } : {};
    return { from, to, memory, answersOnly, depthMax, onFull, ...confirmed };
  });
  return { links, services, unresolved };
};
