/** Recognises finished sessions that look like failed logins. */
import { SPEECH } from '#proto/flow-batch.ts';
import { UDP } from '#proto/ip.ts';
import { acquaint, isOneHouse, RETRY_WEIGHT } from './acquaintances.ts';
import { C, plus } from './counters.ts';
import { isKept } from './failures.ts';
import { FTP, haveTransferred } from './ftp-transfers.ts';
import type { Host } from './host.ts';
import { isNewRefusal } from './refused-requests.ts';
import type { Segment } from './segment.ts';
import { isProxy } from './shared-address.ts';
import { mix, pair, pairOfEquals } from './sketch.ts';
import { hasOneLogin, isTurnedAway, SSH_PREFACES } from './ssh-logins.ts';
import { isTold } from './told-services.ts';
import { isWeb, type Turn } from './turn.ts';
import type { Windows } from './windows.ts';

/** In a failed SSH session, keys are exchanged and the server sends little afterwards (the heuristic of Zeek). */
const SSH_KEYS_BYTES_MIN = 400;
const SSH_ANSWER_BYTES_MAX = 3_600;

/** A certificate, a challenge and a refusal of RDP (MS-CSSP). */
const DESKTOP_ANSWER_BYTES_MAX = 8_192;
/** The size of VNC's banner and challenge. A load balancer's health check disconnects earlier, and with RDP after 19 bytes. */
const DESKTOP_ANSWER_BYTES_MIN = 30;

/** The most failures that one session counts for. A client offers all its keys before a password, and each is rejected. */
const SSH_TRIES_MAX = 3;

/** Estimates the number of failed logins in a finished session. */
export const failedLogins = (windows: Windows, turn: Turn, servicePort: number): number => {
  if (!isFailedLogin(windows, turn, servicePort)) return 0;
  if (turn.speech !== SPEECH.ssh) return 1;
  return Math.max(1, Math.min(SSH_TRIES_MAX, turn.refusals - SSH_PREFACES));
};

/** Times are whole seconds, so this is more than one. */
const WAITED_MIN_S = 2;

/**
 * Whether an SSH client gives up waiting for the result of its first login, as it does when the server's directory hangs. One response
 * may have come, which accepts a key before it is used. A guesser need not wait for a refusal either, so the session still counts.
 */
const isGivenUp = (turn: Turn): boolean =>
  hasOneLogin(turn) &&
  turn.fromInitiator &&
  turn.lastAnswerBytes === 0 &&
  turn.idleSeconds >= WAITED_MIN_S;

/** Whether a finished session looks like a failed login. Protocols with readable rejections do not need this heuristic. */
const isFailedLogin = (windows: Windows, turn: Turn, servicePort: number): boolean => {
  const { authSessionBytesMax, authSessionSecondsMax } = windows.settings;
  const { closed, initiatorBytes, answerBytes, seconds, speech, gotIn } = turn;
  if (!closed || initiatorBytes === 0 || initiatorBytes > authSessionBytesMax) return false;
  if (seconds > authSessionSecondsMax || gotIn || turn.isBeforeLogin) return false;
  if (speech === SPEECH.ssh) {
    return initiatorBytes >= SSH_KEYS_BYTES_MIN && answerBytes <= SSH_ANSWER_BYTES_MAX;
  }
  // A successful login transfers a screen, which is far larger than a rejection.
  if (speech === SPEECH.desktop) {
    return answerBytes >= DESKTOP_ANSWER_BYTES_MIN && answerBytes <= DESKTOP_ANSWER_BYTES_MAX;
  }
  // TLS sessions cannot be judged, because a database query is just as short.
  return (speech === SPEECH.unseen || speech === SPEECH.cut) && windows.authPorts.has(servicePort);
};

/** An RDP client that proceeds to TLS sends this much. It connects twice, because it first asks its user to trust the server. */
const TWICE_BYTES_MIN = 100;

const SSH = 22;
const DESKTOP = 3_389;
/** A very short internal SSH session is usually a program running one command. Most servers delay a wrong password for longer. */
const PROGRAM_WEIGHT = 1 / 8;

/** The least that a client sends when it tries a password. A monitor only reads the banner and disconnects. */
const SAID_BYTES_MIN: ReadonlyMap<number, number> = new Map([
  [SSH, SSH_KEYS_BYTES_MIN],
  [DESKTOP, TWICE_BYTES_MIN],
  [FTP, 'USER a\r\nPASS b\r\n'.length],
]);

/** The weight of the current flow as a failed login, 0..1, judged only by its sizes and duration. */
export const failedSessions = (windows: Windows, view: DataView, turn: Turn): number => {
  const p = windows.segment;
  const port = p.destinationPort;
  if (turn.answerBytes === 0 || !isFailedLogin(windows, turn, port)) return 0;
  if (turn.answerBytes > (port === DESKTOP ? DESKTOP_ANSWER_BYTES_MAX : SSH_ANSWER_BYTES_MAX))
    return 0;
  if (turn.initiatorBytes < (SAID_BYTES_MIN.get(port) ?? 0)) return 0;
  if (isTold(windows)) return 0;
  if (port === FTP && haveTransferred(windows)) return 0;
  const isQuick = (port === SSH || turn.speech === SPEECH.ssh) && turn.seconds === 0;
  return isQuick && isOneHouse(p, view) ? PROGRAM_WEIGHT : 1;
};

/** The weight of a failed session as a password guess. Each try takes a session, and people need a while between tries. */
const sessionWeight = ({ speech, initiatorBytes }: Turn): number => {
  if (speech === SPEECH.ssh) return 1;
  if (speech !== SPEECH.desktop) return 0;
  return initiatorBytes >= TWICE_BYTES_MIN ? 0.5 : 1;
};

/** The ports of mail and message queues. There, as on the web, programs keep retrying an outdated password. */
const FORGETFUL: ReadonlySet<number> = new Set([25, 110, 143, 587, 5672]);
const isForgetful = ({ speech }: Turn, servicePort: number): boolean =>
  speech === SPEECH.webRequest || FORGETFUL.has(servicePort);

/** MySQL, PostgreSQL and Redis. A login that is refused takes far fewer bytes. */
const DATABASES: ReadonlySet<number> = new Set([3306, 5432, 6379]);
const LOGGED_IN_BYTES_MIN = 1_024;
/** Replaces the hash of a port to mean that the client has used a database on that port. */
const workedAt = (port: number): number => mix(2 ** 20 + port);

/** Replaces the hash of a port to mean that the client has logged in to any service there, however briefly. */
const admittedAt = (port: number): number => mix(2 ** 21 + port);

/** An application that passes its users' logins on to a directory or a mail server may fail once for every two that succeed. */
const TYPOS_PER_LOGIN = 0.5;
const TYPOS_DUE_MAX = 10;

/** Whether the session goes on for longer than a login may take. */
const isLasting = ({ settings }: Windows, turn: Turn): boolean =>
  turn.seconds > settings.authSessionSecondsMax;

/** Web servers answer without a login, and most show whether a password is the same as before. So only their salted logins count. */
const isAdmitted = (windows: Windows, turn: Turn): boolean => {
  if (turn.speech === SPEECH.ssh) return turn.isLoginSeen;
  if (turn.isLetIn) return true;
  if (turn.refusals > 0 || turn.initiatorBytes === 0 || turn.answerBytes === 0) return false;
  if (isWeb(turn) || turn.speech === SPEECH.desktop) return false;
  return turn.closed || (turn.idleSeconds > 0 && isLasting(windows, turn));
};

/** MySQL, PostgreSQL and MQTT serve nobody without a login, and send fewer bytes than these until it has succeeded. */
const SERVED_BYTES_MIN: ReadonlyMap<number, number> = new Map([
  [3306, LOGGED_IN_BYTES_MIN],
  [5432, 256],
  [1883, 4],
]);

/**
 * Elsewhere a session must last, and get more than greetings, which a tarpit is slow to send. FTP and mail servers serve anybody, and
 * at the FORGETFUL ports an outdated password counts only once anyway.
 */
const servedBytesMin = (windows: Windows, turn: Turn, port: number): number =>
  SERVED_BYTES_MIN.get(port) ??
  (isLasting(windows, turn) && port !== FTP && !FORGETFUL.has(port)
    ? LOGGED_IN_BYTES_MIN
    : Infinity);

/** Whether the client goes on after a login. The handshake of TLS is large too, and proves no login. */
const isServed = (windows: Windows, turn: Turn, port: number): boolean =>
  turn.asked &&
  turn.isProven &&
  turn.refusals === 0 &&
  turn.speech !== SPEECH.ssh &&
  turn.speech !== SPEECH.desktop &&
  !isWeb(turn) &&
  turn.answerBytes >= servedBytesMin(windows, turn, port);

/** The hash of both ends and the service's port, which is the same in either direction. */
const serviceOf = ({ sourceHash, destinationHash }: Segment, port: number): number =>
  pair(pairOfEquals(sourceHash, destinationHash), port);

/**
 * Remembers a client that has logged in. When its password or key is changed, it tries the old one with every request, and
 * that cannot be told from guesses if logins are salted or encrypted.
 */
export const noteWork = (
  windows: Windows,
  view: DataView,
  client: Host | undefined,
  turn: Turn,
  port: number,
): void => {
  const isDatabase = DATABASES.has(port) && turn.speech !== SPEECH.ssh;
  const works = isDatabase && turn.answerBytes >= LOGGED_IN_BYTES_MIN && turn.refusals === 0;
  const isIn = isAdmitted(windows, turn) && !isFailedLogin(windows, turn, port);
  const isSure = isServed(windows, turn, port);
  if (!works && !isIn && !isSure) return;
  const { sourceHash, destinationHash, second } = windows.segment;
  const ends = pairOfEquals(sourceHash, destinationHash);
  // Any other session of an external client may have been anonymous, unless it was SSH.
  if (turn.speech !== SPEECH.ssh && !isOneHouse(windows.segment, view)) {
    if (isSure) acquaint(windows.ownCalls, ends, admittedAt(port), second);
    return;
  }
  if (works) acquaint(windows.ownCalls, ends, workedAt(port), second);
  acquaint(windows.ownCalls, ends, admittedAt(port), second);
  if (client?.sshRefusals.service === serviceOf(windows.segment, port))
    client.sshRefusals.service = 0;
  if (isIn && turn.closed && client?.authPort === port) {
    client.typosDue = Math.min(TYPOS_DUE_MAX, client.typosDue + TYPOS_PER_LOGIN);
  }
};

const isRemembered = (windows: Windows, what: number): boolean => {
  const { sourceHash, destinationHash } = windows.segment;
  return isKept(windows, windows.ownCalls, pairOfEquals(sourceHash, destinationHash), what);
};

/**
 * Marks a refused login that is no guess: it has no password, or is the same, byte for byte, as a recent one at this service. Both can
 * be feigned, so a stranger's login still counts, although not towards a drop.
 */
export const excuseLogin = (
  windows: Windows,
  view: DataView,
  client: Host,
  turn: Turn,
  port: number,
): void => {
  const { segment } = windows;
  if (turn.transcript === 0 && !turn.isLoginEmpty) return;
  // Repeated credentials do not count there anyway, and a second hash for each would halve the client's memory of them.
  if (turn.guess !== 0 && isForgetful(turn, port)) return;
  const login = pair(serviceOf(segment, port), turn.transcript) >>> 0;
  turn.isNoGuess = turn.isLoginEmpty || !isNewRefusal(client, login);
  turn.isExcused =
    turn.isNoGuess && (isOneHouse(segment, view) || isRemembered(windows, admittedAt(port)));
};

/**
 * OpenSSH 9.8 and newer turns a client away after four refused sessions in quick succession (PerSourcePenalties). The last of
 * them may still be open then. An overloaded server turns anybody away in the same words, so fewer refusals mean nothing.
 */
const PENALTY_SESSIONS_MIN = 3;
const PENALTY_KEPT_S = 60;

const isStillRefused = ({ segment }: Windows, { sshRefusals }: Host, port: number): boolean =>
  segment.second - sshRefusals.second <= PENALTY_KEPT_S &&
  sshRefusals.service === serviceOf(segment, port);

/** Counts a session that an SSH server denies its client for earlier failures, as the refusal that an older server would have sent. */
export const countPenalty = (windows: Windows, client: Host, turn: Turn, port: number): void => {
  if (client.sshRefusals.count < PENALTY_SESSIONS_MIN || !isTurnedAway(turn)) return;
  if (!isStillRefused(windows, client, port)) return;
  plus(client, C.guesses);
  plus(client, C.authSessions);
};

/**
 * Notes a refusal by a service that has not let the client in before. A script may try an SSH key before it installs it, so one
 * refused session counts only if another follows before a login there.
 */
const noteStranger = (windows: Windows, host: Host, turn: Turn, port: number): void => {
  const { segment } = windows;
  if (turn.speech !== SPEECH.ssh) {
    host.strangerSecond = segment.second;
    return;
  }
  const { sshRefusals } = host;
  if (sshRefusals.service !== 0) host.strangerSecond = segment.second;
  sshRefusals.count = isStillRefused(windows, host, port) ? sshRefusals.count + 1 : 1;
  sshRefusals.second = segment.second;
  sshRefusals.service = serviceOf(segment, port);
};

/** The weight of a login that a proxy has forwarded. Its users together mistype as often as one machine guesses. */
const PASSED_ON_WEIGHT = 0.1;

/** Counts the refused logins that the current packet shows. `host` is the initiator or the responder. */
export const countLogins = (
  windows: Windows,
  host: Host,
  turn: Turn,
  servicePort: number,
): void => {
  // A program that has the right password sends the same one each time.
  const isNewForm = turn.refusedForm !== 0 && isNewRefusal(host, turn.refusedForm);
  const isNewGuess = turn.guess !== 0 && isNewRefusal(host, turn.guess);
  const failed = failedLogins(windows, turn, servicePort);
  const guesses = isNewGuess ? 1 : failed > 0 ? sessionWeight(turn) : 0;
  const isOld = turn.guess !== 0 && !isNewGuess && isForgetful(turn, servicePort);
  const logins = (isOld ? 0 : turn.refusedLogins) + failed + Number(isNewForm);
  if (guesses === 0 && logins === 0) return;
  const isKnown = isRemembered(windows, admittedAt(servicePort));
  if (isKnown && logins > 0 && host.typosDue >= 1) {
    host.typosDue -= 1;
    return;
  }
  const isPassedOn = turn.speech === SPEECH.webRequest && isProxy(host, windows.segment.second);
  const isRetry =
    turn.isExcused || (DATABASES.has(servicePort) && isRemembered(windows, workedAt(servicePort)));
  const weight = isPassedOn ? PASSED_ON_WEIGHT : isRetry ? RETRY_WEIGHT : 1;
  if (guesses > 0) plus(host, C.guesses, weight * guesses);
  if (logins === 0) return;
  plus(host, C.authSessions, weight * logins);
  host.authPort = servicePort;
  if (turn.isNoGuess) host.refusals.noGuessS = windows.segment.second;
  else if (logins > 0 && !turn.isLoginUnseen && turn.speech !== SPEECH.cut && !isGivenUp(turn))
    plus(host, C.seenRefusals, weight * logins);
  if (logins > 0 && !isKnown) noteStranger(windows, host, turn, servicePort);
  if (windows.segment.protocol === UDP) host.datagramLoginSecond = windows.segment.second;
};
