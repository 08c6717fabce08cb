/** The ways in which an option or a record gives the sampling rate (RFC 3954, RFC 5477). */
import { renew } from '#proto/bounded-map.ts';
import { type Domain, samplingOf, setSampling } from './domain.ts';
import { N } from './elements.ts';

const ifPossible = (every: number): number | undefined =>
  every >= 1 && Number.isFinite(every) ? every : undefined;

/** Returns undefined if the record gives no rate. A template may have the fields of several methods, with the unused ones at 0. */
const samplingIn = (numbers: Float64Array): number | undefined => {
  const interval = numbers[N.samplingInterval]!;
  return (
    ifPossible(numbers[N.samplingPopulation]! / numbers[N.samplingSize]!) ??
    ifPossible(1 / numbers[N.samplingProbability]!) ??
    ifPossible((interval + numbers[N.samplingSpace]!) / interval) ??
    ifPossible(numbers[N.samplingRate]!) ??
    ifPossible(interval)
  );
};

const INTERFACES_MAX = 256;

/** Keeps the rate that an options record gives, if any. */
export const learnRate = (domain: Domain, numbers: Float64Array, atUs: number): void => {
  const every = samplingIn(numbers);
  if (every === undefined) return;
  const [sampler, link] = [numbers[N.sampler] || 0, numbers[N.ingress] || numbers[N.egress]];
  if (sampler !== 0 || !link) return setSampling(domain, sampler, every, atUs);
  const rates = domain.interfaces?.rates ?? new Map<number, number>();
  renew(rates, link, every, INTERFACES_MAX);
  domain.interfaces = { rates, highest: Math.max(...rates.values()) };
};

/**
 * Returns the rate of a flow. Both interfaces count, because it would look unanswered if its answers are sampled where it has left. The
 * rates of other interfaces are a last resort, because the complete flows of a busy UDP server are a flood if they pass for samples.
 */
export const rateOf = (domain: Domain, numbers: Float64Array): number => {
  const own = samplingIn(numbers);
  if (own !== undefined) return own;
  const sampler = numbers[N.sampler]!;
  const common = samplingOf(domain, Number.isNaN(sampler) ? undefined : sampler);
  if (domain.interfaces === undefined || sampler > 0) return common;
  const { rates, highest } = domain.interfaces;
  const usual = common > 1 || domain.samplings.has(0) ? common : 0;
  // Interface 0 stands for the router itself, or for a packet that it has dropped.
  const rateAt = (link: number): number => (link > 0 ? (rates.get(link) ?? usual) : 0);
  const known = Math.max(rateAt(numbers[N.ingress]!), rateAt(numbers[N.egress]!));
  return known || Math.max(common, highest);
};
