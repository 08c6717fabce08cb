/** E-mail to a real SMTP server on loopback, which records what it receives. */

import { Resolver } from 'node:dns';
import { getEventListeners, once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo, Socket } from 'node:net';
import path from 'node:path';
import { SMTPServer, type SMTPServerOptions } from 'smtp-server';
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { openChannels } from '#actors/notify/channels/opening.ts';
import { config } from '#actors/notify/config.ts';
import type { Notice } from '#actors/notify/notice.ts';
import { plain } from '#proto/text.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { type Certificates, makeCertificates } from '#test/kit/servers/certificates.ts';
import { closeReceivers, tcpReceiver } from './receivers.ts';

const folder = temporaryFolder('cybermesh-mail-');
const loginFile = path.join(folder.path, 'login');
writeFileSync(loginFile, 'ada\na secret of ours\n');
let made: Certificates;
const servers: SMTPServer[] = [];
beforeAll(async () => {
  made = await makeCertificates(folder.path);
});
afterEach(async () => {
  for (const one of servers.splice(0)) await new Promise<void>((done) => one.close(done));
});
afterEach(closeReceivers);
afterAll(() => folder.remove());

type Mail = { readonly to: readonly string[]; readonly text: string; readonly isSecure: boolean };

const smtpServer = async (options: SMTPServerOptions = {}) => {
  const mails: Mail[] = [];
  const pem = readFileSync(made.keystore);
  const server = new SMTPServer({
    ...{ key: pem, cert: pem, authOptional: true, disableReverseLookup: true },
    onAuth: ({ username, password }, _session, done) =>
      username === 'ada' && password === 'a secret of ours'
        ? done(null, { user: username })
        : done(new Error('wrong login')),
    onData: (stream, { envelope, secure }, done) => {
      let text = '';
      stream.setEncoding('utf8').on('data', (chunk) => {
        text += chunk;
      });
      stream.on('end', () => {
        mails.push({ to: envelope.rcptTo.map(({ address }) => address), text, isSecure: secure });
        done();
      });
    },
    ...options,
  });
  server.on('error', () => undefined); // a client that does not trust us hangs up
  servers.push(server);
  const listening = server.listen(0, '127.0.0.1');
  await new Promise((resolve) => listening.once('listening', resolve));
  return { port: (listening.address() as AddressInfo).port, mails };
};

const reply = (responseCode: number, text: string): Error =>
  Object.assign(new Error(text), { responseCode });

const HOSTILE = 'scan\r\nBcc: eve@evil.example\r\n\r\n<img src=x onerror=alert(1)> & "x"\u202e';
const notice: Notice = {
  ...{ id: '0b6b1c1e-0000-4000-8000-000000000001', kind: 'incident', matter: 'incident/1' },
  ...{ change: 'new', severity: 8, atMs: Date.UTC(2026, 0, 2, 3, 4, 5), text: HOSTILE },
  facts: { source: HOSTILE, packets: 3 },
};

/** Like the signal of the actor, it outlives each mail. */
const running = new AbortController();

const send = async (port: number, settings: object = {}, only?: readonly string[]) => {
  const email = {
    ...{ host: 'localhost', port, from: 'mesh@example.org', to: ['ops@example.org'] },
    ...{ caFile: made.ca, timeoutMs: 20_000, ...settings },
  };
  const channels = await openChannels(config.parse({ email }), { node: 'n1', now: () => 0 });
  return channels.get('email')!(notice, running.signal, only);
};

/** Quoted-printable text as its reader sees it. */
const decoded = (mail: string): string =>
  Buffer.from(
    mail
      .replaceAll('=\r\n', '')
      .replaceAll(/=([0-9A-F]{2})/g, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16))),
    'latin1',
  ).toString();

test('a message arrives with STARTTLS and a login, as text and as HTML', async () => {
  const { port, mails } = await smtpServer({ authOptional: false });
  const attempt = await send(port, { loginFile });
  expect(attempt).toMatchObject({ outcome: 'delivered' });
  expect(mails).toMatchObject([{ to: ['ops@example.org'], isSecure: true }]);
  const text = decoded(mails[0]!.text);
  expect(mails[0]!.text).toMatch(
    /^Message-ID: <0b6b1c1e-0000-4000-8000-000000000001@cybermesh>\r$/m,
  );
  expect(text).toMatch(/^Auto-Submitted: auto-generated\r$/m);
  expect(text).toMatch(/^packets: 3\r?$/m);
  expect(text).toContain('<th align="left">packets</th><td>3</td>');
});

test('with TLS from the beginning, too', async () => {
  const { port, mails } = await smtpServer({ secure: true });
  expect(await send(port, { security: 'tls' })).toMatchObject({ outcome: 'delivered' });
  expect(mails).toHaveLength(1);
});

test('TLS from the beginning to a port for STARTTLS is told in words', async () => {
  const { port } = await smtpServer();
  const { detail } = await send(port, { security: 'tls' });
  expect(detail).toBe('the server does not begin with TLS on this port');
});

test('a server that the hosts file names gets its mail while no name server answers', async () => {
  for (const query of ['resolve4', 'resolve6'] as const) {
    const silent = vi.spyOn(Resolver.prototype, query).mockImplementation(() => undefined);
    onTestFinished(() => silent.mockRestore());
  }
  const { port } = await smtpServer();
  // The spelling differs from that in other tests, to bypass Nodemailer's DNS cache.
  const attempt = await send(port, { host: 'LocalHost', timeoutMs: 10_000 });
  expect(attempt).toMatchObject({ outcome: 'delivered' });
});

test('text of traffic adds no header and no receiver, and is no HTML', async () => {
  const { port, mails } = await smtpServer();
  await send(port);
  const [head = ''] = mails[0]!.text.split('\r\n\r\n');
  expect(head).not.toMatch(/^Bcc/im);
  expect(mails[0]!.to).toEqual(['ops@example.org']);
  const [, html = ''] = decoded(mails[0]!.text).split('text/html');
  expect(html).not.toContain('<img');
  expect(html).toContain('&lt;img src=x onerror=alert(1)&gt; &amp; &quot;x&quot;');
});

test('a server without TLS, or with a certificate of somebody else, gets neither message nor password', async () => {
  const bare = await smtpServer({ hideSTARTTLS: true, disabledCommands: ['STARTTLS'] });
  expect(await send(bare.port, { loginFile })).toMatchObject({ outcome: 'failed' });
  const foreign = await smtpServer();
  const attempt = await send(foreign.port, { loginFile, caFile: made.otherCa });
  expect(attempt).toMatchObject({
    outcome: 'failed',
    detail: expect.stringMatching(/certificate/),
  });
  expect([...bare.mails, ...foreign.mails]).toEqual([]);
});

test('a wrong login fails and is tried again, a refused text is given up in the end', async () => {
  const { port } = await smtpServer({
    onData: (stream, _session, done) =>
      stream.resume().on('end', () => done(reply(552, 'message too big'))),
  });
  const refused = await send(port);
  expect(refused).toMatchObject({ outcome: 'refused', detail: expect.stringContaining('too big') });
  writeFileSync(loginFile, 'ada\nwrong one\n');
  const failed = await send(port, { loginFile });
  expect(failed).toMatchObject({
    outcome: 'failed',
    detail: expect.stringContaining('wrong login'),
  });
  expect(failed.detail).not.toContain('wrong one');
});

test('a server that wants a login first has not refused the mail, which therefore keeps waiting', async () => {
  const { port } = await smtpServer({ authOptional: false });
  expect(await send(port)).toMatchObject({
    outcome: 'failed',
    detail: expect.stringContaining('530'),
  });
});

test('nor has one that denies access to the addresses, as Postfix does without a login', async () => {
  const { port } = await smtpServer({
    onRcptTo: (_address, _session, done) => done(reply(554, '5.7.1 Access denied')),
  });
  expect(await send(port)).toMatchObject({
    outcome: 'failed',
    detail: expect.stringContaining('Access denied'),
  });
});

test('an attempt that is given up ends its connection, so the mail does not arrive beside its repeats', async () => {
  const greeted = Promise.withResolvers<Socket>();
  const { port } = await tcpReceiver((socket) => {
    socket.once('data', () => greeted.resolve(socket)).write('220 slow\r\n');
  });
  const email = {
    ...{ host: '127.0.0.1', port, security: 'none', timeoutMs: 60_000 },
    ...{ from: 'mesh@example.org', to: ['ops@example.org'] },
  };
  const channels = await openChannels(config.parse({ email }), { node: 'n1', now: () => 0 });
  const end = new AbortController();
  const attempt = channels.get('email')!(notice, end.signal);
  const socket = await greeted.promise;
  end.abort();
  expect(await attempt).toMatchObject({ outcome: 'failed' });
  const next = Promise.race([
    once(socket, 'data').then(String),
    new Promise((resolve) => socket.once('close', resolve)).then(() => 'closed'),
  ]);
  socket.write('250 at last\r\n');
  expect(await next.catch(() => 'closed')).toBe('closed');
});

/** Sends a mail to a server that reads all of it and does not answer yet. The test moves the timers. */
const handOver = async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const read = Promise.withResolvers<Socket>();
  const { port } = await tcpReceiver((socket) => {
    let text = '';
    socket.write('220 slow\r\n');
    socket.on('data', (chunk) => {
      text += chunk;
      if (text.endsWith('\r\n.\r\n')) read.resolve(socket);
      else if (text.endsWith('\nDATA\r\n')) socket.write('354 go on\r\n');
      else if (!text.includes('\nDATA\r\n')) socket.write('250 ok\r\n');
    });
  });
  const attempt = send(port, { host: '127.0.0.1', security: 'none' });
  return { attempt, socket: await read.promise };
};

test('a server that has the whole mail may check it for five minutes, because a retry would double it', async () => {
  const slow = await handOver();
  await vi.advanceTimersByTimeAsync(299_000);
  slow.socket.write('250 queued\r\n');
  expect(await slow.attempt).toMatchObject({ outcome: 'delivered' });
  const stuck = await handOver();
  await vi.advanceTimersByTimeAsync(300_000);
  expect(await stuck.attempt).toEqual({
    outcome: 'failed',
    detail: 'the server has read the mail, but has not confirmed it within 300 s',
  });
});

test('a server that does not greet is given up after timeoutMs', async () => {
  const { port } = await tcpReceiver();
  expect(await send(port, { host: '127.0.0.1', timeoutMs: 100 })).toEqual({
    outcome: 'failed',
    detail: 'no answer within 100 ms',
  });
});

test('a mail that the server takes for some of its receivers only is told as such, with the reason', async () => {
  const { port } = await smtpServer({
    onRcptTo: ({ address }, _session, done) =>
      done(address.startsWith('ops') ? null : reply(450, 'greylisted')),
  });
  const attempt = await send(port, { to: ['ops@example.org', 'new@example.org'] });
  expect(attempt).toMatchObject({
    outcome: 'partial',
    detail: expect.stringContaining('but not to new@example.org (450 greylisted)'),
  });
});

test('a greylisted address is named for a retry, which reaches only that address', async () => {
  const replies = new Map([
    ['new@example.org', reply(450, 'greylisted')],
    ['typo@example.org', reply(550, 'no such user')],
  ]);
  const { port, mails } = await smtpServer({
    onRcptTo: ({ address }, _session, done) => done(replies.get(address)),
  });
  const to = ['ops@example.org', ...replies.keys()];
  const { deferred } = await send(port, { to });
  expect(deferred).toEqual(['new@example.org']);
  expect(await send(port, { to }, deferred)).toMatchObject({ outcome: 'failed', deferred });
  expect(await send(port, { to: deferred })).not.toHaveProperty('deferred');
  replies.clear();
  expect(await send(port, { to }, deferred)).toMatchObject({ outcome: 'delivered' });
  expect(mails.map((one) => one.to)).toEqual([['ops@example.org'], ['new@example.org']]);
  expect(mails[1]!.text).toMatch(/^To: ops@example.org, new@example.org/m);
});

test('addresses of a local relay, and of international domains, get mail', async () => {
  const { port, mails } = await smtpServer();
  const to = ['root@localhost', 'ops@site1', 'r&d@example.org', 'ops@example.xn--p1ai'];
  expect(await send(port, { from: 'mesh@localhost', to })).toMatchObject({ outcome: 'delivered' });
  expect(mails[0]!.to).toHaveLength(to.length);
});

test('an address that is none, and a login without encryption, are refused before the start', () => {
  const email = { host: 'h', from: 'a@b.example', to: ['c@d.example'] };
  for (const wrong of [
    { to: ['x@y.example\r\nBcc: eve@evil.example'] },
    { to: [] },
    { from: 'nobody' },
    { security: 'none', loginFile },
  ]) {
    expect(config.safeParse({ email: { ...email, ...wrong } }).success).toBe(false);
  }
  expect(plain(HOSTILE)).not.toContain('\n');
});

test.each([
  ['delivered', undefined],
  ['failed', reply(451, 'try again later')],
])('a %s mail leaves no listener that would keep it in memory', async (outcome, refusal) => {
  const { port } = await smtpServer({ onRcptTo: (_address, _session, done) => done(refusal) });
  const combined = vi.spyOn(AbortSignal, 'any');
  onTestFinished(() => combined.mockRestore());
  expect(await send(port)).toMatchObject({ outcome });
  const lasting = [running.signal, ...combined.mock.results.map(({ value }) => value)];
  expect(lasting.flatMap((signal) => getEventListeners(signal, 'abort'))).toEqual([]);
});
