/** Texts for the reasons that `math` gives for habits: behaviour that takes minutes to days to show. */
import { lookupTable } from '#proto/lookup-table.ts';
import { DOUBT_WORDS } from './doubt-words.ts';
import { figure, lasting, percent } from './figures.ts';
import { forestWords } from './forest-words.ts';
import { volumeWords } from './volume-words.ts';

type Words = {
  readonly text: (value: number) => string;
  /** Formats the limit. Without it, the reason only describes what was seen. */
  readonly limit?: (value: number) => string;
  /** The habit counts the hosts that a source has contacted. The evidence has only the flows that reached the limit. */
  readonly countsPeers?: true;
};

const megabytes = (bytes: number): string => `${figure(bytes / 1e6)} MB`;
const times = (value: number): string => `${figure(value)} times`;

const HABITS = lookupTable<Words>({
  calls: {
    text: (n) => `${figure(n)} regular connections to the same address (beaconing)`,
    limit: figure,
  },
  gapSeconds: { text: (s) => `the median interval between them is ${lasting(s * 1000)}` },
  gapSpread: {
    text: (share) => `the intervals vary by ${percent(share)}`,
    limit: percent,
  },
  sizeSpread: { text: (share) => `the sizes vary by ${percent(share)}`, limit: percent },
  uploadBytes: {
    text: (bytes) => `${megabytes(bytes)} uploaded to one external network within two hours`,
    limit: megabytes,
  },
  uploadPerPast: {
    text: (n) => `${times(n)} the host's largest hourly upload in its recent history`,
    limit: times,
  },
  uploadPerDownload: { text: (n) => `${times(n)} as much as it received from there`, limit: times },
  administered: {
    text: (n) =>
      `${figure(n)} new hosts contacted on administration ports (SSH, RDP, SMB and others) within an hour`,
    limit: figure,
    countsPeers: true,
  },
  nameBytes: {
    text: (bytes) =>
      `${figure(bytes)} characters in new DNS names under one domain within an hour, as in a DNS tunnel`,
    limit: figure,
  },
  answerBytes: {
    text: (bytes) =>
      `${figure(bytes)} bytes in DNS responses for new names under one domain within an hour, as in a DNS tunnel`,
    limit: figure,
  },
  unusualQuestions: { text: (share) => `${percent(share)} of the queries have rare record types` },
  lostDomains: {
    text: (n) =>
      `${figure(n)} nonexistent domains (NXDOMAIN) looked up within an hour, as by a DGA`,
    limit: figure,
  },
  lostShare: {
    text: (share) => `${percent(share)} of the domains that the host looked up do not exist`,
  },
  'suspect.callbacks': {
    text: () => 'the host was already suspected of beaconing, a DNS tunnel or a DGA',
  },
  'suspect.guessedPasswords': {
    text: () => 'the host had been the target of password guessing before',
  },
  madeUpAddresses: {
    text: (n) =>
      `the host posted data to ${figure(n)} random-looking URL ${n === 1 ? 'path' : 'paths'}`,
  },
  numberedServer: { text: () => 'the server was contacted by IP address, not by name' },
  oddPort: { text: () => 'the server listens on a port that is unusual for HTTP' },
  disguisedProgram: {
    text: () => 'an executable was downloaded under the name of a page, an image or a folder',
  },
  numberedProgram: {
    text: () => 'an executable or script was requested from a server contacted by IP address',
  },
  pushedProgram: {
    text: () =>
      'the server sent a large payload before the client had sent anything, as when malware is staged',
  },
  blindReports: {
    text: (value) =>
      `the host posted data to the server ${value} times, and fetched hardly anything from it`,
  },
  hiddenChat: {
    text: () =>
      'the host used IRC on a non-IRC port, or with a nickname that numbers the machine as bots do',
  },
  herdedOrders: {
    text: () =>
      'the connection carried a botnet command or a shell command, as a C2 server sends them',
  },
  slowGuesses: { text: (n) => `${figure(n)} failed logins within an hour`, limit: figure },
  alikeSessions: {
    text: (n) =>
      `${figure(n)} short sessions of nearly the same size, which suggests failed logins`,
    limit: figure,
  },
  loginSurge: {
    text: (n) =>
      `${figure(n)} failed logins of many clients within a minute, far more than this server usually has`,
    limit: figure,
  },
  slowSurge: {
    text: (n) =>
      `${figure(n)} slow requests of many clients within a minute, far more than this server usually has`,
    limit: figure,
  },
  herdLogins: { text: (n) => `${figure(n)} failed logins within an hour`, limit: figure },
  herdMembers: {
    text: (n) => `at least ${figure(n)} external hosts connected to that login port`,
    limit: figure,
  },
  persistentLogins: {
    text: (n) => `${figure(n)} failed logins within ten minutes`,
    limit: figure,
  },
  lookedAt: {
    text: (n) =>
      `${figure(n)} hosts contacted on the same port within ten minutes and sent almost no data (a banner sweep)`,
    limit: figure,
    countsPeers: true,
  },
  portsInVain: {
    text: (n) => `${figure(n)} ports of one host probed without success within an hour`,
    limit: figure,
  },
  rotatedProbes: {
    text: (n) =>
      `${figure(n)} ports or hosts probed without success from changing addresses of one IPv6 /64`,
    limit: figure,
    countsPeers: true,
  },
  copiedDirectory: {
    text: (bytes) =>
      `${figure(bytes / 1000)} KB of directory replication went to a host that is not known as a domain controller (DCSync)`,
  },
  ticketsAtOnce: {
    text: (n) => `${figure(n)} Kerberos tickets obtained within ten seconds, as in Kerberoasting`,
    limit: figure,
  },
  chainedLogins: {
    text: (n) =>
      `${figure(n)} overlapping remote sessions lead from one machine to the next (chained logins)`,
    countsPeers: true,
  },
  censusHosts: {
    text: (n) =>
      `after a large LDAP read, the host made short SMB connections to ${figure(n)} hosts (domain enumeration)`,
    limit: figure,
    countsPeers: true,
  },
  toldMachine: {
    text: () =>
      'the host sent details of its system in plain text, such as computer name, user and operating system',
  },
  samePage: {
    text: (n) =>
      `${figure(n)} servers got the same kind of opaque or encoded HTTP request within an hour (C2 among decoys)`,
    limit: figure,
    countsPeers: true,
  },
  adminShares: {
    text: (n) => `administrative shares (C$, ADMIN$) opened on ${figure(n)} hosts within an hour`,
    limit: figure,
    countsPeers: true,
  },
  plantedProgram: { text: () => 'an executable was copied to an administrative share' },
  afterProgram: {
    text: () =>
      'within 15 minutes of downloading an executable, the host used an unknown protocol with an external host',
  },
  remoteShell: {
    text: () => 'a WinRM login used a password, and addressed the host by IP address',
  },
  tinyPulses: {
    text: (n) => `${figure(n)} messages of a few bytes each kept an otherwise idle connection open`,
    limit: figure,
  },
  obeyedOrders: {
    text: (n) =>
      `the server sent first after ${figure(n)} pauses and the host responded, as under remote control`,
    limit: figure,
  },
  strangeKeys: {
    text: (n) =>
      `${figure(n)} short TLS connections to a server whose certificate appears to be untrusted`,
    limit: figure,
  },
  namelessServer: { text: () => 'the client sent no server name (SNI)' },
  oddTlsPort: { text: () => 'the server listens on a port that is unusual for TLS' },
  sameAnswers: {
    text: (n) => `${figure(n)} HTTP requests got responses of the same length`,
    limit: figure,
  },
  askedPaths: {
    text: (n) => `they went to ${figure(n)} URL paths, and not in the fixed rounds of a monitor`,
    limit: figure,
  },
  controlSigns: {
    text: (n) => `${figure(n)} points for remote execution between the two hosts`,
    limit: figure,
  },
  broughtFile: { text: () => 'a file was copied to a share (SMB)' },
  askedServices: { text: () => 'services or scheduled tasks were accessed remotely (RPC)' },
  ranMethod: { text: () => 'a WMI method was called remotely' },
  ranOnce: { text: () => 'there were at most three such calls, as in interactive use' },
  leftObject: { text: () => 'a service, a scheduled task or a WMI object was created remotely' },
  calledBack: { text: () => 'the target then opened a connection back' },
  strangeNetworks: {
    text: (n) =>
      `${figure(n)} external networks probed on login ports without a response within ten minutes (worm scanning)`,
    limit: figure,
    countsPeers: true,
  },
  doubts: {
    text: (n) => `${figure(n)} points for signs that the server is a C2 server`,
    limit: figure,
  },
  theftDoubts: {
    text: (n) => `${figure(n)} points for signs of data exfiltration`,
    limit: figure,
  },
  swarm: {
    text: (n) =>
      `${figure(n)} external hosts contacted over UDP in an unknown protocol, and many did not respond, as in a P2P botnet`,
    limit: figure,
    countsPeers: true,
  },
  mailServers: {
    text: (n) =>
      `the host sent mail to servers in ${figure(n)} networks within an hour, and does not behave like a mail server`,
    limit: figure,
    countsPeers: true,
  },
  knocks: {
    text: (n) =>
      `a program that is not a browser sent one short TLS message of similar size to each of ${figure(n)} networks`,
    limit: figure,
    countsPeers: true,
  },
  takenBytes: {
    text: (bytes) =>
      `an external host read ${megabytes(bytes)} from a database or file share, without TLS`,
    limit: megabytes,
  },
  steadyQuestions: {
    text: () =>
      'the host queried an encrypted DNS resolver (DoH or DoT) continuously, always with the same longest pause, as a tunnel does',
  },
  askedDropPlace: {
    text: () =>
      'the host polled a public drop site at fixed intervals, and also uploaded data to it',
  },
  putOutside: {
    text: () => 'the host began a TFTP upload to an external server; TFTP has no authentication',
  },
  pingBytes: {
    text: (bytes) =>
      `${figure(bytes)} bytes sent within an hour in pings whose payload changes each time`,
    limit: figure,
  },
  'suspect.orders': { text: () => 'the host had shown signs of C2 or remote execution before' },
  'suspect.suspectHost': {
    text: () =>
      'another suspected host had connected to this host on an administration port before',
  },
});

const HABIT = 'habit.';

export const countsPeers = (feature: string): boolean =>
  feature.startsWith(HABIT) && HABITS[feature.slice(HABIT.length)]?.countsPeers === true;

export type HabitWords = { readonly text: string; readonly isLimit: boolean };

const DOMAIN = 'domain.';
const DOUBT = 'doubt.';
const FOREST = 'forest.';
const VOLUME = 'volume.';

export const habitWords = (name: string, value: number, limit: number): HabitWords => {
  if (name.startsWith(DOMAIN)) {
    // Only the first twelve characters of a domain are kept.
    const domain = name.slice(DOMAIN.length);
    const text = `${figure(value)} DNS queries for names under ${domain}${domain.length < 12 ? '' : '...'}`;
    return { text, isLimit: false };
  }
  if (name.startsWith(DOUBT)) {
    return { text: DOUBT_WORDS[name.slice(DOUBT.length)] ?? name, isLimit: false };
  }
  if (name.startsWith(FOREST)) return forestWords(name.slice(FOREST.length), value, limit);
  if (name.startsWith(VOLUME)) return volumeWords(name.slice(VOLUME.length), value, limit);
  const words = HABITS[name];
  if (words === undefined) return { text: `${name} is ${figure(value)}`, isLimit: false };
  const held = words.limit === undefined ? '' : ` (limit ${words.limit(limit)})`;
  return { text: `${words.text(value)}${held}`, isLimit: words.limit !== undefined };
};
