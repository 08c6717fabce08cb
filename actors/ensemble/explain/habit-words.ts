/** What the habits of a host are called in words: the reasons that `math` gives for what takes minutes to days. */
import { DOUBT_WORDS } from './doubt-words.ts';
import { figure, lasting, percent } from './figures.ts';
import { forestWords } from './forest-words.ts';

type Words = {
  readonly text: (value: number) => string;
  /** Limits are written as values are. Without one it only describes what was seen. */
  readonly limit?: (value: number) => string;
};

const megabytes = (bytes: number): string => `${figure(bytes / 1e6)} MB`;
const times = (value: number): string => `${figure(value)} times`;

const HABITS: { readonly [name: string]: Words } = {
  calls: { text: (n) => `${figure(n)} calls of the same address`, limit: figure },
  gapSeconds: { text: (s) => `${lasting(s * 1000)} between two calls` },
  gapSpread: {
    text: (share) => `the gaps between them differ by ${percent(share)}`,
    limit: percent,
  },
  sizeSpread: { text: (share) => `their sizes differ by ${percent(share)}`, limit: percent },
  uploadBytes: {
    text: (bytes) => `${megabytes(bytes)} sent to one network within two hours`,
    limit: megabytes,
  },
  uploadPerPast: { text: (n) => `${times(n)} what this host ever sent in an hour`, limit: times },
  uploadPerDownload: { text: (n) => `${times(n)} what came back`, limit: times },
  administered: {
    text: (n) => `${figure(n)} hosts that it began to administer within an hour`,
    limit: figure,
  },
  nameBytes: {
    text: (bytes) => `${figure(bytes)} letters in new names below one domain within an hour`,
    limit: figure,
  },
  answerBytes: {
    text: (bytes) =>
      `${figure(bytes)} bytes in answers for new names below one domain within an hour`,
    limit: figure,
  },
  unusualQuestions: { text: (share) => `${percent(share)} of the questions of unusual types` },
  lostDomains: {
    text: (n) => `${figure(n)} domains that do not exist, within an hour`,
    limit: figure,
  },
  lostShare: { text: (share) => `${percent(share)} of the domains that it asked for do not exist` },
  'suspect.callbacks': { text: () => 'before that it had begun to call an address regularly' },
  'suspect.guessedPasswords': { text: () => 'before that somebody had guessed its passwords' },
  madeUpAddresses: {
    text: (n) =>
      `something was brought to ${figure(n)} made-up web ${n === 1 ? 'address' : 'addresses'}`,
  },
  numberedServer: { text: () => 'the server was called by its number, not by a name' },
  oddPort: { text: () => 'the server stands at a port that is unusual for the web' },
  disguisedProgram: { text: () => 'a program was fetched under the name of a page or a picture' },
  numberedProgram: { text: () => 'a program was fetched from a server that has no name' },
  pushedProgram: {
    text: () => 'it called a server that sent a lot before it was asked for anything',
  },
  blindReports: {
    text: (value) => `it brought something to a page ${value} times, and hardly looked at any`,
  },
  hiddenChat: {
    text: () =>
      'it spoke as clients of a chat do (IRC), at a port of something else or as a numbered machine',
  },
  herdedOrders: { text: () => 'the server ordered it about as masters do with their bots' },
  slowGuesses: { text: (n) => `${figure(n)} logins refused within an hour`, limit: figure },
  alikeSessions: {
    text: (n) => `${figure(n)} short sessions that ended alike, as refused logins do`,
    limit: figure,
  },
  herdLogins: { text: (n) => `${figure(n)} logins refused within an hour`, limit: figure },
  herdMembers: {
    text: (n) => `they came from ${figure(n)} addresses outside and more`,
    limit: figure,
  },
  persistentLogins: {
    text: (n) => `${figure(n)} logins refused within ten minutes`,
    limit: figure,
  },
  lookedAt: {
    text: (n) => `${figure(n)} hosts called at the same port within ten minutes, and told nothing`,
    limit: figure,
  },
  portsInVain: {
    text: (n) => `${figure(n)} ports of one host tried in vain within an hour`,
    limit: figure,
  },
  copiedDirectory: {
    text: (bytes) => `${figure(bytes / 1000)} KB of the directory copied, as domain controllers do`,
  },
  ticketsAtOnce: {
    text: (n) => `${figure(n)} tickets for services within ten seconds`,
    limit: figure,
  },
  chainedLogins: {
    text: (n) =>
      `${figure(n)} logins led from one machine to the next, while the first ones lasted`,
  },
  censusHosts: {
    text: (n) => `after it had read the directory, it asked ${figure(n)} hosts for what they share`,
    limit: figure,
  },
  toldMachine: {
    text: () => 'it sent the names of its machine, user and system out in plain text',
  },
  samePage: {
    text: (n) => `${figure(n)} servers were asked for the same folder that says nothing`,
    limit: figure,
  },
  adminShares: {
    text: (n) => `${figure(n)} hosts whose administrative shares it opened within an hour`,
    limit: figure,
  },
  plantedProgram: { text: () => 'it brought a program to a share of administrators' },
  afterProgram: {
    text: () => 'after it had fetched a program, it spoke to a stranger in an unknown protocol',
  },
  remoteShell: {
    text: () => 'it logged in to the remote management (WinRM) by number and password',
  },
  tinyPulses: {
    text: (n) => `${figure(n)} messages of a few bytes, and nothing else, kept a connection open`,
    limit: figure,
  },
  obeyedOrders: {
    text: (n) => `after ${figure(n)} pauses the server spoke first, and the host answered`,
    limit: figure,
  },
  strangeKeys: {
    text: (n) =>
      `${figure(n)} short conversations with a server whose certificate nobody else vouches for`,
    limit: figure,
  },
  namelessServer: { text: () => 'it did not call that server by a name' },
  oddTlsPort: { text: () => 'the server stands at a port that is unusual for TLS' },
  sameAnswers: {
    text: (n) => `${figure(n)} web requests got answers of the same length`,
    limit: figure,
  },
  askedPaths: {
    text: (n) => `they asked for ${figure(n)} pages in turn, not by the clock`,
    limit: figure,
  },
  controlSigns: {
    text: (n) => `${figure(n)} signs that one host runs programs on the other`,
    limit: figure,
  },
  broughtFile: { text: () => 'it brought a file there' },
  askedServices: { text: () => 'it asked for the services or tasks of the other host' },
  ranMethod: { text: () => 'it had the management of the other host (WMI) run something' },
  ranOnce: { text: () => 'it did so a few times, as somebody who types' },
  leftObject: { text: () => 'it left a service, a task or a wish of its own on the other host' },
  calledBack: { text: () => 'the other host called back' },
  strangeNetworks: {
    text: (n) =>
      `${figure(n)} networks all over the Internet tried in vain within ten minutes, at ports where one logs in`,
    limit: figure,
  },
  doubts: {
    text: (n) => `${figure(n)} points against the one that it called`,
    limit: figure,
  },
  theftDoubts: {
    text: (n) => `${figure(n)} points for data that are carried off`,
    limit: figure,
  },
  swarm: {
    text: (n) =>
      `${figure(n)} strangers were asked by datagrams in no known protocol, and many did not answer`,
    limit: figure,
  },
  mailServers: {
    text: (n) => `it handed mail to ${figure(n)} servers, as no host does that is none itself`,
    limit: figure,
  },
  knocks: {
    text: (n) =>
      `${figure(n)} sites all over the Internet were brought the same few words once, by no browser`,
    limit: figure,
  },
  takenBytes: {
    text: (bytes) =>
      `a stranger took ${megabytes(bytes)} out of a database or a share, in the clear`,
    limit: megabytes,
  },
  steadyQuestions: {
    text: () =>
      'it asked a resolver for names over TLS without end, and its longest pause was always the same',
  },
  askedDropPlace: {
    text: () => 'it asked by the clock at a place where it also left files, and no browser did so',
  },
  putOutside: {
    text: () => 'a file was put on a server outside by TFTP, which asks nobody who he is',
  },
  pingBytes: {
    text: (bytes) => `${figure(bytes)} bytes went out in pings that said something else each time`,
    limit: figure,
  },
  'suspect.orders': { text: () => 'before that it had done what somebody else ordered' },
  'suspect.suspectHost': { text: () => 'before that another suspected host had logged in to it' },
};

export type HabitWords = { readonly text: string; readonly isLimit: boolean };

const DOMAIN = 'domain.';
const DOUBT = 'doubt.';
const FOREST = 'forest.';

export const habitWords = (name: string, value: number, limit: number): HabitWords => {
  if (name.startsWith(DOMAIN)) {
    // Twelve letters are all that is kept.
    const domain = name.slice(DOMAIN.length);
    const text = `${figure(value)} questions for names below ${domain}${domain.length < 12 ? '' : '...'}`;
    return { text, isLimit: false };
  }
  if (name.startsWith(DOUBT)) {
    return { text: DOUBT_WORDS[name.slice(DOUBT.length)] ?? name, isLimit: false };
  }
  if (name.startsWith(FOREST)) return forestWords(name.slice(FOREST.length), value, limit);
  const words = HABITS[name];
  if (words === undefined) return { text: `${name} is ${figure(value)}`, isLimit: false };
  const held = words.limit === undefined ? '' : ` (limit ${words.limit(limit)})`;
  return { text: `${words.text(value)}${held}`, isLimit: words.limit !== undefined };
};
