/** A server's certificate can be wrong although its authority is trusted. Naming another authority does not help then. */
import { expect, test } from 'vitest';
import { connectionFault } from '#actors/enforcer/backends/kubernetes/faults.ts';
import { explainFault } from '#native/postgres.ts';
import { explainRedis } from '#native/redis.ts';

test.each([
  ['CERT_HAS_EXPIRED', 'certificate has expired', /has expired: renew it$/],
  ['CERT_NOT_YET_VALID', 'certificate is not yet valid', /correct the clock/],
  [
    'ERR_TLS_CERT_ALTNAME_INVALID',
    "Hostname/IP does not match certificate's altnames",
    /another host/,
  ],
])('%s has its own remedy for every kind of server', (code, message, remedy) => {
  const fault = Object.assign(new Error(message), { code });
  expect.soft(explainFault(fault, 'postgres://db/x')).toMatch(remedy);
  expect.soft(explainRedis(fault, 'rediss://redis')).toMatch(remedy);
  expect.soft(connectionFault('list', 'https://cluster', fault)).toMatchObject({
    code: 'bad-certificate',
    reason: expect.stringMatching(remedy),
  });
});
