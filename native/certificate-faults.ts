/** Remedies, by Node's error code, for a server's certificate that is wrong although its authority may be trusted. */
export const CERTIFICATE_REMEDIES: { readonly [code: string]: string } = {
  ERR_TLS_CERT_ALTNAME_INVALID:
    'its certificate is for another host: use the name in the certificate, or a right one',
  CERT_HAS_EXPIRED: 'its certificate has expired: renew it',
  CERT_NOT_YET_VALID:
    'its certificate is not valid yet: correct the clock of this machine, or of the one that issued it',
};
