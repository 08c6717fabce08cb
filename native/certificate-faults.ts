/** Remedies, by Node's error code, for a server's certificate that is wrong although its authority may be trusted. */
export const CERTIFICATE_REMEDIES: { readonly [code: string]: string } = {
  ERR_TLS_CERT_ALTNAME_INVALID:
    'its certificate is for another host: use the name in the certificate, or a right one',
  CERT_HAS_EXPIRED: 'its certificate has expired: renew it',
  CERT_NOT_YET_VALID:
    'its certificate is not valid yet: correct the clock of this machine, or of the one that issued it',
};

/** Whether OpenSSL cannot load our own certificate or key. Its message, such as `bad decrypt`, names neither. */
export const isOfOwnKey = (code: string): boolean =>
  /^ERR_OSSL_(?:BAD_DECRYPT|UNSUPPORTED|PEM_\w+|X509_KEY_\w+)$/.test(code);

export const KEY_PAIR_RULE = 'must be in PEM, belong together, and be without a passphrase';
