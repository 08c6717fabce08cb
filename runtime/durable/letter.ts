/**
 * A stored delivery: its sender, its sequence number, and its message in the layout of the release that sent it. A later release may
 * have other optional fields, or more words in a `oneOf`. An incompatible message is logged and stays stored.
 */
import { type Declaration, type Declared, isDelivery } from '#native/lanes/fields.ts';
import { encodeNested } from '#native/lanes/nested.ts';
import { oncePer } from '#proto/once-per.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Message } from '../mailbox/message.ts';
import { fieldsFrom, jsonOf, layoutsOf, misfit } from '../remote/wire.ts';

export type Letter = {
  /** Path of the sender, and its own number for this message. */
  readonly sender: string;
  readonly n: number;
  readonly kind: string;
  /** The sender's declaration of this message kind, as JSON. */
  readonly layout: string;
  readonly body: Uint8Array;
  /** The W3C traceparent of the step that sent the delivery, or '' if it had none. */
  readonly trace: string;
};

/** Bounds the layout cache, so that external input cannot exhaust memory. A program has fewer message kinds than this. */
const KNOWN_MAX = 1024;

const layoutOf = oncePer((declared: Declared) => ({ text: jsonOf(declared) }));

export const sealed = (
  declaration: Declaration,
  { kind, ...fields }: Message,
  from: Pick<Letter, 'sender' | 'n' | 'trace'>,
): Letter => {
  const at = Object.keys(declaration).indexOf(kind);
  const body = encodeNested(kind, layoutsOf(declaration)[at]!.message, fields);
  return { ...from, kind, layout: layoutOf(declaration[kind]!).text, body };
};

type Theirs = Result<ReturnType<typeof layoutsOf>[number], string>;

/**
 * Returns a decoder of letters for an actor with this declaration. Its errors describe what is incompatible or corrupt: a disk can
 * corrupt bytes, and any producer can write to a topic.
 */
export const openerOf = (declaration: Declaration) => {
  const known = new Map<string, Theirs>();
  const theirsOf = ({ kind, layout }: Letter): Theirs => {
    const ours = Object.hasOwn(declaration, kind) ? declaration[kind] : undefined;
    if (ours === undefined || !isDelivery(ours)) return err(`there is no delivery ${kind}`);
    const theirs = { [kind]: JSON.parse(layout) as Declared };
    const fault = misfit(declaration, theirs, 'stored');
    return fault === undefined ? ok(layoutsOf(theirs)[0]!) : err(fault);
  };
  const read = (letter: Letter): Result<Message, string> => {
    const key = `${letter.kind} ${letter.layout}`;
    const theirs = known.get(key) ?? theirsOf(letter);
    if (known.size >= KNOWN_MAX) known.clear();
    known.set(key, theirs);
    if (!theirs.ok) return theirs;
    return ok({ ...fieldsFrom(theirs.value.message, letter.body), kind: letter.kind });
  };
  return (letter: Letter): Result<Message, string> => {
    try {
      return read(letter);
    } catch (fault) {
      return err(`it is damaged: ${(fault as Error).message}`);
    }
  };
};
