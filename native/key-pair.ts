/** Checks a certificate and its private key before TLS uses them. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';

type Pem = string | Buffer;

/**
 * Returns why the two cannot be used together, or undefined. OpenSSL's own messages name neither of them. It also accepts a key of
 * another algorithm than the certificate's, and then fails every handshake.
 */
export const keyPairFault = (cert: Pem, key: Pem): string | undefined => {
  let privateKey: KeyObject;
  try {
    privateKey = createPrivateKey(key);
  } catch {
    return key.includes('ENCRYPTED')
      ? 'the key is encrypted, and is needed without a passphrase'
      : 'the key is not a private key in PEM';
  }
  try {
    // As text, because bytes could also be DER, which TLS does not take.
    const isPair = new X509Certificate(String(cert)).checkPrivateKey(privateKey);
    return isPair ? undefined : 'the key does not belong to the certificate';
  } catch {
    return 'the certificate is not in PEM';
  }
};
