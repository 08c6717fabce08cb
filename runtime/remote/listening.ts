/** Where a node listens. */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Nodes } from '../spec.ts';

export type Listening = {
  /** The name and value of the address setting, for error messages. */
  readonly setting: string;
  readonly given: string;
  /** The multiaddr to listen on. */
  readonly address: string;
  /** The host name resolves to loopback here, so other machines cannot connect. Debian resolves a machine's own name that way. */
  readonly isHidden: boolean;
};

type Find = (host: string, options: { readonly family: number }) => Promise<{ address: string }>;

/**
 * Resolves a host name in the requested address family, because Node would listen on its first address of any family. A name with no
 * such address is left unresolved, so listening either uses another family or reports the error.
 */
export const listeningOf = async (
  { name, address, listen }: Nodes['all'][number],
  find: Find = lookup,
): Promise<Listening> => {
  const given = listen ?? address;
  const setting = `nodes.${name}.${listen === undefined ? 'address' : 'listen'}`;
  const asGiven = { setting, given, address: given, isHidden: false };
  const [, family, host = '', port] = /^\/dns([46]?)\/([^/]+)\/tcp\/(\d+)$/.exec(given) ?? [];
  if (family === undefined) return asGiven;
  // `/dns` asks for family 0, which is any.
  const found = await find(host, { family: Number(family) }).catch(() => undefined);
  if (found === undefined) return asGiven;
  const isHidden = /^127\.|^::1$/.test(found.address) && !host.includes('localhost');
  const resolved = `/ip${isIP(found.address)}/${found.address}/tcp/${port}`;
  return { setting, given, address: resolved, isHidden };
};
