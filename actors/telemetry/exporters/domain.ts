/**
 * The state of each exporter and of each of its observation domains, such as a line card, which number their templates and packets
 * separately. All of it is bounded.
 */
import { renew } from '#proto/bounded-map.ts';
import {
  admit,
  type CrowdedLru,
  dismiss,
  type Eviction,
  newCrowdedLru,
} from '#proto/crowded-lru.ts';
import { peek, sizeOf, valuesOf } from '#proto/lru.ts';
import { newScale, type Scale } from './scaled-counts.ts';
import { newSequence, type Sequence } from './sequence.ts';
import { newTemplates, type Template, type Templates } from './templates.ts';
import { newTotals, type Totals } from './total-counts.ts';

/** Counts how many answered connections an exporter reported in both directions, and how many in only one. */
export type Sight = {
  both: number;
  one: number;
  isOneWayTold?: boolean;
  /** The number of consecutive long flows without a duration. */
  untimed?: number;
  /** Which TCP flags the exporter sends: those of all packets of a flow, those of the first packet, or none. */
  flags?: 'all' | 'first' | 'none' | undefined;
};

export type Exporter = {
  readonly name: string;
  readonly sight: Sight;
  /** How far the times of two of its records may be shifted against each other. */
  readonly jitterUs?: number;
};

/** An exporter with what its domains have in common. */
type Device = Exporter & {
  /** Sampling rates by sampler id. Line cards refer to samplers that the route processor announces in its own domain. */
  readonly samplings: Map<number, number>;
  readonly domains: CrowdedLru<Domain>;
};

/** Records that came before their template, as they were in their packet. */
export type Unread = { readonly id: number; readonly bytes: Uint8Array; readonly clock: Clock };

/** When a packet was sent, by the exporter's clock and by its uptime, and the offset that converts that time to our clock. */
export type Clock = {
  readonly sentUs: number;
  readonly uptimeMs: number | undefined;
  readonly offUs: number;
};

export type Domain = {
  readonly exporter: Device;
  readonly name: string;
  readonly sender: Sender;
  readonly protocol: string;
  /** The exporter's id for this domain. */
  readonly id: number;
  templates: Templates;
  readonly sequence: Sequence;
  /** Sampling rates (one packet in N) by sampler id. The key 0 stands for a sampler without an id. */
  readonly samplings: Map<number, number>;
  /** The rates that were announced for interfaces without a sampler id, and the highest of them. */
  interfaces?: { readonly rates: Map<number, number>; readonly highest: number } | undefined;
  /** The sampler that was announced last, the time of that, and whether it seems to be the only one in use. */
  announced:
    | { readonly sampler: number; readonly atUs: number; readonly isOnly: boolean }
    | undefined;
  readonly scale: Scale;
  unread: Unread[];
  /** The clock of the domain's last packet. */
  clock: Clock | undefined;
  /** The exporter's boot time, if an options record gave it. */
  bootUs: number | undefined;
  /** The `biflowDirection` of its records, if an options record gave it. */
  direction: number | undefined;
  /** The end of a recent flow for each sampling rate, by the rate's rounded binary logarithm. */
  readonly ratesSeen: Map<number, number>;
  /** The number of consecutive recent TCP flows without any flag. */
  flagless: number;
  /** Records that count zero packets; undefined once one has counted more. */
  empty: number | undefined;
  /** Its records have shown that ulogd sends them. */
  isOfUlogd: boolean;
  /** When its last packet arrived. */
  heardUs: number;
};

/** The limits for all exporters together and for each one. A router that keeps changing ports evicts only its own domains. */
const DOMAINS_MAX = 1_024;
const OWN_DOMAINS_MAX = 256;
const SAMPLERS_MAX = 64;
const UNREAD_MAX = 64;
const UNREAD_BYTES_MAX = 4 << 20;

export type Domains = {
  readonly exporters: Map<string, Device>;
  readonly byName: CrowdedLru<Domain>;
  /** The domain of the previous packet, cached because the next packet usually has the same one. */
  newest: Domain | undefined;
  unreadBytes: number;
  readonly totals: Totals;
  /** Called with the number of sets that are discarded because their template has not arrived. */
  readonly giveUp: (sets: number, domain: Domain) => void;
  /** Called with a domain that loses its templates although it still sends. */
  readonly displace: (domain: Domain) => void;
};
export const newDomains = (giveUp: Domains['giveUp'], displace: Domains['displace']): Domains => ({
  giveUp,
  displace,
  exporters: new Map(),
  byName: newCrowdedLru(),
  newest: undefined,
  unreadBytes: 0,
  totals: newTotals(),
});

export const forgetUnread = (domains: Domains, domain: Domain): void => {
  if (domain.unread.length > 0) domains.giveUp(domain.unread.length, domain);
  for (const { bytes } of domain.unread) domains.unreadBytes -= bytes.length;
  domain.unread = [];
};

/** A domain that has been silent for this long no longer counts as sending. */
const SILENT_US = 120e6;

const forget = (domains: Domains, gone: Eviction<Domain> | undefined): void => {
  if (gone === undefined) return;
  const { name, exporter, templates } = gone.value;
  dismiss(domains.byName, name);
  dismiss(exporter.domains, name);
  if (sizeOf(exporter.domains) === 0) domains.exporters.delete(exporter.name);
  forgetUnread(domains, gone.value);
  if (gone.wasInUse && templates.byId.size > 0) domains.displace(gone.value);
};

export type Sender = { readonly address: string; readonly port: number };

/** Gets or creates a domain, and makes it the newest. */
const renewed = (
  domains: Domains,
  sender: Sender,
  protocol: string,
  id: number,
  nowUs: number,
): Domain => {
  const { address, port } = sender;
  const { exporters, byName } = domains;
  const exporter = exporters.get(address) ?? {
    name: address,
    sight: { both: 0, one: 0 },
    samplings: new Map<number, number>(),
    domains: newCrowdedLru<Domain>(),
  };
  const name = `${address} port ${port} ${protocol} domain ${id}`;
  const domain = peek(byName, name) ?? {
    ...{ exporter, name, sender, protocol, id, templates: newTemplates(), sequence: newSequence() },
    ...{ samplings: new Map<number, number>(), scale: newScale(), unread: [], clock: undefined },
    ...{ bootUs: undefined, ratesSeen: new Map<number, number>(), flagless: 0 },
    ...{ empty: 0, isOfUlogd: false, announced: undefined, direction: undefined, heardUs: nowUs },
  };
  const isSending = ({ heardUs }: Domain): boolean => Math.abs(nowUs - heardUs) <= SILENT_US;
  exporters.set(address, exporter);
  forget(domains, admit(exporter.domains, name, domain, OWN_DOMAINS_MAX, isSending));
  forget(domains, admit(byName, name, domain, DOMAINS_MAX, isSending));
  return domain;
};

/** Returns domain `id` of the exporter at `sender`. A restarted router uses another port, so it starts without templates. */
export const domainOf = (
  domains: Domains,
  sender: Sender,
  protocol: string,
  id: number,
  nowUs: number,
): Domain => {
  const { newest } = domains;
  const isSame =
    newest?.id === id &&
    newest.protocol === protocol &&
    newest.sender.port === sender.port &&
    newest.sender.address === sender.address;
  const domain = isSame ? newest : renewed(domains, sender, protocol, id, nowUs);
  domain.heardUs = nowUs;
  domains.newest = domain;
  return domain;
};

const giveUpOldest = (domains: Domains, domain: Domain): void => {
  domains.unreadBytes -= domain.unread.shift()!.bytes.length;
  domains.giveUp(1, domain);
};

/** Keeps a set until its template comes. The domains that were silent longest make room, because theirs may never come. */
export const keepUnread = (domains: Domains, domain: Domain, set: Unread): void => {
  domain.unread.push(set);
  domains.unreadBytes += set.bytes.length;
  if (domain.unread.length > UNREAD_MAX) giveUpOldest(domains, domain);
  for (const one of valuesOf(domains.byName)) {
    if (domains.unreadBytes <= UNREAD_BYTES_MAX) return;
    while (one.unread.length > 0 && domains.unreadBytes > UNREAD_BYTES_MAX) {
      giveUpOldest(domains, one);
    }
  }
};

/** Removes and returns the waiting sets of options, or of flows, whose templates are known by now. */
export const takeUnread = (
  domains: Domains,
  domain: Domain,
  areOptions: boolean,
): readonly (Unread & { readonly template: Template })[] => {
  const { byId } = domain.templates;
  const isDue = ({ id }: Unread): boolean => byId.get(id)?.isOptions === areOptions;
  const taken = domain.unread.filter(isDue);
  if (taken.length === 0) return [];
  domain.unread = domain.unread.filter((set) => !isDue(set));
  for (const { bytes } of taken) domains.unreadBytes -= bytes.length;
  return taken.map((set) => ({ ...set, template: byId.get(set.id)! }));
};

/** An exporter announces all its samplers within this time. */
const ROUND_US = 5e6;

/** A sampler counts as the only one if no other is announced in its round, and it is either new or also ended the previous round. */
const isOnly = ({ announced, samplings }: Domain, sampler: number, atUs: number): boolean => {
  if (announced === undefined) return true;
  const isSame = announced.sampler === sampler;
  if (Math.abs(atUs - announced.atUs) < ROUND_US) return isSame && announced.isOnly;
  return isSame || !samplings.has(sampler);
};

/** Exporters repeat the rates that are in use, so at the limit the one that was announced longest ago is forgotten. */
export const setSampling = (domain: Domain, sampler: number, every: number, atUs: number): void => {
  domain.announced = { sampler, atUs, isOnly: isOnly(domain, sampler, atUs) };
  for (const { samplings } of sampler === 0 ? [domain] : [domain, domain.exporter]) {
    renew(samplings, sampler, every, SAMPLERS_MAX);
  }
};

/** Returns a sampler's rate. A record that names no sampler gets the domain's rate, or that of the domain's only sampler. */
export const samplingOf = (
  { samplings, announced, exporter }: Domain,
  sampler: number | undefined,
): number => {
  const only = announced?.isOnly === true ? samplings.get(announced.sampler) : undefined;
  return (
    samplings.get(sampler ?? 0) ??
    (sampler === undefined ? only : exporter.samplings.get(sampler)) ??
    1
  );
};

const HOUR_US = 3_600e6;

/**
 * Notes that a flow had this rate, and returns whether none has had a similar one for an hour. A rate that is measured or adapts to
 * the load differs from flow to flow.
 */
export const noteRate = ({ ratesSeen }: Domain, every: number, atUs: number): boolean => {
  const magnitude = Math.round(Math.log2(every));
  const sinceUs = atUs - (ratesSeen.get(magnitude) ?? Number.NEGATIVE_INFINITY);
  // The entry is renewed only once a minute, because this runs for every flow.
  if (sinceUs > HOUR_US / 60) renew(ratesSeen, magnitude, atUs, SAMPLERS_MAX);
  return sinceUs > HOUR_US;
};
