/** Which certificates in an operator's file of authorities are trusted. */

/**
 * Returns the TLS options by which each certificate in `ca` is trusted. By default OpenSSL trusts only self-signed ones, and adding
 * the root of an intermediate authority would extend the trust to all its other intermediates. Node takes an empty text for
 * none at all, and would then trust every public authority.
 */
export const trustIn = <Pem>(
  ca: Pem | undefined,
): { readonly ca?: Pem | never[]; readonly allowPartialTrustChain?: true } =>
  ca === undefined ? {} : { ca: ca || [], allowPartialTrustChain: true };
