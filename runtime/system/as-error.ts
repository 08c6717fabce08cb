/** A program's code may throw any value, and the main thread gets it as it is. */
import { inspect } from 'node:util';
import { bounded } from '../control/bounded.ts';

const SHOWN = { depthMax: 3, entriesMax: 20, textMax: 500, valuesMax: 100 } as const;

/** Returns an Error as it is. Any other value becomes the message of one that has no stack, because its origin is unknown. */
export const asError = (fault: unknown): Error & { readonly code?: string } => {
  if (fault instanceof Error) return fault;
  const shown = { depth: SHOWN.depthMax, breakLength: Number.POSITIVE_INFINITY };
  const text = typeof fault === 'string' ? fault : inspect(bounded(fault, SHOWN), shown);
  return Object.assign(new Error(text), { stack: '' });
};
