/**
 * Finds the name servers that a host depends on. Many hosts ask a small resolver of their own on a loopback address, which
 * passes the questions on; the servers that it asks are in files of their own.
 */
import { type Address, formatIp, parseIp } from '#proto/ip.ts';
import { textOf } from './host-files.ts';

/** The name servers behind systemd-resolved, NetworkManager with dnsmasq, and resolvconf with dnsmasq. */
const BEHIND = [
  'run/systemd/resolve/resolv.conf',
  'run/NetworkManager/no-stub-resolv.conf',
  'run/dnsmasq/resolv.conf',
];
/** Where the Kubernetes manifest mounts the node's resolv.conf. The pod's own file names the cluster's name server. */
const OF_NODE = 'run/node/resolv.conf';

export const parseResolvers = (text: string): Address[] =>
  text.split('\n').flatMap((line) => {
    const address = parseIp(/^nameserver\s+(\S+)/.exec(line)?.[1]?.replace(/%.*$/, '') ?? '');
    return address === undefined ? [] : [address];
  });

export const isLoopback = (address: Address): boolean => /^(?:127\.|::1$)/.test(formatIp(address));

/** `netns` may have a file of its own (`ip netns`); it is '' for the namespace of this process. */
export const resolversOf = (root: string, netns: string): readonly Address[] => {
  const named = netns === '' ? undefined : textOf(root, 'etc/netns', netns, 'resolv.conf');
  const own = named ?? textOf(root, 'etc/resolv.conf');
  const texts = [own, ...[OF_NODE, ...BEHIND].map((file) => textOf(root, file))];
  const found = new Map<string, Address>();
  for (const one of texts.flatMap((text) => parseResolvers(text ?? ''))) {
    found.set(formatIp(one), one);
  }
  return [...found.values()];
};
