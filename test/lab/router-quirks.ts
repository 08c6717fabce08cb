/** Routers whose flow export deviates from docs/sources.md. Each quirk transforms a record. */
import { isV4 } from '#proto/ip.ts';
import type { Export } from './router.ts';
import { isOfSite, NAT_ADDRESS } from './scene.ts';

type Quirk = (told: Export) => readonly Export[];

const withFlags =
  (flags: number | undefined): Quirk =>
  (told) => [{ ...told, record: { ...told.record, forward: { ...told.record.forward, flags } } }];

/** A NAT router that meters on ingress, so inbound IPv4 flows have its public address as target. */
const translating: Quirk = (told) => {
  const [from, to] = [told.record.addresses.subarray(0, 16), told.record.addresses.subarray(16)];
  if (isOfSite(from) || !isOfSite(to) || !isV4(to)) return [told];
  const addresses = Buffer.concat([from, NAT_ADDRESS]);
  return [{ ...told, record: { ...told.record, addresses } }];
};

/** The same record from a second router, whose clock is slightly ahead. */
const bySecond = (told: Export): Export => {
  const { firstUs, lastUs } = told.record;
  const record = { ...told.record, firstUs: firstUs + 600_000, lastUs: lastUs + 600_000 };
  return { ...told, record, atUs: told.atUs + 900_000, isOfSecond: true };
};

export const ROUTER_QUIRKS = {
  /** The router meters on both ingress and egress, with a separate cache for each. */
  twice: (told) => [told, { ...told, atUs: told.atUs + 700_000 }],
  /** Two routers on one path. */
  'two-routers': (told) => [told, bySecond(told)],
  /** Asymmetric routing: outbound and inbound traffic pass different routers. */
  'two-ways': (told) => [isOfSite(told.record.addresses.subarray(0, 16)) ? bySecond(told) : told],
  'no-flags': withFlags(undefined),
  'zero-flags': withFlags(0),
  'first-flags': (told) => withFlags(told.firstFlags)(told),
  nat: translating,
} as const satisfies { readonly [name: string]: Quirk };

export type RouterQuirk = keyof typeof ROUTER_QUIRKS;

export const isRouterQuirk = (name: string): name is RouterQuirk =>
  Object.hasOwn(ROUTER_QUIRKS, name);
