/**
 * Parses the query logs of resolvers, alone or mixed with other lines. A query is recorded at its own line, so it counts once
 * whether or not answers are logged, and across a restart. While it waits, a later line may add that the name does not exist.
 */
import { holds, type Lru, newLru, peek, remove, touch } from '#proto/lru.ts';
import { unreachable } from '#proto/result.ts';
import { DNS_PORT } from '../../capture/question.ts';
import type { Question } from '../../exporters/record.ts';
import { isFlow, type LogFormat, type Told, timeFault } from '../format.ts';
import { questionOf } from '../names.ts';
import { unwrapped } from './envelope.ts';
import { type Query, type Said, saidIn } from './lines.ts';
import { stampReader } from './stamp.ts';

/** BIND writes a name twice, with up to four characters for each of its 255 bytes. */
const LINE_LETTERS_MAX = 4_096;
/** The limits on names that await an answer, and on queries per name. Beyond them, the oldest stay unanswered. */
const NAMES_MAX = 8_192;
const ALIKE_MAX = 32;

/** The unspecified address (RFC 4291, 2.5.2), as in tables without addresses. */
const UNTOLD = '::';
const LOOPBACK = /^(?:(?:::ffff:)?127\.|::1$)/;

const UNTIMED =
  'it begins with no time: set print-time in the channel of BIND, or use journalctl -o short-iso or kubectl logs --timestamps';
const NO_QUERIES =
  'it has no queries in a known format: set log-queries in dnsmasq, log-replies in Unbound, querylog in BIND, log in CoreDNS, ' +
  "or quiet=no in PowerDNS Recursor 4.8 or newer. Other resolvers, and JSON other than Docker's, are not read";
const NAMELESS = 'dnsmasq does not write names with unprintable characters';
const OWN = "the resolver's own machine has asked, by an address that names no host (loopback)";

const toldOf = (query: Query, time: string, atUs: number, isLost: boolean): Told => {
  const { client, port, server = UNTOLD, isTcp, name, type } = query;
  if (name === undefined) return { fault: NAMELESS };
  if (!(atUs > 0)) return timeFault(time);
  const told = questionOf({
    ends: [
      { address: client, port },
      { address: server, port: DNS_PORT },
    ],
    protocol: isTcp === true ? 'tcp' : 'udp',
    ...{ time, firstUs: atUs, lastUs: atUs, name, type, isLost },
  });
  return isFlow(told) && LOOPBACK.test(client) ? { fault: OWN } : told;
};

type Open = {
  /** Pending queries by the key of their answer, newest last. An unusable query is stored as undefined. */
  readonly questions: Lru<string, (Question | undefined)[]>;
  /** Set if the previous line was a CNAME in the answer for this key. */
  alias: { readonly key: string; readonly process: string } | undefined;
};

const expect = ({ questions }: Open, key: string, told: Told): void => {
  const alike = peek(questions, key) ?? [];
  if (alike.push(isFlow(told) ? told.question : undefined) > ALIKE_MAX) alike.shift();
  touch(questions, key, alike, NAMES_MAX);
};

/** Applies an answer to the newest pending query for `key`. Returns false if there is none. */
const answerOne = ({ questions }: Open, key: string, isLost: boolean): boolean => {
  const alike = peek(questions, key);
  if (alike === undefined) return false;
  const question = alike.pop();
  if (question !== undefined) question.isLost = isLost;
  if (alike.length === 0) remove(questions, key);
  return true;
};

const answerAll = (open: Open, record: Extract<Said, { kind: 'record' }>): void => {
  const { process, is } = record;
  const first = open.alias?.process === process ? open.alias.key : record.key;
  open.alias = is === 'alias' ? { key: first, process } : undefined;
  if (is === 'alias') return;
  for (const key of [first, record.key]) {
    for (const question of peek(open.questions, key) ?? []) {
      if (question !== undefined) question.isLost = is === 'lost';
    }
    remove(open.questions, key);
  }
};

/**
 * PowerDNS logs no response code for an answer from its packet cache, so the names that did not exist are remembered in `lost`.
 * Otherwise only the first of the hosts that look up the same generated domains would be reported.
 */
const isCachedLost = (
  lost: Lru<string, true>,
  key: string,
  isLost: boolean | undefined,
): boolean => {
  if (isLost === undefined) return holds(lost, key);
  if (isLost) touch(lost, key, true, NAMES_MAX);
  else remove(lost, key);
  return isLost;
};

/** `now`: Unix ms, for times without a year. */
export const resolverFormat = (now: () => number): LogFormat => {
  const microsecondsAt = stampReader(now);
  const open: Open = { questions: newLru(), alias: undefined };
  const lost: Lru<string, true> = newLru();
  const tell = (query: Query, time: string | undefined, isLost: boolean): Told =>
    time === undefined ? { fault: UNTIMED } : toldOf(query, time, microsecondsAt(time), isLost);
  return {
    header: () => undefined,
    line: (text) => {
      if (text.length > LINE_LETTERS_MAX) return 'other';
      const { time, rest } = unwrapped(text);
      const said = saidIn(rest);
      if (said === undefined) return 'other';
      switch (said.kind) {
        case 'query': {
          const told = tell(said.query, time, false);
          if (said.key !== undefined) expect(open, said.key, told);
          open.alias = undefined;
          return told;
        }
        case 'reply':
          if (said.key !== undefined && answerOne(open, said.key, said.isLost)) return 'other';
          return tell(said.query, time, said.isLost);
        case 'cacheable':
          return tell(said.query, said.time, isCachedLost(lost, said.key, said.isLost));
        case 'record':
          answerAll(open, said);
          return 'other';
        default:
          return unreachable(said);
      }
    },
    remedy: NO_QUERIES,
    outlastsFile: true,
  };
};
