/** Texts for the names in payloads and evidence. A name without one, as in an operator's own rule, is shown as it is. */

import type { Intrusion } from '#proto/intrusions.ts';
import { lookupTable } from '#proto/lookup-table.ts';
import { figure } from './figures.ts';
import { habitWords } from './habit-words.ts';

/** What the rules recognise in single segments. `(s)` marks a plural: one of these is enough for a report. */
const INTRUSION_WORDS: { readonly [kind in Intrusion]: string } & {
  readonly [name: string]: string;
} = {
  lookups: 'HTTP request(s) with a JNDI injection (Log4Shell)',
  commands: 'request(s) with a command injection, or answered with command output',
  traversals:
    'attempt(s) to read protected data (path traversal, XXE, SSRF, Heartbleed and the like)',
  queries: 'request(s) with an SQL injection',
  scripts: 'HTTP request(s) with cross-site scripting (XSS)',
  programs:
    'attempt(s) at code execution or another exploit (web shell, SMB or RPC exploit, WPAD spoofing and the like)',
  oddities: 'suspicious request(s) or LLMNR/NetBIOS name claim(s) that may be harmless',
  callouts: 'connection(s) from the server to a new peer right after a suspicious request',
  loads: 'LDAP response(s) telling this host to load remote code',
  shells: 'outgoing connection(s) in which this host presents a shell (reverse shell)',
  exploitSigns:
    'sign(s) of exploitation (suspicious requests, name poisoning, or connections that followed)',
};

/** Statistics that the packaged rules count. All flow rules count `flows`, so their keys include the rule's name. */
const STATISTICS = lookupTable<string>({
  halfOpen: 'half-open connections',
  synPerHandshake: 'SYN packets per completed handshake',
  strays: 'packets that belong to no connection',
  tcpStrays: 'packets that belong to no connection',
  unansweredUdp: 'unanswered UDP packets',
  unasked: 'unsolicited packets',
  icmpPackets: 'ICMP packets',
  arpMessages: 'ARP messages above the normal rate',
  reflectedPackets: 'unsolicited responses from UDP services (reflection)',
  fragments: 'IP fragments',
  distinctPeers: 'distinct hosts',
  requests: 'HTTP or TLS requests',
  homeRequests: 'requests for the home page of a web server',
  pages: 'HTML pages served',
  botPages: 'requests from clients that ask only for pages (at most six a second of each)',
  botConnections: 'connections from clients that send no data (at most six a second of each)',
  repeatedRequests: 'requests from clients that each repeat one request',
  bareKeys: 'TLS connections closed after little more than the handshake',
  lostNames: 'NXDOMAIN responses for new names',
  heldConnections: 'idle connections held open without data',
  silentConnections: 'completed connections without data',
  questions: 'DNS queries',
  swollenEchoes: 'ICMP echo replies larger than their requests',
  refusedRequests: 'distinct HTTP requests that got an error response',
  webConnections: 'connections to a web service',
  stalls: 'stalled connections (slow requests or slow reads)',
  splitRequests: 'HTTP or TLS requests per server',
  splitWebConnections: 'connections per web server',
  splitHeldConnections: 'idle connections held open per server',
  splitQuestions: 'DNS queries per server',
  splitStalls: 'stalled connections per server',
  slowRequests: 'slow HTTP requests that remain unfinished',
  abandoned: 'connections whose client never acknowledged that the server closed them',
  failedPortsPerPeer: 'ports per host probed without success',
  failedTcpPeersPerPort: 'hosts per TCP port probed without success',
  soughtPeersPerPort: 'hosts per TCP port probed without success',
  failedPeersOfTopPort: 'hosts probed on the same port without success',
  soughtPeersAside: 'hosts probed on one port without success, beside heavy traffic to one host',
  sweptPeersPerPort: 'hosts probed on the same few ports without success (not TCP)',
  failedDatagramPeersOfTopPort: 'hosts probed on the same port without success (not TCP)',
  oddFlags: 'TCP packet(s) with an invalid combination of flags',
  fatalPackets: 'packet(s) crafted to crash the target (LAND or WinNuke)',
  probes: 'connections opened and then reset without data',
  authSessions: 'failed logins or short login sessions',
  guesses: 'failed logins with different credentials, or short SSH and remote desktop sessions',
  flows: 'flows',
  'slow_dos.flows': 'long connections with little data from the client and none from the server',
  ...INTRUSION_WORDS,
});

/** Dimensions in which a host is compared with its baseline. */
const DIMENSIONS = lookupTable<string>({
  packets: 'packets',
  bytes: 'bytes',
  flows: 'flows',
  distinctPeers: 'number of peers',
  distinctPorts: 'number of ports',
  unanswered: 'unanswered or unsolicited traffic',
  refusedLogins: 'failed logins',
  entropyPeer: 'entropy of peers',
  entropyLength: 'entropy of packet lengths',
});

/** Counts that `math` judges without a baseline. */
const WALKS = lookupTable<string>({
  failures: 'more failed connection attempts than successful ones',
  refusedLogins: 'failed logins or short login sessions',
  unusedConnections: 'completed connections without data',
  repeatedRequests: 'similar requests with responses of one size',
  waitingConnections: 'connections with requests that do not end',
});

/** Why a committed anomaly led to no policy, by code. */
export const SUPPRESSED_WORDS = lookupTable<string>({
  payload: 'its payload is not a valid detection',
  'low-confidence': 'the confidence is below the minimum that the genesis sets for a policy',
  'low-severity': 'the severity is below 3',
  'no-template': 'this threat has no automatic policy, so an operator has to decide',
  'no-address': 'there is no single address that a policy could name',
  active: 'a policy with the same target and action was already in force',
  'never-block': 'the target is in a network that must never be blocked',
  allowed: 'an operator has allowed the address',
});

export type Reason = { readonly feature: string; readonly value: number; readonly limit: number };

export type ReasonWords = {
  readonly text: string;
  /** False if the reason only describes what was seen; its `limit` is then a typical value, or unused. */
  readonly isLimit: boolean;
};

const compared = ({ value, limit }: Reason): string => {
  const times = value / limit;
  const multiple = times >= 1.05 && Number.isFinite(times) ? `, ${figure(times)} times that` : '';
  return `limit ${figure(limit)}${multiple}`;
};

/** The text for one reason of an engine. */
export const reasonWords = (engine: string, reason: Reason): ReasonWords => {
  const { feature, value, limit } = reason;
  const dot = feature.indexOf('.');
  const [before, after] = [feature.slice(0, Math.max(0, dot)), feature.slice(dot + 1)];
  if (engine === 'ml') {
    if (before !== 'ml') {
      const text = `${feature} is ${figure(value)}; the typical value for benign flows is ${figure(limit)}`;
      return { text, isLimit: false };
    }
    const text = `model ${after} scores ${figure(value)}; its threshold for an attack is ${figure(limit)}`;
    return { text, isLimit: true };
  }
  if (engine === 'math' && before === 'habit') return habitWords(after, value, limit);
  const held = compared(reason);
  if (engine === 'math') {
    const what = DIMENSIONS[after] ?? after;
    const texts = lookupTable<string>({
      ewma: `${what}: ${figure(value)} standard deviations above the baseline`,
      cusum: `${what}: persistently above the baseline, by a cumulative ${figure(value)} standard deviations`,
      shift: `${what}: ${figure(value)} standard deviations from the baseline`,
      walk: `${figure(value)} ${WALKS[after] ?? after}`,
    });
    const name = feature === 'mahalanobis' ? 'the Mahalanobis distance from the baseline' : feature;
    return { text: `${texts[before] ?? `${name} is ${figure(value)}`} (${held})`, isLimit: true };
  }
  const rule = before === '' ? '' : `rule ${before}: `;
  const counted = `${STATISTICS[feature] ?? STATISTICS[after] ?? after}`.replaceAll(
    '(s)',
    value === 1 ? '' : 's',
  );
  return { text: `${rule}${figure(value)} ${counted} (${held})`, isLimit: true };
};
