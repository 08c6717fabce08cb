/** The certificate of the API, read again when its files have changed. */
import { readFileSync } from 'node:fs';
import type { Server } from 'node:https';
import { createSecureContext, type SecureContextOptions, type TlsOptions } from 'node:tls';
import { fileStamp, whenChanged } from '#native/file-stamp.ts';
import { keyPairFault } from '#native/key-pair.ts';
import type { TlsSettings } from '../config.ts';

/** Older versions are insecure, and no current browser supports them. */
const VERSION_MIN = 'TLSv1.2';

/** Throws an error that names the files and the remedy. */
const readCertificate = (files: TlsSettings): SecureContextOptions => {
  try {
    const given = { cert: readFileSync(files.cert), key: readFileSync(files.key) };
    const fault = keyPairFault(given.cert, given.key);
    if (fault !== undefined) throw new Error(fault);
    const known = files.ca === undefined ? given : { ...given, ca: readFileSync(files.ca) };
    createSecureContext(known);
    return { ...known, minVersion: VERSION_MIN };
  } catch (cause) {
    const what = `${Object.values(files).join(', ')}`;
    const { message } = cause as Error;
    throw new Error(`of the files of api.tls (${what}) one cannot be used: ${message}`, { cause });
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
 * certificate stays in use.
 */
export const renewCertificate = (
  server: Server,
  settings: TlsSettings,
  say: (fault: string) => void,
): void => {
  const renew = (): void => server.setSecureContext(readCertificate(settings));
  const stampNow = (): string => stampOf(settings);
  server.prependListener('connection', whenChanged(stampNow, renew, say, stampNow()));
};
