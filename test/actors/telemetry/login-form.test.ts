import { expect, test } from 'vitest';
import { putLogin } from '#actors/telemetry/capture/login-form.ts';
import { hashOfLine, speechAt } from '#actors/telemetry/capture/speech.ts';
import { PACKET } from '#proto/flow-batch.ts';
import { type Intrusion, intrusionCode } from '#proto/intrusions.ts';
import { EMPTY_LOGIN, isKnownLogin, UNSEEN_LOGIN } from '#proto/web-logins.ts';

/** Returns the packet record for a segment with this text, with the fields that concern logins filled in. */
const recordOf = (text: string, intrusion?: Intrusion): DataView => {
  const bytes = Uint8Array.from(Buffer.from(text, 'latin1'));
  const view = new DataView(bytes.buffer);
  const out = new DataView(new ArrayBuffer(PACKET.size));
  if (intrusion !== undefined) PACKET.set.intrusion(out, 0, intrusionCode(intrusion));
  putLogin(view, 0, bytes.length, speechAt(view, 0, bytes.length), out, 0);
  return out;
};
const loginOf = (text: string, intrusion?: Intrusion): number =>
  PACKET.get.clientHash(recordOf(text, intrusion), 0);

const post = (form: string): string => `POST /login HTTP/1.1\r\nHost: a\r\n\r\n${form}`;

test('a login is known again by its name and password, whatever else the form has', () => {
  const login = loginOf(post('log=admin&pwd=1234&token=a'));
  expect(login).not.toBe(0);
  expect(loginOf(post('log=admin&pwd=1234&token=b'))).toBe(login);
  expect(loginOf(post('log=admin&pwd=1235&token=a'))).not.toBe(login);
  expect(loginOf(post('log=other&pwd=1234&token=a'))).not.toBe(login);
  expect(loginOf('GET /a?username=b&password=c HTTP/1.1\r\nHost: a\r\n\r\n')).not.toBe(0);
});

test.each(['account', 'identifier', 'identity', 'principal', 'usuario', 'Benutzer', 'utilisateur'])(
  'one password for another user is another login, if the field is called %s',
  (field) => {
    const inForm = (user: string) => loginOf(post(`${field}=${user}&password=1234`));
    const inJson = (user: string) => loginOf(post(`{"${field}":"${user}","password":"1234"}`));
    expect(inForm('anna')).not.toBe(inForm('ben'));
    expect(inJson('anna')).not.toBe(inJson('ben'));
  },
);

test('a form is heard behind its headers, too', () => {
  expect(loginOf('log=admin&pwd=1234&token=a')).toBe(loginOf(post('log=admin&pwd=1234')));
});

test.each([
  ['a search', post('q=forgotten+password')],
  ['a form without a password', post('username=a&city=b')],
  ['a page about passwords', 'GET /password?step=2 HTTP/1.1\r\nCookie: pass=1\r\n\r\n'],
  ['a search for flights', post('name=anna&passengers=2&bypassCache=1')],
  ['the results of tests', post('name=nightly&passes=12&passRate=98&pass_count=3')],
  ['a ticket', post('name=anna&pass_id=7&boardingPass=B12')],
  ['a token among long headers', 'GET / HTTP/1.1\r\nAuthorization: Bearer abc\r\nCookie: a'],
  ['text', 'Dear all, the password=secret is no longer valid'],
])('no login: %s', (_, text) => {
  expect(loginOf(text)).toBe(0);
});

test.each(['log=admin&pwd=1234\r\n', '{"user":"admin","password":"1234"}\n'])(
  'a short body in a segment of its own may end like a line: %j',
  (body) => {
    expect(loginOf(body)).not.toBe(0);
    expect(loginOf(body)).toBe(loginOf(post(body.trim())));
  },
);

test('the login of smbclient -N has no password, but one that is cut off may have', () => {
  const header = `\0\0\0\xfe\xfeSMB\x40\0\x01\0\0\0\0\0\x01\0`.padEnd(104, '\0');
  const login = (lm: string, nt: string): string =>
    `${header}NTLMSSP\0\x03\0\0\0${lm}\0${lm}\0X\0\0\0${nt}\0`;
  expect([login('\0', '\0'), login('\x01', '\0')].map((one) => loginOf(one))).toEqual([
    EMPTY_LOGIN,
    EMPTY_LOGIN,
  ]);
  expect([login('\x18', '\0'), login('\0', '\x18')].map((one) => loginOf(one))).toEqual([0, 0]);
  const whole = login('\0', '\0');
  for (let end = 0; end < whole.length; end += 1) expect(loginOf(whole.slice(0, end))).toBe(0);
});

test('whoever breaks in by a login does not guess', () => {
  expect(loginOf(post("log=a'+or+1=1--&pwd=b"), 'queries')).toBe(0);
});

test('whoever guesses by a program that says its name is heard', () => {
  expect(loginOf(post('log=admin&pwd=1234'), 'oddities')).not.toBe(0);
});

test.each([
  ['the page again', 'HTTP/1.1 200 OK\r\nContent-Type: text/html\r\n\r\n', 1],
  ['the way back', 'HTTP/1.1 302 Found\r\nLocation: login.php\r\n\r\n', 1],
  ['no access', 'HTTP/1.1 403 Forbidden\r\nContent-Type: text/html\r\n\r\n', 1],
  ['the way on', 'HTTP/1.1 302 Found\r\nLocation: /home\r\nContent-Type: text/html\r\n\r\n', 0],
  ['data', 'HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n\r\n', 0],
  ['nothing there', 'HTTP/1.1 404 Not Found\r\nContent-Type: text/html\r\n\r\n', 0],
])('an answer to a login: %s', (_, answer, refuses) => {
  expect(loginOf(answer)).toBe(refuses);
});

const call = (password: string): string =>
  `<?xml version="1.0"?><methodCall><methodName>a.b</methodName><params><param><value>anna</value></param><param><value>${password}</value></param></params></methodCall>`;

test('a password is known in documents that programs send, too', () => {
  expect(loginOf(post(call('1234')))).not.toBe(0);
  expect(loginOf(post(call('1234')))).not.toBe(loginOf(post(call('1235'))));
  const login = loginOf(post('{"email":"a@b.example","password":"1234","t":"a"}'));
  expect(login).not.toBe(0);
  expect(loginOf('{"email":"a@b.example","password":"1234","t":"b"}')).toBe(login);
  expect(loginOf(post('{"email":"a@b.example","text":"my password"}'))).toBe(0);
  expect(loginOf(post('<p>My password is <b>1234</b></p>'))).toBe(0);
});

const fault = (code: number, text: string): string =>
  `<methodResponse><fault><value><struct>
  <member><name>faultCode</name>
    <value><int>${code}</int></value></member>
  <member><name>faultString</name><value><string>${text}</string></value></member>`;

test.each([
  ['a fault of WordPress', 'text/xml', fault(403, 'Contrase&#241;a incorrecta.'), 1],
  ['a fault that names the cause', 'text/xml', fault(1, 'Wrong username or password.'), 1],
  ['another fault', 'text/xml', fault(2, 'Record 403 does not exist.'), 0],
  ['an answer', 'text/xml', '<methodResponse><params>', 0],
  ['a failure', 'application/json', '{"error":"Invalid email or password"}', 1],
  ['no success', 'application/json', '{"success":false}', 1],
  ['a token', 'application/json', '{"token":"abc","message":"Welcome"}', 0],
])('programs are answered in documents: %s', (_, type, body, refuses) => {
  expect(loginOf(`HTTP/1.1 200 OK\r\nContent-Type: ${type}\r\n\r\n${body}`)).toBe(refuses);
});

const posted = (body: string): number => loginOf(`POST /users HTTP/1.1\r\n\r\n${body}`);

test.each([
  'user%5Bname%5D=ann&user%5Bpassword%5D=s3cret&user%5Bpassword_confirmation%5D=s3cret',
  'username=ann&password1=s3cret&password2=s3cret',
  '{"email":"ann@example.org","password":"s3cret","confirmPassword":"s3cret"}',
])('a form that chooses a password is no login: %s', (body) => {
  expect(posted(body)).toBe(0);
});

test.each([
  'old_password=guess&password=s3cret&password_confirmation=s3cret',
  'username=ann&password=guess&password2=123456',
  'username=ann&password=guess&pwd=guess',
  'username=ann&password2=guess',
])('one that may try a password is: %s', (body) => {
  expect(posted(body)).not.toBe(0);
});

test.each([
  'pass',
  'Passwd',
  'passwort',
  'txtPass',
  'pass_phrase',
  'passcode',
  'pass1',
  'user[pass]',
  'user%5Bpass%5D',
])('%s is the name of a password field', (name) => {
  expect(posted(`${name}=a`)).not.toBe(posted(`${name}=b`));
});

test.each(['email', 'filename', 'hostname', 'user_token', 'target_user'])(
  'beside a user name, %s is no part of the login',
  (name) => {
    const login = (user: string, value: string) =>
      posted(`api_user=${user}&password=b&${name}=${value}`);
    expect(login('ann', 'x')).toBe(login('ann', 'y'));
    expect(login('ann', 'x')).not.toBe(login('bob', 'x'));
  },
);

test('without a certain user name, each field that may be one counts', () => {
  const login = (email: string) => posted(`user_type=1&email=${email}&password=b&login=Go`);
  expect(login('ann')).not.toBe(login('bob'));
});

test('a proxy asks for names and passwords, too', () => {
  const asked = (credentials: string): number =>
    loginOf(`GET http://a/ HTTP/1.1\r\nProxy-Authorization: ${credentials}\r\n\r\n`);
  expect(asked('Basic YTpi')).not.toBe(0);
  expect(asked('Basic YTpi')).not.toBe(asked('Basic YTpj'));
  expect(asked('NTLM TlRMTVNTUAABAAAA')).toBe(0);
  expect(loginOf('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n')).toBe(1);
});

test.each([
  ['a refusal in plain words', '200 OK\r\nContent-Type: text/plain\r\n\r\nLogin failed', 1],
  ['other words', '200 OK\r\nContent-Type: text/plain\r\n\r\nWelcome', 0],
  ['a look whether there is a session', '303 Go\r\nLocation: /login?testsession=4\r\n\r\n', 0],
])('%s', (_, answer, refuses) => {
  expect(loginOf(`HTTP/1.1 ${answer}`)).toBe(refuses);
});

test('an answer that sends the browser back to the page of a form names the request that the form makes', () => {
  const sentTo = (place: string): number =>
    PACKET.get.nameHash(recordOf(`HTTP/1.1 303 See other\r\nLocation: ${place}\r\n\r\n`), 0);
  const form = hashOfLine('POST /admin/index.php HTTP/1.1');
  expect(sentTo('/admin/index.php')).toBe(form);
  expect(sentTo('https://a.example/admin/index.php')).toBe(form);
  expect(sentTo('index.php')).toBe(hashOfLine('POST /index.php HTTP/1.1'));
  expect(sentTo('/home')).not.toBe(form);
  expect(PACKET.get.nameHash(recordOf('HTTP/1.1 200 OK\r\n\r\n'), 0)).toBe(0);
});

test.each(['Authorization', 'Proxy-Authorization'])(
  'a segment that ends within the credentials of %s is no new guess',
  (header) => {
    const request = `GET /a HTTP/1.1\r\n${header}: Basic ${btoa('ci:an outdated token')}\r\n\r\n`;
    const logins = [...request].map((_, i) => loginOf(request.slice(0, i + 1)));
    expect(new Set(logins.filter(isKnownLogin))).toEqual(new Set([loginOf(request)]));
    expect(loginOf(request.slice(0, -10))).toBe(UNSEEN_LOGIN);
  },
);

test('very long credentials are known by their beginning', () => {
  expect(loginOf(`GET /a HTTP/1.1\r\nAuthorization: Basic ${'a'.repeat(2_000)}`)).toSatisfy(
    isKnownLogin,
  );
});

test.each(['Authorization', 'Proxy-Authorization'])(
  'the case and the blanks of %s do not hide a guess',
  (header) => {
    const sent = (line: string) => loginOf(`GET /a HTTP/1.1\r\n${line}${btoa('ann:1')}\r\n\r\n`);
    const usual = sent(`${header}: Basic `);
    expect(usual).toSatisfy(isKnownLogin);
    for (const line of [`${header}:Basic `, `${header.toLowerCase()}:\t basic  `]) {
      expect(sent(line)).toBe(usual);
    }
  },
);
