/**
 * Detects remote execution. An intruder copies a file to another host's share, starts it as a service, a task or through WMI, and
 * gets a connection back. Administrators do each of these too. Two of them between the same hosts within minutes are how psexec and
 * wmiexec work, and also how software is deployed.
 */

import { CLUE } from '#proto/clues.ts';
import { peek, sizeOf } from '#proto/lru.ts';
import { type Contact, has } from './contact.ts';
import { type Kept, keptAt, newKept, settleAt } from './kept.ts';

/** When one host last copied a file to another, accessed its services, and ran a method on it, s; 0 = never. */
type Grip = { broughtS: number; ordersS: number; runsS: number };

export type Control = { readonly grips: Kept<Grip> };
export const newControl = (pairsMax: number): Control => ({ grips: newKept(pairsMax) });

const WITHIN_S = 600;
const SHARES: ReadonlySet<number> = new Set([139, 445]);
/** The approximate size of the smallest executables that connect back. */
const BROUGHT_BYTES_MIN = 16_000;
const BROUGHT_PER_GOT = 4;
/** Ports that hosts of a Windows domain use all day: DNS, authentication, directories, shares and remote desktops. */
const DOMAIN_PORTS: ReadonlySet<number> = new Set([
  ...[53, 88, 111, 123, 135, 139, 389, 445, 464, 636, 3268, 3269, 3389, 5985, 5986],
]);
/** The start of the dynamic RPC port range of Windows. */
const RPC_PORT_FROM = 49_152;

export const CONTROL_SIGNS = 2;

/**
 * `once`: at most three methods were called, as in interactive use; inventory tools call dozens. `leaves`: a service, task or WMI
 * object that starts programs was created on the other host.
 */
export type Grasp = {
  readonly signs: number;
  readonly brought: boolean;
  readonly ordered: boolean;
  readonly runs: boolean;
  readonly once: boolean;
  readonly leaves: boolean;
  readonly calledBack: boolean;
  /** A WinRM login used a password and the host's IP address, which no Windows tool does by default. */
  readonly shell: boolean;
  readonly planted: boolean;
};

const NOTHING: Grip = { broughtS: 0, ordersS: 0, runsS: 0 };

/** WMI method calls have the same operation numbers as calls that create a service. The bound interface distinguishes them. */
const isRun = (clues: number): boolean =>
  (clues & CLUE.management) !== 0 &&
  ((clues & CLUE.runs) !== 0 ||
    (clues & (CLUE.addsService | CLUE.bindsServices)) === CLUE.addsService);

const note = (grip: Grip, { clues, toPort, upBytes, downBytes, endedS }: Contact): void => {
  if ((clues & CLUE.services) !== 0) grip.ordersS = endedS;
  if (isRun(clues)) grip.runsS = endedS;
  const isBrought = upBytes >= BROUGHT_BYTES_MIN && upBytes >= BROUGHT_PER_GOT * downBytes;
  if (isBrought && SHARES.has(toPort)) grip.broughtS = endedS;
};

const isCallBack = ({ toPort, isBegun }: Contact): boolean =>
  isBegun && !DOMAIN_PORTS.has(toPort) && toPort < RPC_PORT_FROM;

const countOf = (seen: readonly boolean[]): number => seen.filter(Boolean).length;

const graspOf = (grip: Grip, contact: Contact, calledBack: boolean): Grasp => {
  const { endedS } = contact;
  const isRecent = (whenS: number): boolean => whenS > 0 && Math.abs(endedS - whenS) <= WITHIN_S;
  const [brought, ordered] = [isRecent(grip.broughtS), isRecent(grip.ordersS)];
  const runs = isRecent(grip.runsS);
  const once = isRun(contact.clues) && !has(contact, CLUE.often);
  const leaves =
    has(contact, CLUE.management, CLUE.leaves) ||
    has(contact, CLUE.bindsServices, CLUE.addsService) ||
    has(contact, CLUE.bindsTasks, CLUE.addsTask);
  // An executable is copied to an administrative share.
  const planted = has(contact, CLUE.adminShare, CLUE.program);
  const shell = has(contact, CLUE.remoteShell, CLUE.numbered);
  // The last three count twice: each of them is enough alone.
  const signs =
    countOf([brought, ordered, runs, once, calledBack]) + 2 * countOf([leaves, shell, planted]);
  return { signs, brought, ordered, runs, once, leaves, calledBack, shell, planted };
};

/** Returns the signs, if there are enough, that the initiator controls the other host or is connecting back to its controller. */
export const grasp = ({ grips }: Control, contact: Contact): Grasp | undefined => {
  const { source, target, clues, toPort } = contact;
  if ((clues & ~CLUE.unheard) !== 0 || SHARES.has(toPort)) {
    const key = `${source}${target}`;
    const grip = keptAt(grips, key, () => ({ ...NOTHING }));
    note(grip, contact);
    if (grip.broughtS + grip.ordersS + grip.runsS > 0) settleAt(grips, key);
    const held = graspOf(grip, contact, false);
    if (held.signs >= CONTROL_SIGNS) return held;
  }
  if (sizeOf(grips.settled) === 0 || !isCallBack(contact)) return undefined;
  const key = `${target}${source}`;
  const grip = peek(grips.settled, key);
  if (grip === undefined) return undefined;
  const held = graspOf(grip, contact, true);
  return held.signs >= CONTROL_SIGNS ? held : undefined;
};
