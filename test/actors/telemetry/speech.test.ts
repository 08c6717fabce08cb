import fc from 'fast-check';
import { expect, test } from 'vitest';
import { hashOfLine, lineHash, speechAt } from '#actors/telemetry/capture/speech.ts';
import { webMarksAt } from '#actors/telemetry/capture/web-marks.ts';
import { PACKET_MARK, SPEECH } from '#proto/flow-batch.ts';

const speechOf = (bytes: Uint8Array): number =>
  speechAt(new DataView(bytes.buffer, bytes.byteOffset, bytes.length), 0, bytes.length);
const said = (text: string): number => speechOf(Uint8Array.from(Buffer.from(text, 'latin1')));

test.each([
  ['FTP', '530 Login incorrect.\r\n'],
  ['FTP, for a name that may not log in', '530 Permission denied.\r\n'],
  ['SMTP', '535 5.7.8 Authentication credentials invalid\r\n'],
  ['POP3', '-ERR [AUTH] invalid password\r\n'],
  ['IMAP', 'a001 NO [AUTHENTICATIONFAILED] Authentication failed.\r\n'],
  ['HTTP', 'HTTP/1.1 401 Unauthorized\r\n'],
  ['a camera', 'RTSP/1.0 401 Unauthorized\r\n'],
  ['Oracle', `\0\x5f\0\0\x06${'\0'.repeat(40)}ORA-01017: invalid username/password`],
  ['Telnet', '\r\nLogin incorrect\r\n'],
  ['MySQL', '\x4a\0\0\x02\xff\x15\x04#28000Access denied for user'],
  ['MySQL after a change of the login method', '\x48\0\0\x04\xff\x15\x04#28000Access denied'],
  [
    'PostgreSQL with LDAP',
    'E\0\0\0\x66SFATAL\0VFATAL\0C28000\0MLDAP authentication failed for user "ann"',
  ],
  ['PostgreSQL', 'E\0\0\0\x66SFATAL\0VFATAL\0C28P01\0'],
  ['a router', '% Login invalid\r\n'],
  ['SQL Server', '\x04\x01\0\x6a\0\x36\x01\0\xaa\x52\0\x18\x48\0\0\x01\x0e'],
  ['LDAP', '0\x0c\x02\x01\x01a\x07\n\x011\x04\0\x04\0'],
  ['Active Directory', '0\x84\0\0\0\x10\x02\x01\x01a\x84\0\0\0\x07\n\x011\x04\0\x04\0'],
  ['MQTT', '\x20\x02\0\x05'],
  ['SMB', '\0\0\0\x49\xfeSMB\x40\0\0\0\x6d\0\0\xc0\x01\0'],
  [
    'MongoDB',
    `\x3e\0\0\0\x05\0\0\0\x06\0\0\0\xdd\x07\0\0\0\0\0\0\0errmsg\0Authentication failed.\0code\0\x12\0\0\0\0\0`,
  ],
  ['MQTT 5', '\x20\x03\0\x86\0'],
  ['a device', '\r\nInvalid password\r\n'],
  ['a proxy', '\x01\x01'],
  ['the console of a game', '\n\0\0\0\xff\xff\xff\xff\x02\0\0\0\0\0'],
  [
    'the same behind an empty answer',
    '\n\0\0\0\x07\0\0\0\0\0\0\0\0\0\n\0\0\0\xff\xff\xff\xff\x02\0\0\0\0\0',
  ],
  ['a queue', '\x01\0\0\0\0\0\x54\0\x0a\0\x32\x01\x93\x4dACCESS_REFUSED - Login'],
  ['Cassandra', '\x84\0\0\x02\0\0\0\0\x30\0\0\x01\0\0\x2aProvided username'],
  ['a chat', ':irc.example.net 464 * :Password incorrect\r\n'],
  ['a voice server', 'error id=520 msg=invalid\\sloginname\\sor\\spassword\n\r'],
  ['CVS', 'I HATE YOU\n'],
  ['Subversion', '( failure ( 18:Incorrect password ) ) '],
  ['SMB 1', '\0\0\0\x23\xffSMB\x73\x6d\0\0\xc0\x98\x07'],
])('a refused login is heard: %s', (_, words) => {
  expect(said(words)).toBe(SPEECH.refusal);
});

test('what is said otherwise is no refusal', () => {
  expect(said('RTSP/1.0 200 OK\r\n')).toBe(SPEECH.webAnswer);
  expect(said('SSH-2.0-OpenSSH_9.6\r\n')).toBe(SPEECH.ssh);
  expect(said('GET / HTTP/1.1\r\n')).toBe(SPEECH.webRequest);
  expect(said('HTTP/1.1 200 OK\r\n')).toBe(SPEECH.webAnswer);
  expect(said('\x16\x03\x01\x02\0\x01')).toBe(SPEECH.secret);
  expect(said('HTTP/1.1 404 Not Found\r\n')).toBe(SPEECH.webError);
  expect(said('HTTP/1.1 429 Too Many Requests\r\n')).toBe(SPEECH.webAnswer);
  expect(said('HTTP/1.1 503 Service Unavailable\r\n')).toBe(SPEECH.webAnswer);
  expect(said('RFB 003.008\n')).toBe(SPEECH.desktop);
  expect(said('\x03\0\0\x2b\x26\xe0\0\0\0\0\0Cookie: mstshash=a')).toBe(SPEECH.desktop);
  // These are a connection request to a PLC, which uses ISO 8073 as RDP does, and a successful LDAP search.
  expect(said('\x03\0\0\x16\x11\xe0\0\0\0\x01\0\xc0\x01\x0a')).toBe(SPEECH.secret);
  expect(said('0\x0c\x02\x01\x02e\x07\n\x01\0\x04\0\x04\0')).toBe(SPEECH.other);
  expect(said('230 Login successful.\r\n')).toBe(SPEECH.other);
  expect(said('250 2.1.0 Ok\r\n')).toBe(SPEECH.other);
  expect(said('\x20\x03\0\0\0')).toBe(SPEECH.other);
  // These are successful logins to a SOCKS proxy, an RCON console, an AMQP broker and Cassandra.
  expect(said('\x01\0')).toBe(SPEECH.other);
  expect(said('\n\0\0\0\x07\0\0\0\x02\0\0\0\0\0')).toBe(SPEECH.other);
  expect(said('\x01\0\0\0\0\0\x0c\0\x0a\0\x1e\x07\xff\0\x02\0')).toBe(SPEECH.other);
  expect(said('\x84\0\0\x02\x02\0\0\0\0\0\0\0\0\0')).toBe(SPEECH.other);
  expect(said('')).toBe(SPEECH.cut);
});

test.each([
  ['PostgreSQL stops', 'E\0\0\0\x74SFATAL\0VFATAL\0C57P01\0Mterminating connection'],
  [
    'PostgreSQL has no rule for the client',
    'E\0\0\0\x99SFATAL\0VFATAL\0C28000\0Mno pg_hba.conf entry for host "10.0.0.3"',
  ],
  ['PostgreSQL is full', 'E\0\0\0\x55SFATAL\0C53300\0Msorry, too many clients already'],
  ['a news server has lost an article', '430 No such article\r\n'],
])('no refusal of a login: %s', (_, words) => {
  expect(said(words)).not.toBe(SPEECH.refusal);
});

test('whoever brings no password to MySQL, as checks of its health do, has guessed none', () => {
  const denied = (brought: string): number =>
    said(
      `\x4b\0\0\x02\xff\x15\x04#28000Access denied for user 'a'@'b' (using password: ${brought})`,
    );
  expect([denied('YES'), denied('NO')]).toEqual([SPEECH.refusal, SPEECH.other]);
});

test('machines that share updates are known by their first word', () => {
  expect(said('\x0eSwarm protocol\0\0\0\0')).toBe(SPEECH.updates);
  expect(said('\x0eSwarm')).toBe(SPEECH.other);
  expect(said('Swarm protocol')).toBe(SPEECH.other);
});

test('a directory that lets somebody in is heard', () => {
  expect(said('0\x0c\x02\x01\x01a\x07\n\x01\0\x04\0\x04\0')).toBe(SPEECH.welcome);
});

test('requests that differ by a number alone are the same, in whatever way it is written', () => {
  const hashOf = (line: string): number => {
    const bytes = Uint8Array.from(Buffer.from(`${line}\r\n`, 'latin1'));
    return lineHash(new DataView(bytes.buffer), 0, bytes.length);
  };
  const picture = hashOf('GET /users/41.png HTTP/1.1');
  expect(hashOf('GET /users/977.png HTTP/1.1')).toBe(picture);
  expect(hashOf('GET /users/09af3.png HTTP/1.1')).toBe(picture);
  expect(hashOf('GET /users/41.txt HTTP/1.1')).not.toBe(picture);
  expect(hashOfLine('GET /users/41.png HTTP/1.1')).toBe(picture);
});

test('any bytes, cut anywhere, give one of the answers', () => {
  const known = new Set<number>(Object.values(SPEECH));
  const begins = fc.constantFrom(
    '',
    '530',
    'HTTP/1.1 ',
    '* CAPABILITY ',
    'a OK ',
    'E\0\0',
    '\0\0\0\x49\xfeSMB',
    '\x01\0\0\x02\xff',
    '0\x84\0\0\0\x10\x02\x01\x01a',
    '0\x0c\x02',
  );
  fc.assert(
    fc.property(begins, fc.uint8Array({ maxLength: 40 }), (begin, rest) => {
      const bytes = Uint8Array.from([...Buffer.from(begin, 'latin1'), ...rest]);
      for (let end = 0; end <= bytes.length; end += 1) {
        expect(known.has(speechOf(bytes.slice(0, end)))).toBe(true);
      }
    }),
    { seed: 7, numRuns: 200 },
  );
});

test('a home page is known by its address, whatever is asked with it', () => {
  const isHome = (text: string): boolean => {
    const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
    const marks = webMarksAt(new DataView(bytes.buffer), 0, bytes.length, SPEECH.webRequest);
    return (marks & PACKET_MARK.homePage) !== 0;
  };
  expect(['GET / HTTP/1.1', 'HEAD / HTTP/1.0', 'GET /?a=b HTTP/1.1'].map(isHome)).toEqual([
    true,
    true,
    true,
  ]);
  expect(['GET /a HTTP/1.1', 'POST / HTTP/1.1', 'GET /', 'GET'].map(isHome)).toEqual([
    false,
    false,
    false,
    false,
  ]);
});

test('what a web request costs, and who wants the answer, is marked', () => {
  const marksOf = (text: string): number => {
    const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
    const view = new DataView(bytes.buffer);
    return webMarksAt(view, 0, bytes.length, speechAt(view, 0, bytes.length));
  };
  const get = (headers: string): string => `GET /a HTTP/1.1\r\nHost: a\r\n${headers}\r\n\r\n`;
  const answer = (type: string): string => `HTTP/1.1 200 OK\r\nContent-Type: ${type}\r\n\r\n`;
  expect(marksOf(get(`Range:bytes=0-${',5-9'.repeat(50)}`))).toBe(PACKET_MARK.parts);
  expect(marksOf(`GET ${'/'.repeat(900)} HTTP/1.0\r\n\r\n`)).toBe(PACKET_MARK.parts);
  expect(marksOf(get('A: sioux\r\n'.repeat(40)))).toBe(PACKET_MARK.parts);
  expect(marksOf(get(Array.from({ length: 40 }, (_, i) => `A${i}: a`).join('\r\n')))).toBe(0);
  expect(marksOf(get('Range: bytes=0-99,200-299'))).toBe(0);
  expect(marksOf(get('X-Forwarded-For: 192.0.2.9'))).toBe(PACKET_MARK.passedOn);
  expect(marksOf(answer('text/html; charset=utf-8'))).toBe(PACKET_MARK.page);
  expect(marksOf(answer('image/png'))).toBe(0);
  expect(marksOf('SSH-2.0-a\r\nContent-Type: text/html')).toBe(0);
});
