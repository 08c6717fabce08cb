/**
 * The responses that the headline needs. The browser requests them as soon as it has the HTML, so they are there when the script
 * starts, and the page is drawn only once.
 */
import { hearFirst } from './live.ts';
import { askFirstLists } from './queries.ts';
import { isKnownAtOnce } from './session.ts';

/** If the node takes longer, the page is drawn in its loading state. */
const PATIENCE_MS = 300;

export const askFirst = async (): Promise<void> => {
  if (!isKnownAtOnce()) return;
  const lists = location.pathname === '/' ? askFirstLists() : [];
  const late = new Promise((resolve) => setTimeout(resolve, PATIENCE_MS));
  await Promise.race([Promise.all([hearFirst(), ...lists]), late]);
};
