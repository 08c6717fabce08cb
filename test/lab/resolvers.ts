/**
 * Simulates the log of a resolver that gets all of the lab's DNS queries. Lines from the real
 * programs are in test/kit/traffic/resolver-lines.ts.
 */
import { formatIp } from '#proto/ip.ts';
import { TYPE } from './names.ts';
import type { LabPacket } from './packet.ts';
import { questionIn } from './zeek.ts';

export type Lookup = {
  readonly at: Date;
  readonly client: string;
  readonly port: number;
  readonly name: string;
  readonly type: string;
  readonly isLost: boolean;
};

/** The resolver's address: host 53 in the client's subnet. */
export const resolverOf = (client: string): string => client.replace(/\w+$/, '53');

const TYPES = new Map<number, string>(
  Object.entries(TYPE).map(([name, number]) => [number, name.toUpperCase()]),
);

/** The clients' lookups, sorted by time. A resolver does not log its own upstream queries. */
export const lookupsIn = (packets: readonly LabPacket[]): readonly Lookup[] => {
  const answers = packets.filter((packet) => questionIn(packet) !== undefined);
  const servers = new Set(answers.map(({ from }) => formatIp(from)));
  return answers
    .toSorted((one, other) => one.timeUs - other.timeUs)
    .map((packet) => {
      const { query, qtype, rcode } = questionIn(packet)!;
      return {
        ...{ at: new Date(packet.timeUs / 1e3), client: formatIp(packet.to), name: query },
        ...{
          port: packet.toPort ?? 0,
          type: TYPES.get(qtype) ?? `TYPE${qtype}`,
          isLost: rcode === 3,
        },
      };
    })
    .filter(({ client }) => !servers.has(client));
};

/** Formats a time like `Dec  7 00:33:30`, in the local time zone. */
export const syslogTime = (at: Date): string =>
  `${at.toDateString().slice(4, 8)}${String(at.getDate()).padStart(2)} ${at.toTimeString().slice(0, 8)}`;

const dnsmasq = ({ client, name, type, isLost }: Lookup): readonly string[] => [
  `query[${type}] ${name} from ${client}`,
  `forwarded ${name} to 192.0.2.53`,
  `reply ${name} is ${isLost ? 'NXDOMAIN' : '192.0.2.1'}`,
];

const unbound = ({ at, client, name, type }: Lookup): string =>
  `[${Math.floor(at.getTime() / 1e3)}] unbound[247:0] info: ${client} ${name}. ${type} IN`;

const unboundReply = (one: Lookup): string =>
  `${unbound(one)} ${one.isLost ? 'NXDOMAIN' : 'NOERROR'} 0.000782 0 60`;

const remoteOf = ({ client, port }: Pick<Lookup, 'client' | 'port'>): string =>
  `${client.includes(':') ? `[${client}]` : client}:${port}`;

export const RESOLVER_LOGS = {
  dnsmasq: (one) => dnsmasq(one).map((words) => `${syslogTime(one.at)} dnsmasq[98]: ${words}`),
  'dnsmasq with extra, in syslog': (one, number) => [
    ...dnsmasq(one).map(
      (words) =>
        `${one.at.toISOString()} gw dnsmasq[98]: ${number} ${one.client}/${one.port} ${words}`,
    ),
    `${one.at.toISOString()} gw dnsmasq-dhcp[98]: DHCPREQUEST(eth0) ${one.client} 02:00:00:00:00:01`,
  ],
  'Unbound with both': (one) => [unbound(one), unboundReply(one)],
  'Unbound with replies': (one) => [unboundReply(one)],
  'Unbound with queries': (one) => [unbound(one)],
  BIND: ({ at, client, port, name, type }) => [
    `${at.toISOString()} client @0x7f520b0cf098 ${client}#${port} (${name}): query: ${name} IN ${type} +E(0)K (${resolverOf(client)})`,
  ],
  'CoreDNS in a pod': ({ at, name, type, isLost, ...from }, number) => [
    `${at.toISOString()} stdout F [INFO] ${remoteOf(from)} - ${number % 65_536} ` +
      `"${type} IN ${name}. udp 56 false 1232" ${isLost ? 'NXDOMAIN' : 'NOERROR'} qr,rd,ra 64 0.000736649s`,
  ],
  'PowerDNS Recursor in the syslog format of RFC 5424': ({ at, name, type, isLost, ...from }) => [
    `<30>1 ${at.toISOString()} gw pdns_recursor 98 - - msg="Answer" ts="${at.getTime() / 1e3}" proto="udp" ` +
      `qname="${name}" qtype="${type}" rcode="${isLost ? 3 : 0}" rd="1" remote="${remoteOf(from)}"`,
  ],
  'Unbound in Docker': (one) => [
    JSON.stringify({ log: `${unboundReply(one)}\n`, stream: 'stderr', time: one.at }),
  ],
} satisfies { readonly [log: string]: (one: Lookup, number: number) => readonly string[] };

export type ResolverLog = keyof typeof RESOLVER_LOGS;

export const resolverLogOf = (log: ResolverLog, lookups: readonly Lookup[]): string =>
  lookups
    .flatMap((one, number) => RESOLVER_LOGS[log](one, number))
    .map((line) => `${line}\n`)
    .join('');
