/** A program's code may throw any value, and the main thread gets it as it is. */
import { inspect } from 'node:util';
import { bounded } from '../control/bounded.ts';

const SHOWN = { depthMax: 3, entriesMax: 20, textMax: 500, valuesMax: 100 } as const;

/** What `String` makes of an object that has no text of its own. */
export const NO_TEXT = '[object Object]';

/** Shows any value on one line, shortened and without secrets. */
export const inspected = (fault: unknown): string =>
  inspect(bounded(fault, SHOWN), { depth: SHOWN.depthMax, breakLength: Number.POSITIVE_INFINITY });

/** Returns an Error as it is. Any other value becomes the message of one that has no stack, because its origin is unknown. */
export const asError = (fault: unknown): Error & { readonly code?: string } => {
  if (fault instanceof Error) return fault;
  const text = typeof fault === 'string' ? fault : inspected(fault);
  return Object.assign(new Error(text), { stack: '' });
};

/** Describes a value that is no Error on the thread that has thrown it, where it may still have a `toString` of its own. */
export const thrownText = (fault: unknown): string => {
  try {
    const text = String(fault);
    if (text !== NO_TEXT) return text;
  } catch {
    // It has no prototype, or a field that hides toString.
  }
  return inspected(fault);
};

export type ErrorTexts = {
  readonly name: string;
  readonly message: string;
  readonly stack: string;
};

const CAUSES_MAX = 4;

/**
 * A line for each error behind this one, with its code and its place. Their messages are left out, because code often wraps an error
 * for the very reason that it quotes a secret.
 */
const causesOf = (fault: Error): string => {
  const chain = new Set([fault]);
  for (const one of chain) {
    const inner = one instanceof AggregateError ? [one.cause, one.errors].flat() : [one.cause];
    for (const cause of inner)
      if (cause instanceof Error && chain.size <= CAUSES_MAX) chain.add(cause);
  }
  const lineOf = ({ name, code, message, stack }: Error & { readonly code?: unknown }): string => {
    const place = /\n {4}at .+/.exec(thrownText(stack).replace(`: ${message}`, ''))?.[0] ?? '';
    return `\ncaused by ${thrownText(name)}${typeof code === 'string' ? ` ${code}` : ''}${place}`;
  };
  return [...chain].slice(1).map(lineOf).join('');
};

const withCauses = (stack: string, fault: Error): string => {
  try {
    return stack + causesOf(fault);
  } catch {
    return stack; // A getter has thrown, which must not hide the error itself.
  }
};

/** The parts of an Error may be anything too, for example after `Object.assign(error, response)`. */
export const errorTexts = (fault: unknown): ErrorTexts => {
  if (!(fault instanceof Error)) return { name: '', message: thrownText(fault), stack: '' };
  const { name, message, stack } = fault;
  return {
    name: thrownText(name),
    message: thrownText(message),
    stack: stack ? withCauses(thrownText(stack), fault) : '',
  };
};
