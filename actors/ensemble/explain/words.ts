/** Names of the formats in plain words. A name that is not here, of a rule of the operator's own, is shown as it is. */
import type { Intrusion } from '#proto/intrusions.ts';
import { figure } from './figures.ts';
import { habitWords } from './habit-words.ts';

export const THREAT_WORDS: { readonly [threat: string]: string } = {
  ddos: 'denial of service from many sources',
  dos: 'denial of service',
  port_scan: 'port scan',
  brute_force: 'password guessing',
  malware_c2: 'intrusion, or command and control',
  data_exfil: 'data exfiltration',
  anomaly: 'unusual behaviour without a name',
};

/** What the rules know from single segments. */
const INTRUSION_WORDS: { readonly [kind in Intrusion]: string } & {
  readonly [name: string]: string;
} = {
  lookups: 'web requests that would have the server load a program (JNDI)',
  commands: 'requests with commands for the system of the server',
  traversals: 'requests for what the server should not hand out',
  queries: 'web requests that would change a question to the database (SQL injection)',
  scripts: 'web requests that would show a script to other visitors (XSS)',
  programs:
    'requests that would have a program run that came with them, or a claim to be the proxy',
  oddities: 'requests with words that attacks have, or names that the host claims',
  callouts: 'connections of the server to strangers, right after such a request',
  loads: 'answers of a directory (LDAP) that tell this host to load a program',
  shells: 'connections in which this host offers a command line to whom it has called',
  exploitSigns: 'requests or claims as intruders make them, and what followed',
};

/** Statistics that the rules of the package count. */
const STATISTICS: { readonly [name: string]: string } = {
  halfOpen: 'connections begun and not completed',
  synPerHandshake: 'connections begun for each one completed',
  strays: 'packets of no known connection',
  tcpStrays: 'packets of no known connection',
  unansweredUdp: 'UDP packets without an answer',
  unasked: 'packets that the target has no use for',
  icmpPackets: 'ICMP packets',
  arpMessages: 'ARP messages beyond what a network needs',
  reflectedPackets: 'answers of UDP services that nobody had asked',
  fragments: 'fragments of packets',
  distinctPeers: 'hosts',
  requests: 'web requests',
  homeRequests: 'requests for the home page of a web server',
  pages: 'web pages handed out',
  bareKeys: 'connections over TLS in which hardly more than keys was exchanged',
  lostNames: 'questions for new names that do not exist',
  heldConnections: 'connections kept open in which nothing was said',
  silentConnections: 'connections completed in which nothing was said',
  questions: 'questions for names',
  swollenEchoes: 'answers to pings that had more in them',
  refusedRequests: 'different web requests that the server refused',
  webConnections: 'connections to a web service',
  stalls: 'connections that keep the server waiting',
  slowRequests: 'web requests that do not end',
  abandoned: 'connections whose client never noticed that they were closed',
  failedPortsPerPeer: 'ports of one host tried in vain',
  failedTcpPeersPerPort: 'hosts tried in vain at the same port',
  soughtPeersPerPort: 'hosts tried in vain at the same port',
  failedPeersOfTopPort: 'hosts tried in vain at the same port',
  failedDatagramPeersOfTopPort: 'hosts tried in vain at the same port of UDP',
  oddFlags: 'TCP packets with flags that no system sends',
  fatalPackets: 'packets made to bring their receiver down',
  probes: 'connections opened and reset without a word',
  authSessions: 'logins that were refused or led nowhere',
  guesses: 'different logins and sessions that led nowhere',
  flows: 'flows of the kind that the rule counts',
  ...INTRUSION_WORDS,
};

/** Dimensions in which a host is compared with its own past. */
const DIMENSIONS: { readonly [name: string]: string } = {
  packets: 'packets',
  bytes: 'bytes',
  flows: 'flows',
  distinctPeers: 'number of peers',
  distinctPorts: 'number of ports',
  unanswered: 'attempts without an answer',
  refusedLogins: 'refused logins',
  entropyPeer: 'spread over peers',
  entropyLength: 'spread of packet lengths',
};

/** How the attempts of a host end. */
const WALKS: { readonly [name: string]: string } = {
  failures: 'attempts that failed, less those that succeeded',
  refusedLogins: 'logins that were refused or led nowhere',
  unusedConnections: 'connections opened and never used',
  repeatedRequests: 'requests that were alike and got answers of one size',
  waitingConnections: 'connections that keep a server waiting',
};

/** Codes of why a committed anomaly led to no policy. */
export const SUPPRESSED_WORDS: { readonly [code: string]: string } = {
  payload: 'its content is not that of a detection',
  'low-confidence': 'the confidence is below what the genesis demands for a policy',
  'low-severity': 'the severity is below 3',
  'no-template': 'for such a threat a person has to decide',
  'no-address': 'there is no single address that a policy could name',
  active: 'a policy for the same target and action was in force already',
  'never-block': 'the target is in a network that must never be blocked',
  allowed: 'an operator lets the address through',
};

export type Reason = { readonly feature: string; readonly value: number; readonly limit: number };

export type ReasonWords = {
  readonly text: string;
  /** False for what only describes a flow: its `limit` is what ordinary flows have. */
  readonly isLimit: boolean;
};

const compared = ({ value, limit }: Reason): string => {
  const times = value / limit;
  const multiple = times >= 1.05 && Number.isFinite(times) ? `, ${figure(times)} times that` : '';
  return `limit ${figure(limit)}${multiple}`;
};

/** What an engine judged by, from the name that it gives its reason. */
export const reasonWords = (engine: string, reason: Reason): ReasonWords => {
  const { feature, value, limit } = reason;
  const dot = feature.indexOf('.');
  const [before, after] = [feature.slice(0, Math.max(0, dot)), feature.slice(dot + 1)];
  if (engine === 'ml') {
    if (before !== 'ml') {
      const text = `${feature} is ${figure(value)}; ordinary flows have ${figure(limit)}`;
      return { text, isLimit: false };
    }
    const text = `model ${after} gives ${figure(value)}; it calls it an attack from ${figure(limit)}`;
    return { text, isLimit: true };
  }
  if (engine === 'math' && before === 'habit') return habitWords(after, value, limit);
  const held = compared(reason);
  if (engine === 'math') {
    const what = DIMENSIONS[after] ?? after;
    const texts: { readonly [method: string]: string } = {
      ewma: `${what}: ${figure(value)} deviations from the past of this host`,
      cusum: `${what}: for some time above the past of this host, ${figure(value)} deviations in all`,
      shift: `${what}: ${figure(value)} deviations from the past of this host`,
      walk: `${figure(value)} ${WALKS[after] ?? after}`,
    };
    return {
      text: `${texts[before] ?? `${feature} is ${figure(value)}`} (${held})`,
      isLimit: true,
    };
  }
  const rule = before === '' ? '' : `rule ${before}: `;
  return { text: `${rule}${figure(value)} ${STATISTICS[after] ?? after} (${held})`, isLimit: true };
};
