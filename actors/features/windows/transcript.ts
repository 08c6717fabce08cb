/**
 * A hash of what a client has sent since its last refused login, in protocols other than HTTP, TLS, SSH and remote desktops. It shows
 * whether a refused login repeats an earlier one, without knowing the protocol. The user name is kept apart, to go with the next password.
 */
import { SPEECH } from '#proto/flow-batch.ts';
import { isKnownLogin, LOGIN_IN_HEADER } from '#proto/web-logins.ts';
import { type Connections, E, HALF_BITS, LOW_HALF } from './conversation.ts';
import type { Segment } from './segment.ts';
import { pair } from './sketch.ts';

/** The low half of the word has the messages, and the bits above it the name. Higher values are marks of TLS (stalls.ts). */
const NAME_MASK = 0xfff;
const WORD_MAX = (NAME_MASK << HALF_BITS) | LOW_HALF;
/** Replaces the hash of the messages if one of them is too long or was cut off. */
const UNKNOWN = LOW_HALF;

const isPlain = (speech: number): boolean =>
  speech <= SPEECH.refusal ||
  speech === SPEECH.denial ||
  speech === SPEECH.welcome ||
  speech === SPEECH.cut;

/** Frees the word for another protocol, as after STARTTLS. `before` is the conversation's previous protocol. */
export const heedProtocol = ({ words }: Connections, at: number, before: number): void => {
  const isLeft = isPlain(before) && !isPlain(words[at + E.speech]!);
  if (isLeft && words[at + E.transcript]! <= WORD_MAX) words[at + E.transcript] = 0;
};

/** Neither 0 nor `mask`, which have meanings of their own. */
const shortened = (hash: number, mask: number): number => 1 + ((hash >>> 0) % (mask - 1));

/**
 * Adds the client's segment `p`, and returns the hash of its credentials, or 0. A password that follows a user name gets a hash of both,
 * because a spraying attack changes only the name. SMTP's AUTH LOGIN encodes that name just like the password.
 */
export const transcribe = ({ words }: Connections, at: number, p: Segment): number => {
  if (!isPlain(words[at + E.speech]!)) return p.clientHash;
  const word = words[at + E.transcript]!;
  const name = (word >>> HALF_BITS) & NAME_MASK;
  const before = word & LOW_HALF;
  const isUnknown = before === UNKNOWN || p.messageHash === 0;
  const messages = isUnknown ? UNKNOWN : shortened(pair(before, p.messageHash), LOW_HALF);
  const named = p.userHash || p.clientHash;
  const next = named === 0 ? 0 : shortened(named, NAME_MASK);
  words[at + E.transcript] = (next << HALF_BITS) | messages;
  if (name === 0 || !isKnownLogin(p.clientHash)) return p.clientHash;
  return (pair(name, p.clientHash) & ~LOGIN_IN_HEADER) >>> 0;
};

/** Returns the hash of the messages that the server has just refused, or 0 if they are not known, and begins a new one. */
export const endTranscript = ({ words }: Connections, at: number): number => {
  if (!isPlain(words[at + E.speech]!)) return 0;
  const messages = words[at + E.transcript]! & LOW_HALF;
  words[at + E.transcript] = 0;
  return messages === UNKNOWN ? 0 : messages;
};
