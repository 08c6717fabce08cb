/** Files of credentials that cannot be used are named, and the broker is not blamed for them. */
import { execFileSync } from 'node:child_process';
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { saslOf, tlsOf } from '#runtime/bus/kafka/credentials.ts';
import { faultOf } from '#runtime/bus/kafka/faults.ts';
import { openBus } from '#test/kit/kafka/bus.ts';
import { freePort } from '#test/kit/machine/ports.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { selfSigned } from '#test/kit/servers/certificates.ts';

const folder = temporaryFolder();
const at = (name: string): string => path.join(folder.path, name);

beforeAll(() => {
  execFileSync('openssl', selfSigned(at('ours')), { stdio: 'ignore' });
  const pem = { type: 'pkcs8', format: 'pem' } as const;
  const locked = { ...pem, cipher: 'aes-256-cbc', passphrase: 'hunter2' };
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  writeFileSync(at('next.key'), privateKey.export(pem));
  writeFileSync(at('locked.key'), createPrivateKey(readFileSync(at('ours.key'))).export(locked));
  writeFileSync(at('ours.der'), new X509Certificate(readFileSync(at('ours.crt'))).raw);
});
afterAll(folder.remove);

test.each([
  ['ours.crt', 'next.key', 'the key does not belong to the certificate'],
  ['ours.crt', 'locked.key', 'the key is encrypted'],
  ['ours.crt', 'ours.crt', 'the key is not a private key in PEM'],
  ['ours.der', 'ours.key', 'the certificate is not in PEM'],
])('with %s and %s the log says that %s', async (cert, key, reason) => {
  const tls = tlsOf('bus', { cert: at(cert), key: at(key) });
  const bus = await openBus({ ports: { plain: await freePort() } }, ['t'], { tls });
  await bus.close();
  expect(bus.said[0]).toMatchObject({
    text: expect.stringContaining(`tls.cert and tls.key: ${reason}`),
    fields: { remedy: expect.stringContaining('correct the file') },
  });
});

test.each(['bus', 'telemetry.source'])(
  'a password file of %s that has gone is named',
  async (of) => {
    const passwordFile = at('password');
    writeFileSync(passwordFile, 'hunter2');
    const sasl = saslOf(
      of,
      { mechanism: 'plain', username: 'me', passwordFile, passwordEnv: '' },
      {},
    );
    rmSync(passwordFile);
    // This is how kafkajs wraps whatever is thrown during authentication.
    const wrapped = await Promise.try(() => sasl!.password).catch(
      ({ message }: Error) => new Error(`SASL PLAIN authentication failed: ${message}`),
    );
    expect(faultOf(wrapped)).toMatchObject({
      permanent: false,
      reason: `${of}.sasl.passwordFile: ${passwordFile} cannot be read (ENOENT)`,
    });
  },
);
