/**
 * A report names no address where there are two or more, and none that the settings of the detector protect. That alone
 * does not say how many there were.
 */

/** Stands in a column of addresses. */
export const UNNAMED_TARGET = 'several, or protected';

type Evidence = { readonly ends?: { readonly sources?: unknown } | null };

/** `evidence`: of a report of the attack. It names its sources where they are few, and more may have come since. */
export const unnamedSource = (evidence?: Evidence | null): string => {
  const sources = evidence?.ends?.sources;
  return Array.isArray(sources) && sources.length > 1
    ? `from at least ${sources.length} addresses`
    : 'from several addresses, or a protected one';
};
