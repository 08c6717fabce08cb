/**
 * Detects chained logins: an intruder goes from one machine to the next and on to a third, and stays logged in to all of them.
 * Administrators use one jump host, and programs that log in everywhere do so from one place.
 */
import { type Lru, newLru, peek, touch } from '#proto/lru.ts';
import type { Contact } from '../habits/contact.ts';

/** A login session from `source` to `target`. Times are in seconds. */
type Session = {
  readonly source: string;
  readonly target: string;
  readonly fromPort: number;
  beganS: number;
  endedS: number;
};

/** By host, the sessions from and to it, the most recently active last. A busy host thus evicts only its own. */
export type Chains = {
  readonly sessions: Lru<string, readonly Session[]>;
  readonly hostsMax: number;
};
export const newChains = (hostsMax: number): Chains => ({ sessions: newLru(), hostsMax });

/** SSH, Telnet, RDP, VNC and WinRM. */
const PORTS: ReadonlySet<number> = new Set([22, 23, 3389, 5900, 5985, 5986]);
export const SESSION_PORTS: readonly number[] = [...PORTS];
const SESSIONS_KEPT = 64;
/** These minimums distinguish an interactive session from an automated transfer. */
const LASTING_MIN_S = 5;
const SEGMENTS_MIN = 12;
/** A SYN after this pause means that the port was reused. Exporters may repeat the SYN in each record, but at shorter intervals. */
const REUSED_AFTER_S = 3_600;
export const CHAIN_LOGINS = 3;

/** Whether `next` was opened from the target of `before` while `before` was active. */
const leadsTo = (before: Session, next: Session): boolean =>
  before.target === next.source &&
  before.source !== next.target &&
  before.beganS < next.beganS &&
  before.endedS > next.beganS;

const sessionsOf = ({ sessions }: Chains, host: string): readonly Session[] =>
  peek(sessions, host) ?? [];

/** The length of the longest chain that goes on from this `end` of `session`, following at most `left` further logins. */
const lengthFrom = (
  chains: Chains,
  session: Session,
  end: 'source' | 'target',
  left: number,
): number => {
  let longest = 0;
  if (left === 0) return 1;
  for (const one of sessionsOf(chains, session[end])) {
    const isNext = end === 'target' ? leadsTo(session, one) : leadsTo(one, session);
    if (isNext) longest = Math.max(longest, lengthFrom(chains, one, end, left - 1));
  }
  return longest + 1;
};

const add = (chains: Chains, contact: Contact): Session => {
  const { source, target, fromPort, beganS, endedS, isBegun } = contact;
  // Long conversations come in several pieces. A later login may use the same port again.
  const isSame = (one: Session): boolean =>
    one.source === source && one.target === target && one.fromPort === fromPort;
  const known =
    sessionsOf(chains, source).findLast(isSame) ?? sessionsOf(chains, target).findLast(isSame);
  const goesOn = known !== undefined && !(isBegun && beganS > known.endedS + REUSED_AFTER_S);
  const session = goesOn ? known : { source, target, fromPort, beganS, endedS };
  session.beganS = Math.min(session.beganS, beganS);
  session.endedS = Math.max(session.endedS, endedS);
  for (const host of [source, target]) {
    const others = sessionsOf(chains, host).filter((one) => one !== session);
    touch(chains.sessions, host, [...others, session].slice(-SESSIONS_KEPT), chains.hostsMax);
  }
  return session;
};

/** Returns the length of the login chain, if it reaches the limit. Later sessions of a chain may end first. */
export const goThrough = (chains: Chains, contact: Contact): number | undefined => {
  const { toPort, beganS, endedS, upSegments, upPackets } = contact;
  const segments = Number.isNaN(upSegments) ? upPackets : upSegments;
  if (!PORTS.has(toPort) || endedS - beganS < LASTING_MIN_S || segments < SEGMENTS_MIN) {
    return undefined;
  }
  const session = add(chains, contact);
  const further = CHAIN_LOGINS - 1;
  const after = lengthFrom(chains, session, 'target', further);
  const before = lengthFrom(chains, session, 'source', further);
  const logins = before + after - 1;
  return logins >= CHAIN_LOGINS ? logins : undefined;
};
