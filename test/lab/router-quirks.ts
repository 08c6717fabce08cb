/** Routers that tell their flows otherwise than docs/sources.md asks for: what becomes of each record. */
import { isPrivateAt } from '#proto/private-networks.ts';
import type { Export } from './router.ts';
import { address } from './scene.ts';

type Quirk = (told: Export) => readonly Export[];

const withFlags =
  (flags: number | undefined): Quirk =>
  (told) => [{ ...told, record: { ...told.record, forward: { ...told.record.forward, flags } } }];

const PUBLIC_ADDRESS = address('81.2.69.160');

/** It is the NAT as well, and names each packet as it has come in: what goes to the own network by its public address. */
const translating: Quirk = (told) => {
  const addresses = Uint8Array.from(told.record.addresses);
  const view = new DataView(addresses.buffer);
  if (isPrivateAt(view, 0) || !isPrivateAt(view, 16)) return [told];
  addresses.set(PUBLIC_ADDRESS, 16);
  return [{ ...told, record: { ...told.record, addresses } }];
};

export const ROUTER_QUIRKS = {
  /** Where a packet comes in and where it leaves, each with a cache of its own. */
  twice: (told) => [told, { ...told, atUs: told.atUs + 700_000 }],
  'no-flags': withFlags(undefined),
  'zero-flags': withFlags(0),
  'first-flags': (told) => withFlags(told.firstFlags)(told),
  nat: translating,
} as const satisfies { readonly [name: string]: Quirk };

export type RouterQuirk = keyof typeof ROUTER_QUIRKS;

export const isRouterQuirk = (name: string): name is RouterQuirk =>
  Object.hasOwn(ROUTER_QUIRKS, name);
