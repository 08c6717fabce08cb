/** Explains why a node cannot listen or cannot reach a peer, using the names and settings of the topology. */
import type { Stranger } from '../p2p/host.ts';
import type { Nodes } from '../spec.ts';
import type { Listening } from './listening.ts';

type Node = Nodes['all'][number];

/** The code of a system error, within libp2p's message. */
export const SYSTEM_CODE = /\bE[A-Z_]{4,}\b/;

const causesOf = (me: string, setting: string): { readonly [code: string]: string } => ({
  EADDRINUSE: `the port is in use; stop what listens there, or change ${setting}`,
  EADDRNOTAVAIL: `this machine has no such address; start the node on the machine that has it, or change ${setting}. Behind NAT or a proxy, set nodes.${me}.listen`,
  EACCES: `this user may not use the port; choose one from 1024 on in ${setting}`,
  ENOTFOUND: `the name of the host is not known; correct ${setting}`,
});

/** True for what libp2p throws when it cannot read the address of its node, or listen on it. */
export const isOfAddress = ({ name }: Error): boolean =>
  ['UnsupportedListenAddressesError', 'ValidationError', 'InvalidMultiaddrError'].includes(name);

/** Extracts the system error from libp2p's message, which keeps it only as text among advice that our users cannot apply. */
export const listenError = (
  me: string,
  { setting, given, address }: Listening,
  fault: Error,
): Error => {
  const line = fault.message.split('\n').find((one) => one.includes(`${address}: `));
  const said = line?.replace(`${address}: `, '').replace('Error: ', '').trim() ?? fault.message;
  const code = SYSTEM_CODE.exec(said)?.[0];
  const cause = causesOf(me, setting)[code ?? ''] ?? `${said}; check ${setting}`;
  const where = code === undefined ? given : `${given} (${code})`;
  const error = new Error(`the node ${me} cannot listen on ${where}: ${cause}`, { cause: fault });
  error.name = 'ListenError';
  return error;
};

const NO_ANSWER = 'nothing answers there; check its machine and the firewalls between';
const SILENT =
  'it has connected but sends nothing; it may be frozen or cut off, or talk to another process with the key of this node';
const NO_NAME = 'the name of the host is not known';
const NO_ROUTE = 'there is no route to it';
const DIAL_CAUSES: { readonly [code: string]: string } = {
  ECONNREFUSED: 'nothing listens there, or a firewall refuses the connection',
  ENOTFOUND: NO_NAME,
  EAI_AGAIN: `${NO_NAME}, because no name server answers`,
  EHOSTUNREACH: NO_ROUTE,
  ENETUNREACH: NO_ROUTE,
  ETIMEDOUT: NO_ANSWER,
};

const handshakeText = (why: string): string =>
  `the handshake fails (${why}); the other node may not know this node's key, it may have too many files open, or the port belongs to another program or to a proxy whose node is down`;

const SINCE = {
  start: 'yet',
  restart: 'since the network thread restarted,',
  loss: 'since its connection was lost,',
} as const;

/** The event after which a node has not been reached. */
export type Since = keyof typeof SINCE;

/** `fault` is the error of the last attempt, or undefined while the first attempt is in progress. */
export const notReachedText = (
  { name, address }: Node,
  fault: unknown,
  since: Since = 'start',
): string => {
  const start = `${name} has not been reached ${SINCE[since]} at ${address}`;
  if (fault === undefined) return start;
  // libp2p throws the event itself if the connection closes while a stream opens, as it does when this node's key is refused.
  if (!(fault instanceof Error)) return `${start}: ${handshakeText('the connection is closed')}`;
  if (fault.name === 'TimeoutError' || fault.name === 'AbortError') return `${start}: ${NO_ANSWER}`;
  if (fault.message === 'silent') return `${start}: ${SILENT}`;
  const { code = '' } = fault as NodeJS.ErrnoException;
  const cause = DIAL_CAUSES[code];
  if (cause !== undefined) return `${start} (${code}): ${cause}`;
  return `${start}: ${handshakeText(fault.message)}`;
};

/** Logs once why each overdue node has not been reached, as soon as a connection attempt reveals the reason. */
export class Absences {
  private readonly faults = new Map<string, unknown>();
  private readonly unexplained = new Map<string, Node>();
  private readonly warn: (text: string) => void;
  /** An earlier network thread may have been connected to the others for long. */
  private readonly since: Since;
  /** A problem with this node's own address that has not been logged yet. */
  private own: string | undefined;

  constructor(
    me: string,
    { given, address, isHidden }: Listening,
    isRestarted: boolean,
    warn: (text: string) => void,
  ) {
    this.since = isRestarted ? 'restart' : 'start';
    this.warn = warn;
    const cause = `${given} is ${address} on its own machine; set nodes.${me}.listen`;
    this.own = isHidden ? `other machines cannot reach ${me}, because ${cause}` : undefined;
  }

  failed(name: string, fault: unknown): void {
    this.faults.set(name, fault);
    const node = this.unexplained.get(name);
    if (this.unexplained.delete(name)) this.warn(notReachedText(node!, fault, this.since));
  }

  missed(node: Node): void {
    if (!this.faults.has(node.name)) this.unexplained.set(node.name, node);
    this.warn(notReachedText(node, this.faults.get(node.name), this.since));
    if (this.own !== undefined) this.warn(this.own);
    this.own = undefined;
  }
}

/** The peer's key is unknown, so its host is the only hint at which node it may be. */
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

export const duplicateText = (name: string): string =>
  `two processes run as ${name}; the second one is not served until the first has ended`;

export const otherKeyText = ({ id, address }: { id: string; address: string }): string =>
  `${id} is refused: the node at ${address} has another key than nodes.${id}.key; correct the key or the address`;
