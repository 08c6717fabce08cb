/**
 * Labels for a missing address. A report omits the address if there are several, or if the detector's settings protect it, so its
 * absence does not show how many there were.
 */

/** The placeholder in a column of addresses. */
export const UNNAMED_TARGET = 'several, or protected';

type Evidence = { readonly ends?: { readonly sources?: unknown } | null };

/** A report's `evidence` lists its sources if there are few. More may have joined since, so the count is a minimum. */
export const unnamedSource = (evidence?: Evidence | null): string => {
  const sources = evidence?.ends?.sources;
  return Array.isArray(sources) && sources.length > 1
    ? `from at least ${sources.length} addresses`
    : 'from several addresses, or a protected one';
};
