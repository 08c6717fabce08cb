/**
 * Detects password guessing in encrypted or unknown protocols. Guesses cannot avoid three things: the sessions are short, every
 * rejection has the same length, and there are very many of them. Successful logins get responses of all lengths, and health checks
 * are strictly periodic.
 */

import { CLUE } from '#proto/clues.ts';
import { CONTEXT } from '#proto/context.ts';
import { isWithin } from '../habits/clock.ts';
import { type Contact, has } from '../habits/contact.ts';
import { type Kept, keptAt, newKept, settleAt } from '../habits/kept.ts';

/** Sessions of one client with one service that follow each other closely. */
type Series = {
  sinceS: number;
  lastS: number;
  /** The numbers of sessions whose sizes match `downBytes` and `upBytes`, and of other sessions. */
  alike: number;
  others: number;
  downBytes: number;
  upBytes: number;
  /** The distinct sizes that the client sent, at most LENGTHS_MIN of them. */
  readonly lengths: number[];
  /** The numbers of matching sessions that were slow, and that the server ended. */
  slow: number;
  dismissed: number;
  /** The size that the client sent last, and how often that has changed. */
  lastUpBytes: number;
  changes: number;
  /** The total duration of the matching sessions, s. */
  busyS: number;
  /** The mean interval between session starts, and its mean deviation, s. */
  gapS: number;
  spreadS: number;
  /** Mean length of a session, s. */
  lastingS: number;
};

export type Alike = { readonly series: Kept<Series> };
export const newAlike = (pairsMax: number): Alike => ({ series: newKept(pairsMax) });

const WITHIN_S = 600;
const SECONDS_MAX = 30;
const BYTES_MAX = 10_000;
/** Signatures and tickets differ by a few bytes, passwords and names by some more. */
const DOWN_DIFFERS_MAX = 16;
const UP_DIFFERS_MAX = 64;
const ALIKE_SHARE_MIN = 0.9;
const LENGTHS_MIN = 4;
/** SMTP sends credentials in Base64, which gives three neighbouring lengths of a password the same size. */
const SUBMISSION_LENGTHS_MIN = 3;
const SUBMISSION = 587;

/**
 * Ports on which people log in for long sessions: mailboxes, files, directories, remote desktops, and router and server management.
 * Rejections in plain text are recognised directly.
 */
const MAIL: ReadonlySet<number> = new Set([465, 993, 995]);
const LOGINS: ReadonlySet<number> = new Set([
  ...[...MAIL, 990, 992, 2083, 3389, 5900, 2087, 4899, 5631, 5986, 6129, 8291, 8728, 8729, 10_000],
]);
/** Login ports on which a session begins in plain text and is upgraded to TLS. */
const UPGRADED: ReadonlySet<number> = new Set([21, 110, 143]);
export const LOGIN_PORTS: readonly number[] = [...LOGINS, ...UPGRADED];
export const ALIKE_LOGINS = 40;
/** The limit is higher for TLS on other ports, because programs repeat web requests too. Unknown inbound protocols are rare. */
export const ALIKE_ELSEWHERE = 100;
export const ALIKE_UNHEARD = 40;
/** A mail server delays rejections. A check of an empty mailbox gets an equally short response, but sooner. */
const REFUSED_AFTER_S = 1.8;
/** A guesser is connected for much of the time, while devices and shops connect only when they have something to report. */
const BUSY_SHARE_MIN = 0.25;

/**
 * MQTT, MySQL, PostgreSQL and PgBouncer. They confirm every write with the same few bytes, so valid sessions are alike too. But they
 * close the connection when they refuse a login. Logs do not show who closed it.
 */
const DISMISSING: ReadonlySet<number> = new Set([1883, 8883, 3306, 5432, 6432]);
const showsDismissals = ({ toPort, context }: Contact): boolean =>
  DISMISSING.has(toPort) && (context & CONTEXT.logged) === 0;
/** A nearby client that has read the refusal is often quicker to close than the server. */
const DISMISSED_SHARE_MIN = 0.25;
/** Dismissals are evidence of their own, so there is room for two session tickets that each vary by a cipher block. */
const DISMISSED_DOWN_DIFFERS_MAX = 40;

/**
 * LDAP and Redis. They answer a valid request with as few bytes as a wrong password, and leave it to the client to close the connection.
 * So over TLS, a program that connects for each request cannot be told from a guesser. In plain text, their rejections are recognised directly.
 */
const TERSE: ReadonlySet<number> = new Set([389, 636, 3268, 3269, 6379, 6380]);

/** Mail programs keep retrying an outdated password, which gives every session one size. In some logs, retransmissions change that of a few. */
const MAILBOXES: ReadonlySet<number> = new Set([...MAIL, 110, 143]);
const CHANGES_SHARE_MIN = 0.25;

/** A health check is periodic and waits between sessions, while a guesser tries the next password at once. */
const CLOCK_GAP_MIN_S = 0.9;
const CLOCK_SPREAD_MAX = 0.12;
const isByClock = ({ gapS, spreadS, lastingS }: Series): boolean =>
  gapS >= CLOCK_GAP_MIN_S && spreadS <= CLOCK_SPREAD_MAX * gapS && lastingS <= gapS / 2;

const begin = ({ beganS, upBytes, downBytes }: Contact): Series => ({
  ...{ sinceS: beganS, lastS: beganS, alike: 0, others: 0, downBytes, upBytes },
  ...{ lengths: [], slow: 0, dismissed: 0, lastUpBytes: upBytes, changes: 0 },
  ...{ busyS: 0, gapS: 0, spreadS: 0, lastingS: 0 },
});

const GAP_WEIGHT = 0.1;

const add = (series: Series, contact: Contact): void => {
  const { beganS, endedS, upBytes, downBytes, context } = contact;
  const gapS = Math.abs(beganS - series.lastS);
  series.lastS = beganS;
  series.spreadS += GAP_WEIGHT * (Math.abs(gapS - series.gapS) - series.spreadS);
  series.gapS += GAP_WEIGHT * (gapS - series.gapS);
  series.lastingS += GAP_WEIGHT * (endedS - beganS - series.lastingS);
  const downDiffersMax = showsDismissals(contact) ? DISMISSED_DOWN_DIFFERS_MAX : DOWN_DIFFERS_MAX;
  const isAlike =
    Math.abs(downBytes - series.downBytes) <= downDiffersMax &&
    Math.abs(upBytes - series.upBytes) <= UP_DIFFERS_MAX;
  if (!isAlike) {
    series.others += 1;
    // The first session may have been the outlier, so the series restarts when most sessions differ from it.
    if (series.others <= series.alike) return;
    Object.assign(series, { alike: 1, others: 0, downBytes, upBytes, slow: 0, busyS: 0 });
    series.dismissed = series.changes = series.lengths.length = 0;
    return;
  }
  series.alike += 1;
  series.busyS += endedS - beganS;
  if (endedS - beganS >= REFUSED_AFTER_S) series.slow += 1;
  if ((context & CONTEXT.dismissed) !== 0) series.dismissed += 1;
  if (upBytes !== series.lastUpBytes) series.changes += 1;
  series.lastUpBytes = upBytes;
  if (series.lengths.length < LENGTHS_MIN && !series.lengths.includes(upBytes))
    series.lengths.push(upBytes);
};

const isShort = ({ beganS, endedS, upBytes, downBytes, isBegun }: Contact): boolean =>
  isBegun &&
  endedS - beganS <= SECONDS_MAX &&
  upBytes > 0 &&
  downBytes > 0 &&
  upBytes + downBytes <= BYTES_MAX;

export type Repeated = { readonly sessions: number; readonly sessionsMin: number };

/**
 * Returns the number of the client's short sessions of the same size with this service, if it reaches the limit. `isStranger` means
 * that the client is external.
 */
export const repeat = (
  { series: kept }: Alike,
  contact: Contact,
  isStranger: boolean,
): Repeated | undefined => {
  const { source, target, toPort } = contact;
  const isHidden = has(contact, CLUE.hello);
  const isLogin = LOGINS.has(toPort) || (isHidden && UPGRADED.has(toPort));
  // An unknown protocol from an external client is treated like an encrypted one.
  if (!isLogin && !(isStranger && (isHidden || has(contact, CLUE.unheard)))) return undefined;
  if (has(contact, CLUE.asks) || !isShort(contact) || TERSE.has(toPort)) return undefined;
  const key = `${source}${target}${toPort}`;
  const series = keptAt(kept, key, () => begin(contact));
  if (!isWithin(WITHIN_S, series.sinceS, contact)) Object.assign(series, begin(contact));
  add(series, contact);
  const { alike, others, lengths, slow, dismissed, changes, busyS, sinceS } = series;
  const isUnheard = !isHidden && has(contact, CLUE.unheard);
  const sessionsMin = isLogin ? ALIKE_LOGINS : isUnheard ? ALIKE_UNHEARD : ALIKE_ELSEWHERE;
  if (alike < sessionsMin / 4) return undefined;
  settleAt(kept, key);
  if (alike < sessionsMin || alike < ALIKE_SHARE_MIN * (alike + others)) return undefined;
  if (isByClock(series)) return undefined;
  const lengthsMin = toPort === SUBMISSION ? SUBMISSION_LENGTHS_MIN : LENGTHS_MIN;
  if (!isLogin && lengths.length < lengthsMin) return undefined;
  if (!isLogin && busyS < BUSY_SHARE_MIN * (contact.endedS - sinceS)) return undefined;
  if ((MAIL.has(toPort) || UPGRADED.has(toPort)) && slow < alike / 2) return undefined;
  if (showsDismissals(contact) && dismissed < DISMISSED_SHARE_MIN * alike) return undefined;
  if (!isStranger && MAILBOXES.has(toPort) && changes < CHANGES_SHARE_MIN * alike) return undefined;
  return { sessions: alike, sessionsMin };
};
