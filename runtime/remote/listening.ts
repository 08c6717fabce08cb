/** Where a node listens. */
import { lookup } from 'node:dns/promises';
import type { Nodes } from '../spec.ts';

export type Listening = {
  /** For messages: the setting that says where, and its value. */
  readonly setting: string;
  readonly given: string;
  /** The multiaddr to listen on. */
  readonly address: string;
  /** A name that others are to reach leads to this machine's loopback here, as the machine's own name does in Debian. */
  readonly isHidden: boolean;
};

type Find = (host: string, options: { readonly family: number }) => Promise<{ address: string }>;

/**
 * Node would listen on the first address of a name, of whichever family. A name without one of the family that is asked for is
 * left as it is: listening on it then takes another one, or says that there is none.
 */
export const listeningOf = async (
  { name, address, listen }: Nodes['all'][number],
  find: Find = lookup,
): Promise<Listening> => {
  const given = listen ?? address;
  const setting = `nodes.${name}.${listen === undefined ? 'address' : 'listen'}`;
  const asGiven = { setting, given, address: given, isHidden: false };
  const [, family, host = '', port] = /^\/dns([46])\/([^/]+)\/tcp\/(\d+)$/.exec(given) ?? [];
  if (family === undefined) return asGiven;
  const found = await find(host, { family: Number(family) }).catch(() => undefined);
  if (found === undefined) return asGiven;
  const isHidden = /^127\.|^::1$/.test(found.address) && !host.includes('localhost');
  return { setting, given, address: `/ip${family}/${found.address}/tcp/${port}`, isHidden };
};
