/**
 * A stored delivery: its sender, its sequence number, and its message in the layout of the release that sent it. A later release may
 * have other optional fields. An incompatible message is logged and stays stored.
 */
import { type Declaration, type Declared, isDelivery } from '#native/lanes/fields.ts';
import { encodeNested } from '#native/lanes/nested.ts';
import { err, ok, type Result } from '#proto/result.ts';
import type { Message } from '../mailbox/message.ts';
import { fieldsFrom, layoutsOf, misfit } from '../remote/wire.ts';

export type Letter = {
  /** Path of the sender, and its own number for this message. */
  readonly sender: string;
  readonly n: number;
  readonly kind: string;
  /** JSON of how the sender declares this kind of message. */
  readonly layout: string;
  readonly body: Uint8Array;
  /** W3C header of the step that delivered it; '' without one. */
  readonly trace: string;
};

/** As many as a program has kinds of messages, and more: texts from outside must not fill the memory. */
const KNOWN_MAX = 1024;

export const sealed = (
  declaration: Declaration,
  { kind, ...fields }: Message,
  from: Pick<Letter, 'sender' | 'n' | 'trace'>,
): Letter => {
  const at = Object.keys(declaration).indexOf(kind);
  const body = encodeNested(kind, layoutsOf(declaration)[at]!.message, fields);
  return { ...from, kind, layout: JSON.stringify(declaration[kind]), body };
};

type Theirs = Result<ReturnType<typeof layoutsOf>[number], string>;

/**
 * Reads letters for an actor with these messages. The error says what does not fit, or is damaged: a disk may change bytes, and
 * anybody may have written into a topic.
 */
export const openerOf = (declaration: Declaration) => {
  const known = new Map<string, Theirs>();
  const theirsOf = ({ kind, layout }: Letter): Theirs => {
    const ours = Object.hasOwn(declaration, kind) ? declaration[kind] : undefined;
    if (ours === undefined || !isDelivery(ours)) return err(`there is no delivery ${kind}`);
    const theirs = { [kind]: JSON.parse(layout) as Declared };
    const fault = misfit(declaration, theirs);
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
