/** The certificate of the API, read again when its files have changed. */

import { X509Certificate } from 'node:crypto';
import type { Server } from 'node:https';
import { createSecureContext, type SecureContextOptions, type TlsOptions } from 'node:tls';
import { fileStamp, whenChanged } from '#native/file-stamp.ts';
import { keyPairFault } from '#native/key-pair.ts';
import { readNamed } from '#native/named-read.ts';
import type { TlsSettings } from '../config.ts';

/** Older versions are insecure, and no current browser supports them. */
const VERSION_MIN = 'TLSv1.2';

/** Throws an error that names the files and the remedy. */
const readCertificate = (files: TlsSettings): SecureContextOptions => {
  try {
    const given = { cert: readNamed(files.cert), key: readNamed(files.key) };
    const fault = keyPairFault(given.cert, given.key);
    if (fault !== undefined) throw new Error(fault);
    const known = files.ca === undefined ? given : { ...given, ca: readNamed(files.ca) };
    createSecureContext(known);
    return { ...known, minVersion: VERSION_MIN };
  } catch (cause) {
    const what = `${Object.values(files).join(', ')}`;
    const { message } = cause as Error;
    throw new Error(`of the files of api.tls (${what}) one cannot be used: ${message}`, { cause });
  }
};

/** Returns why clients refuse the certificate in `file` now, or undefined. */
const expiryOf = (file: string, endsAt: Date): string | undefined =>
  Date.now() > endsAt.getTime()
    ? `the certificate ${file} expired at ${endsAt.toISOString()}: renew it`
    : undefined;

/** Of a chain, this reads the first certificate, which is the server's. */
const endOf = ({ cert }: SecureContextOptions): Date =>
  new X509Certificate(String(cert)).validToDate;

const PEM_CERTIFICATES = /-----BEGIN (?:\w+ )?CERTIFICATE-----[^-]+-----END [\w ]+-----/g;

/** A server accepts only chains that end in a root, or in a certificate that is marked as trusted. */
const isAnchor = (pem: string): boolean => {
  const { subject, issuer } = new X509Certificate(pem);
  return subject === issuer || pem.startsWith('-----BEGIN TRUSTED');
};

/** Node takes any bytes as `ca`, and then trusts nobody. That is only a warning, because the other ways to log in still work. */
const authorityFault = (files: TlsSettings, { ca }: SecureContextOptions): string | undefined => {
  if (ca === undefined) return undefined;
  const found = String(ca).match(PEM_CERTIFICATES);
  if (found === null)
    return `${files.ca} holds no certificate in PEM: convert it with openssl x509`;
  try {
    return found.some(isAnchor)
      ? undefined
      : `${files.ca} holds no root: add it, or mark the intermediate authority with openssl x509 -addtrust clientAuth`;
  } catch (fault) {
    return `${files.ca} holds a damaged certificate: ${(fault as Error).message}`;
  }
};

/** Returns why the files cannot be used, or why clients would refuse them; otherwise undefined. */
export const certificateFault = (files: TlsSettings): string | undefined => {
  try {
    const certificate = readCertificate(files);
    return expiryOf(files.cert, endOf(certificate)) ?? authorityFault(files, certificate);
  } catch (fault) {
    return (fault as Error).message;
  }
};

/** A client without a certificate, or with one from another authority, may still log in. */
export const secured = (files: TlsSettings): TlsOptions => ({
  ...readCertificate(files),
  ...(files.ca !== undefined && { requestCert: true, rejectUnauthorized: false }),
});

const stampOf = ({ cert, key, ca = key }: TlsSettings): string =>
  [cert, key, ca].map(fileStamp).join();

/**
 * Checks the files for changes on each connection, which is cheap compared with a handshake. If the new files are unusable, the old
 * certificate stays in use. An expired one stays in use too, because a client may still accept it, and is reported once.
 */
export const renewCertificate = (
  server: Server,
  settings: TlsSettings,
  say: (what: string, fault: string) => void,
): void => {
  let unreportedEnd: Date | undefined;
  const adopt = (certificate: SecureContextOptions): void => {
    unreportedEnd = endOf(certificate);
    const fault = authorityFault(settings, certificate);
    if (fault !== undefined) say('no client certificate is accepted', fault);
  };
  adopt(readCertificate(settings));
  const renew = (): void => {
    const certificate = readCertificate(settings);
    server.setSecureContext(certificate);
    adopt(certificate);
  };
  const stampNow = (): string => stampOf(settings);
  const refuse = (fault: string): void => say('the new certificate is not used', fault);
  const renewIfChanged = whenChanged(stampNow, renew, refuse, stampNow());
  const reportExpiry = (): void => {
    const fault = unreportedEnd && expiryOf(settings.cert, unreportedEnd);
    if (fault === undefined) return;
    unreportedEnd = undefined;
    say('clients refuse the certificate', fault);
  };
  reportExpiry();
  server.prependListener('connection', () => {
    renewIfChanged();
    reportExpiry();
  });
};
