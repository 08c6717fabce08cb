/**
 * An entry of the audit log as a line of JSON. Each names the hash of the line before it and is signed, so no line can be
 * altered, left out or put in by somebody without the node's key.
 */
import { hex, utf8 } from '#proto/bytes.ts';
import type { Crypto, KeyPair } from '#proto/crypto.ts';
import type { Result } from '#proto/result.ts';
import { plain } from '#proto/text.ts';
import type { MessagesTo } from '#runtime/actor.ts';
import { withoutSecrets } from '#runtime/topology/secrets.ts';
import type { audit } from './protocol.ts';
import { readSigned, signedLine } from './signed-line.ts';

type Asked = Extract<MessagesTo<typeof audit>, { readonly kind: 'record' }>;
/** An action to record, from any source. */
export type Deed = Omit<Asked, 'kind' | 'replyTo'>;

export type Entry = {
  /** From 1 on, without a gap. */
  readonly seq: number;
  /** ISO 8601, UTC. */
  readonly at: string;
  readonly node: string;
} & Omit<Deed, 'atMs'>;

/** The fields that a line has in addition to its entry. */
export type Seal = {
  /** SHA-256 of the line before, hex; zeros before the first. */
  readonly previous: string;
  /** The public key that has signed, hex. */
  readonly key: string;
};
export type Sealed = Entry & Seal;

export const BEGINNING = '0'.repeat(64);

const LIMITS = { who: 128, role: 32, from: 128, action: 64, target: 256, reason: 256, request: 64 };

/** Reduces the text to one line of limited length, with secrets masked. */
export const worded = (text: string, max: number): string => plain(withoutSecrets(text), max);

/** The limit of a target over all its entries. The longest order, of a hundred networks, has 6,500 characters. */
const WHOLE_TARGET_MAX = 8192;

/** Splits an action between the words of its target, so that each part fits into an entry. Secrets are masked first, as they span words. */
export const partsOf = (deed: Deed): readonly Deed[] => {
  if (deed.target.length <= LIMITS.target) return [deed];
  const targets: string[] = [];
  for (const word of worded(deed.target, WHOLE_TARGET_MAX).split(' ')) {
    const longer = `${targets.at(-1)} ${word}`;
    if (targets.length > 0 && longer.length <= LIMITS.target) targets[targets.length - 1] = longer;
    else targets.push(word);
  }
  return targets.map((target) => ({ ...deed, target }));
};

const isoOf = (atMs: number): string => {
  const date = new Date(atMs);
  return Number.isNaN(date.getTime()) ? new Date(0).toISOString() : date.toISOString();
};

/** Converts an action into its log entry. */
export const entryOf = (deed: Deed, seq: number, node: string): Entry => {
  const { atMs, via, outcome } = deed;
  const text = (name: keyof typeof LIMITS): string => worded(deed[name], LIMITS[name]);
  return {
    ...{ seq, at: isoOf(atMs), node, who: text('who'), role: text('role'), via },
    ...{ from: text('from'), action: text('action'), target: text('target'), outcome },
    ...{ reason: text('reason'), request: text('request') },
  };
};

export const hashOf = (line: string, crypto: Crypto): string => hex(crypto.sha256(utf8(line)));

/** Returns the signed line, without a newline. */
export const sealed = (entry: Entry, previous: string, keys: KeyPair): string =>
  signedLine('audit.entry.v1', { ...entry, previous }, keys);

/** Verifies the line's signature and returns its entry. */
export const opened = (line: string, crypto: Crypto): Result<Sealed, string> =>
  readSigned<Sealed>('audit.entry.v1', line, crypto);
