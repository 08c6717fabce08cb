/** Which certificates in an operator's file of authorities are trusted. */

/**
 * Returns the TLS options by which each certificate in `ca` is trusted. By default OpenSSL trusts only self-signed ones, and adding
 * the root of an intermediate authority would extend the trust to all its other intermediates.
 */
export const trustIn = <Pem>(
  ca: Pem | undefined,
): { readonly ca?: Pem; readonly allowPartialTrustChain?: true } =>
  ca ? { ca, allowPartialTrustChain: true } : {};

/** For the text of a file. Node takes an empty `ca` for none at all and trusts every public authority, while a blank line trusts nobody. */
export const neverEmpty = <Pem>(ca: Pem): Pem | string => (ca === '' ? '\n' : ca);
