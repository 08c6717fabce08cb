/** Puts into words why a node cannot listen or refuses another one, with the names and settings of the topology. */
import type { Stranger } from '../p2p/host.ts';
import type { Nodes } from '../spec.ts';

type Node = Nodes['all'][number];

const CODE = /\bE[A-Z_]{4,}\b/;

const causesOf = (setting: string): { readonly [code: string]: string } => ({
  EADDRINUSE: `the port is in use; stop what listens there, or change ${setting}`,
  EADDRNOTAVAIL: `this machine has no such address; start the node on the machine that has it, or change ${setting}`,
  EACCES: `this user may not use the port; choose one from 1024 on in ${setting}`,
  ENOTFOUND: `the name of the host is not known; correct ${setting}`,
});

/** True for what libp2p throws when it cannot read the address of its node, or listen on it. */
export const isOfAddress = ({ name }: Error): boolean =>
  ['UnsupportedListenAddressesError', 'ValidationError', 'InvalidMultiaddrError'].includes(name);

/** libp2p keeps nothing of the system's error but its text, among lines of advice that a program cannot follow. */
export const listenError = (me: string, address: string, fault: Error): Error => {
  const setting = `nodes.${me}.address`;
  const line = fault.message.split('\n').find((one) => one.includes(`${address}: `));
  const said = line?.replace(`${address}: `, '').replace('Error: ', '').trim() ?? fault.message;
  const code = CODE.exec(said)?.[0];
  const cause = causesOf(setting)[code ?? ''] ?? `${said}; check ${setting}`;
  const where = code === undefined ? address : `${address} (${code})`;
  const error = new Error(`the node ${me} cannot listen on ${where}: ${cause}`, { cause: fault });
  error.name = 'ListenError';
  return error;
};

/** Its key is nobody's, so only the host that it comes from can say who it may be. */
export const strangerText = (
  peerId: string,
  { host, key }: Stranger,
  others: readonly Node[],
): string => {
  const names = others.flatMap(({ name, address }) => (address.split('/')[2] === host ? name : []));
  const from = names.length === 0 ? host : `${host}, the host of ${names.join(' and ')},`;
  const remedy = names.length === 0 ? '' : '; if it is one of your nodes, put that key into nodes';
  return `a node is refused whose key is not among those in nodes: it comes from ${from} with the key ${key} (its peer id is ${peerId})${remedy}`;
};

export const otherKeyText = ({ id, address }: { id: string; address: string }): string =>
  `${id} is refused: the node at ${address} has another key than nodes.${id}.key; correct the key or the address`;
