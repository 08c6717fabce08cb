/**
 * Sets that the kernel fills as packets pass: addresses that recently completed a TCP handshake, addresses that send datagrams,
 * counts of the known clients' packets that a policy stopped, and counts of all other packets for each limited address. The sets mean
 * the same as in the nftables backend. Pure.
 */
import type { Family } from '../firewall-rules.ts';
import { ADDRESSES_MAX } from '../policy-effects.ts';
import { TALKER_MS } from '../regulars.ts';
import type { Element, SetSpec } from '../set-elements.ts';
import { SET_PREFIX } from './layout.ts';

export const FAMILIES: readonly Family[] = [4, 6];

/** The name that ipset has for an address family. */
export const inetOf = (family: Family): string => (family === 4 ? 'inet' : 'inet6');
const REMEMBERED_S = 3600;

export const clientsOf = (family: Family): string => `${SET_PREFIX}clients${family}`;
export const hitsOf = (family: Family): string => `${SET_PREFIX}hits${family}`;
export const talkersOf = (family: Family): string => `${SET_PREFIX}talkers${family}`;
export const strangersOf = (family: Family): string => `${SET_PREFIX}strangers${family}`;

const NAMES = [clientsOf, talkersOf, hitsOf, strangersOf];

export const clientSetNames: ReadonlySet<string> = new Set(
  FAMILIES.flatMap((family) => NAMES.map((nameOf) => nameOf(family))),
);

/** A set that is there already stays as it is, with all its addresses. */
export const createClientSets = (): readonly string[] =>
  FAMILIES.flatMap((family) =>
    NAMES.map((nameOf) => {
      const counters = nameOf === hitsOf || nameOf === strangersOf ? ' counters' : '';
      return (
        `create ${nameOf(family)} hash:ip family ${inetOf(family)} timeout ${REMEMBERED_S} ` +
        `maxelem ${ADDRESSES_MAX}${counters} -exist`
      );
    }),
  );

export const isClient = (family: Family): string => `-m set --match-set ${clientsOf(family)} src`;
export const isStranger = (family: Family): string =>
  `-m set ! --match-set ${clientsOf(family)} src`;

/** Continues a match so that it skips the senders in `exempt`, if there is such a set. */
export const unlessExempt = (exempt: SetSpec | undefined): string =>
  exempt === undefined ? '' : ` -m set ! --match-set ${exempt.name} src`;

/**
 * Counts a packet for one of its addresses. The kernel counts when it looks an address up. Only an address that is not
 * there is added, because adding one again would set its counter back to 0.
 */
export const countFor = (set: string, side: 'src' | 'dst', match: string): string =>
  `${match} -m set ! --match-set ${set} ${side} -j SET --add-set ${set} ${side}`;

/**
 * Records the senders of datagrams. The rule comes after the limits, because packets that a limit has stopped or let through do not
 * show which senders were active before an attack.
 */
export const talkerRule = (family: Family): string =>
  `! -p tcp -j SET --add-set ${talkersOf(family)} src --exist --timeout ${TALKER_MS / 1000}`;

export const rememberScript = (clients: readonly Element[], atMs: number): string =>
  clients
    .map(({ key, expiresMs }) => {
      const leftS = Math.max(1, Math.ceil((expiresMs - atMs) / 1000));
      return `add ${clientsOf(key.includes(':') ? 6 : 4)} ${key} timeout ${leftS} -exist`;
    })
    .join('\n');

const learn = (family: Family, side: 'src' | 'dst'): string =>
  `-j SET --add-set ${clientsOf(family)} ${side} --exist --timeout ${REMEMBERED_S}`;

export const learningRule = (family: Family): string =>
  `-p tcp -m conntrack --ctstate ESTABLISHED --ctstatus ASSURED ${learn(family, 'src')}`;

/** An untracked connection is never assured, but the host sends data only after a complete handshake. */
export const untrackedLearningRule = (family: Family): string =>
  `-p tcp --tcp-flags SYN,RST,PSH,ACK PSH,ACK ${learn(family, 'dst')}`;
