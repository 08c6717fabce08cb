import { layoutOf } from './layout.ts';
import { lineReader } from './lines.ts';

/** Explains why a file with these first bytes is not a flow table. */
export const headerFault = (head: Uint8Array): string | undefined => {
  const lines = lineReader();
  const whole = lines.push(head);
  const layout = layoutOf([...whole, ...lines.end()], true);
  return layout?.ok === false ? `is not a table of flows: ${layout.error}` : undefined;
};
