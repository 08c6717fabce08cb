/** What is said of a database that cannot be used. */
import { expect, test } from 'vitest';
import { explainFault } from '#native/postgres.ts';

const error = (code: string, message: string): Error => Object.assign(new Error(message), { code });

test.each(['/zzz+a', '12/zzz', 'a@zzz/zzz', 'a@zzz#a', 'a@zzz?a'])(
  'no part of the password %s is taken for the server and shown',
  (password) => {
    const url = `postgres://me:${password}@db:5432/x`;
    const unknown = error('ENOTFOUND', `getaddrinfo ENOTFOUND ${new URL(url).hostname}`);
    expect(explainFault(unknown, url)).not.toContain('zzz');
    expect(explainFault(unknown, url)).toContain('percent-encode');
  },
);

test('an @ in the value of a parameter is no mistake', () => {
  const unknown = error('ENOTFOUND', 'getaddrinfo ENOTFOUND db');
  expect(explainFault(unknown, 'postgres://db/x?user=me@tenant')).toMatch(
    /^db:5432\/x: .*the DNS$/,
  );
});

test('the remedy for an invalid URL also points to its port', () => {
  const invalid = Object.assign(new TypeError('Invalid URL'), { code: 'ERR_INVALID_URL' });
  expect(explainFault(invalid, 'postgres://u@db:54320000/d')).toContain('check host and port');
});
