import { createHmac } from 'node:crypto';
import { createSocket, Socket } from 'node:dgram';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import fc from 'fast-check';
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { failure } from '#actors/notify/channels/channel.ts';
import { openChannels } from '#actors/notify/channels/opening.ts';
import { slackText } from '#actors/notify/channels/slack.ts';
import { syslogLine } from '#actors/notify/channels/syslog-line.ts';
import { config } from '#actors/notify/config.ts';
import type { Channel, Notice } from '#actors/notify/notice.ts';
import { plain } from '#proto/text.ts';
import { resolveNamesTo } from '#test/kit/machine/dual-stack.ts';
import { shortOfFiles } from '#test/kit/machine/shortage.ts';
import { temporaryFolder } from '#test/kit/node/processes.ts';
import { closeReceivers, hangUp, httpReceiver, silence, status, tcpReceiver } from './receivers.ts';

const folder = temporaryFolder('cybermesh-notify-');
const secretFile = path.join(folder.path, 'secret');
writeFileSync(secretFile, 'a secret of ours\nnot this\n');
afterEach(closeReceivers);
afterAll(() => folder.remove());

const HOSTILE = 'x"}\r\n<!channel> & ]\u202e\u0000\ud800 \\';
const notice: Notice = {
  ...{ id: '0b6b1c1e-0000-4000-8000-000000000001', kind: 'incident', matter: 'incident/1' },
  ...{ change: 'new', severity: 8, atMs: Date.UTC(2026, 0, 2, 3, 4, 5), text: plain(HOSTILE) },
  facts: { source: plain(HOSTILE), packets: 3 },
};
const NOW_MS = 1_780_000_000_123;

const sendBy = async (channel: Channel, settings: object, what = notice) => {
  const parsed = config.parse({ [channel]: settings });
  const channels = await openChannels(parsed, { node: 'n1', now: () => NOW_MS });
  return channels.get(channel)!(what, new AbortController().signal);
};

test('text of others is one line without what steers a terminal, and bounded', () => {
  expect(plain(HOSTILE)).toBe('x"} <!channel> & ] \ufffd \\');
  expect(plain('a\u2028b\u001b[31mc\u0085d')).toBe('a b [31mc d');
  expect(Array.from(plain('😀'.repeat(1000)))).toHaveLength(256);
  expect(plain('😀'.repeat(1000)).isWellFormed()).toBe(true);
});

test('a webhook gets JSON, signed over its id, the time and the body', async () => {
  const { url, received } = await httpReceiver(status(204));
  const attempt = await sendBy('webhook', { url, secretFile });
  expect(attempt).toEqual({ outcome: 'delivered', detail: 'HTTP 204' });
  const [{ headers, body }] = received as [(typeof received)[0]];
  expect(JSON.parse(body)).toEqual({
    ...{ id: notice.id, at: '2026-01-02T03:04:05.000Z', node: 'n1', kind: 'incident' },
    ...{ matter: 'incident/1', change: 'new', severity: 8, text: notice.text },
    facts: notice.facts,
  });
  expect(headers['webhook-id']).toBe(notice.id);
  expect(headers['webhook-timestamp']).toBe('1780000000');
  const signed = `${notice.id}.1780000000.${body}`;
  const mac = createHmac('sha256', 'a secret of ours').update(signed).digest('base64');
  expect(headers['webhook-signature']).toBe(`v1,${mac}`);
});

test('a secret in base64, as libraries for Standard Webhooks want it, signs as its bytes', async () => {
  const encoded = path.join(folder.path, 'encoded');
  // The example of the specification's own libraries.
  writeFileSync(encoded, 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw');
  const { url, received } = await httpReceiver(status(200));
  await sendBy('webhook', { url, secretFile: encoded });
  const key = Buffer.from('MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw', 'base64');
  const signed = `${notice.id}.1780000000.${received[0]!.body}`;
  const mac = createHmac('sha256', key).update(signed).digest('base64');
  expect(received[0]!.headers['webhook-signature']).toBe(`v1,${mac}`);
});

test('a redirect is not followed, and told', async () => {
  const other = await httpReceiver(status(200));
  const { url } = await httpReceiver(status(307, '', { location: other.url }));
  const attempt = await sendBy('webhook', { url, secretFile });
  expect(attempt.outcome).toBe('failed');
  expect(attempt.detail).toContain(`HTTP 307 leads to ${other.url}`);
  expect(other.received).toEqual([]);
});

test.for([
  ['answers 500', status(500, 'down\r\nnow'), 'failed', 'HTTP 500: down now'],
  ['refuses the content', status(400, 'no'), 'refused', 'HTTP 400: no'],
  [
    'switches protocols',
    status(101, '', { connection: 'upgrade', upgrade: 'websocket' }),
    'failed',
    'HTTP 101',
  ],
  ['never answers', silence, 'failed', 'no answer within 200 ms'],
  ['closes the connection', hangUp, 'failed', 'the connection was cut (ECONNRESET)'],
] as const)('a receiver that %s', async ([, behave, outcome, detail]) => {
  const { url } = await httpReceiver(behave);
  // Only the silent receiver should time out.
  const timeoutMs = behave === silence ? 200 : 60_000;
  const attempt = await sendBy('webhook', { url, secretFile, timeoutMs });
  expect(attempt).toEqual({ outcome, detail });
});

test.for([
  [429, '30', 30_000],
  [503, 'Fri, 02 Jan 2026 03:06:00 GMT', 120_000],
  [429, 'soon', undefined],
  [500, '30', undefined],
] as const)('HTTP %i with Retry-After: %s asks for a pause of %s ms', async ([code, after, ms]) => {
  const headers = { 'retry-after': after, date: 'Fri, 02 Jan 2026 03:04:00 GMT' };
  const { url } = await httpReceiver(status(code, '', headers));
  expect((await sendBy('webhook', { url, secretFile })).retryAfterMs).toBe(ms);
});

test('where no address of a host can be reached, the reason names each', () => {
  const tried = ['connect ETIMEDOUT 192.0.2.1:443', 'connect ENETUNREACH 2001:db8::1:443'];
  // Node gives this error the code of the first attempt, and no message.
  const fault = new AggregateError(tried.map((one) => new Error(one)));
  expect(failure(Object.assign(fault, { code: 'ETIMEDOUT' }), 10_000)).toEqual({
    outcome: 'failed',
    detail: tried.join('; '),
  });
});

test('TLS to a port without it is told in words', async () => {
  const { url } = await httpReceiver(status(200));
  const { detail } = await sendBy('webhook', { url: url.replace('http:', 'https:'), secretFile });
  expect(detail).toBe('the server does not begin with TLS on this port');
});

test('a secret that cannot be read is a reason, and nothing goes out unsigned', async () => {
  const { url, received } = await httpReceiver(status(200));
  const attempt = await sendBy('webhook', { url, secretFile: `${secretFile}-gone` });
  expect(attempt.outcome).toBe('failed');
  expect(attempt.detail).toContain('cannot be read (ENOENT)');
  expect(received).toEqual([]);
});

test('a chat gets text that mentions nobody, links nowhere and formats nothing', async () => {
  const { url, received } = await httpReceiver(status(200, 'ok'));
  const urlFile = path.join(folder.path, 'hook');
  writeFileSync(urlFile, `${url}\n`);
  const fresh = { ...notice, atMs: NOW_MS - 60_000 };
  expect((await sendBy('slack', { urlFile }, fresh)).outcome).toBe('delivered');
  const { text, mrkdwn } = JSON.parse(received[0]!.body);
  expect(mrkdwn).toBe(false);
  expect(text).toBe('n1: x"} &lt;!channel&gt; &amp; ] \ufffd \\');
  const shown = slackText('@all [a](http://b) <http://c|d>');
  expect(shown).not.toMatch(/@all|\]\(|:\/\/|[<>]/);
  expect(shown.replaceAll('\u2060', '')).toBe('@all [a](http://b) &lt;http://c|d&gt;');
});

test('a chat message that has waited says since when, because a chat shows only when it arrived', async () => {
  const { url, received } = await httpReceiver(status(200, 'ok'));
  const urlFile = path.join(folder.path, 'hook');
  writeFileSync(urlFile, `${url}\n`);
  await sendBy('slack', { urlFile }, { ...notice, text: 'scan' });
  expect(JSON.parse(received[0]!.body).text).toBe('n1: scan (queued at 2026-01-02 03:04 UTC)');
});

test('what a chat answers does not bring its secret address into the log', async () => {
  const token = 'xk3ba7qzt1fgjr8m5wdn9ce4ho';
  const { url } = await httpReceiver(
    status(301, '', { location: `https://chat.example/hooks/${token}` }),
    status(404, `Cannot POST /hooks/${token}`),
    status(404, `${'x'.repeat(240)} ${token}`),
  );
  const urlFile = path.join(folder.path, 'hook');
  writeFileSync(urlFile, new URL(`/hooks/${token}`, url).href);
  const detail = async () => (await sendBy('slack', { urlFile })).detail;
  expect(await detail()).toContain('leads to https://chat.example/hooks/***:');
  expect(await detail()).toBe('HTTP 404: Cannot POST /hooks/***');
  expect(await detail()).not.toContain(token.slice(0, 8));
});

test('a file without a web address is a reason that does not show what stands in it', async () => {
  const attempt = await sendBy('slack', { urlFile: secretFile });
  expect(attempt.detail).toContain('is not a URL');
  expect(attempt.detail).not.toContain('a secret of ours');
});

const ORIGIN = { facility: 16, host: 'host-1', node: 'n1', format: 'text' } as const;
/** Header, structured data whose values have no bare quote, backslash or bracket, and one line of text. */
const RFC_5424 =
  /^<(\d{1,3})>1 (\S+) ([!-~]{1,255}) cybermesh - ([\w-]{1,32}) \[cybermesh@32473((?: [\w-]{1,32}="(?:[^"\\\]\p{Cc}]|\\["\\\]])*")*)\] ([^\p{Cc}]*)$/u;

test('a syslog message is one line of RFC 5424, whatever its text', () => {
  const line = syslogLine({ ...notice, text: HOSTILE, facts: { source: HOSTILE } }, ORIGIN);
  const [, priority, at, host, kind, data, text] = RFC_5424.exec(line) ?? [];
  expect([priority, at, host, kind]).toEqual([
    ...['131', '2026-01-02T03:04:05.000Z', 'host-1', 'incident'],
  ]);
  expect(data).toContain(' source="x\\"} <!channel> & \\] \ufffd \\\\"');
  expect(text).toBe('\ufeffx"} <!channel> & ] \ufffd \\');
});

test('the level of a syslog message rises with the severity, from notice to critical', () => {
  const levels = [1, 3, 4, 6, 7, 8, 9, 10].map((severity) => {
    const [, priority] = RFC_5424.exec(syslogLine({ ...notice, severity }, ORIGIN)) ?? [];
    return Number(priority) % 8;
  });
  expect(levels).toEqual([5, 5, 4, 4, 3, 3, 2, 2]);
});

test('a syslog message of any text is readable and within 2,048 bytes', () => {
  // The text includes lone surrogates, and many characters that are special in syslog.
  const sign = fc.oneof(
    fc.constantFrom(...'"\\]\r\n\0 '),
    fc.integer({ min: 0, max: 0x10ffff }).map((code) => String.fromCodePoint(code)),
  );
  const text = fc.array(sign, { maxLength: 600 }).map((signs) => signs.join(''));
  const facts = fc.dictionary(fc.constantFrom('agent', 'code', 'reason', 'source', 'target'), text);
  fc.assert(
    fc.property(text, facts, (said, known) => {
      const line = syslogLine({ ...notice, text: said, facts: known }, ORIGIN);
      expect(line).toMatch(RFC_5424);
      expect(Buffer.byteLength(line)).toBeLessThanOrEqual(2048);
    }),
    { seed: 5424, numRuns: 50 },
  );
});

test('syslog by UDP is one datagram; where nobody listens, that is told', async () => {
  const server = createSocket('udp4').bind(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  const arrived = once(server, 'message');
  const settings = { host: '127.0.0.1', port };
  expect((await sendBy('syslog', settings)).outcome).toBe('delivered');
  expect(String((await arrived)[0])).toMatch(RFC_5424);
  server.close();
  await once(server, 'close');
  const attempt = await sendBy('syslog', settings);
  expect(attempt).toEqual({ outcome: 'failed', detail: 'nobody listens there (ECONNREFUSED)' });
});

test('syslog by UDP tries the next address of a name if nobody listens at the first', async () => {
  const server = createSocket('udp4').bind(0, '127.0.0.1');
  await once(server, 'listening');
  const arrived = once(server, 'message');
  const settings = { host: 'logs.test', port: server.address().port };
  resolveNamesTo('::1', '127.0.0.1');
  expect((await sendBy('syslog', settings)).outcome).toBe('delivered');
  expect(String((await arrived)[0])).toMatch(RFC_5424);
  await once(server.close(), 'close');
  const attempt = await sendBy('syslog', settings);
  expect(attempt).toEqual({ outcome: 'failed', detail: 'nobody listens there (ECONNREFUSED)' });
});

test('syslog by UDP to an address without a route is a failed attempt', async () => {
  // Node gives this error to the callback, and emits no event.
  const fault = Object.assign(new Error('connect ENETUNREACH'), { code: 'ENETUNREACH' });
  const unreached = (_port: number, _address: string, done: (fault: Error) => void): void =>
    process.nextTick(done, fault);
  const connect = vi.spyOn(Socket.prototype, 'connect').mockImplementation(unreached as never);
  onTestFinished(() => connect.mockRestore());
  expect(await sendBy('syslog', { host: '::1', timeoutMs: 2000 })).toEqual({
    outcome: 'failed',
    detail: 'there is no route to the host (ENETUNREACH)',
  });
});

test('syslog by TCP has the length of the message before it', async () => {
  const { port, first } = await tcpReceiver();
  const settings = { host: '127.0.0.1', port, transport: 'tcp' };
  expect((await sendBy('syslog', settings)).outcome).toBe('delivered');
  const frame = Buffer.from(await first);
  const [length] = frame.toString().split(' ', 1);
  const message = frame.subarray(length!.length + 1);
  expect(message.length).toBe(Number(length));
  expect(message.toString()).toMatch(RFC_5424);
});

test('a syslog server that cuts the connection has not got the message', async () => {
  const { port } = await tcpReceiver((socket) => socket.resetAndDestroy());
  const attempt = await sendBy('syslog', { host: '127.0.0.1', port, transport: 'tcp' });
  expect(attempt.outcome).toBe('failed');
});

test('a syslog server that keeps the connection open has the message all the same', async () => {
  const { port, first } = await tcpReceiver(() => undefined, true);
  const attempt = await sendBy('syslog', { host: '127.0.0.1', port, transport: 'tcp' });
  expect(attempt.outcome).toBe('delivered');
  expect(await first).toContain('incident');
});

test('an answer whose body never ends is a delivery, and takes nobody down when it breaks off', async () => {
  let breakOff = (): void => {};
  const { url } = await httpReceiver((answer) => {
    answer.writeHead(200).write('ok');
    breakOff = () => void answer.destroy();
  }, status(200));
  expect((await sendBy('webhook', { url, secretFile })).outcome).toBe('delivered');
  breakOff();
  // The sender notices the broken connection during this second delivery. An unhandled error would fail the test file.
  expect((await sendBy('webhook', { url, secretFile })).outcome).toBe('delivered');
});

test('syslog carries the forms of collectors, from which hostile text does not break out', () => {
  const said = {
    ...notice,
    text: plain('a|b=c\\d"}'),
    facts: { source: '203.0.113.9', note: 'x=y|z' },
  };
  const bodyOf = (format: 'ecs' | 'cef'): string =>
    syslogLine(said, { ...ORIGIN, format }).split(' - incident - ')[1]!;
  expect(JSON.parse(bodyOf('ecs'))).toMatchObject({
    ...{ message: said.text, source: { ip: '203.0.113.9' }, event: { severity: 8, kind: 'alert' } },
    ...{ ecs: { version: '8.17.0' }, labels: { note: 'x=y|z' }, observer: { name: 'n1' } },
  });
  const cef = bodyOf('cef');
  expect(cef).toMatch(/^CEF:0\|CyberMesh\|CyberMesh\|[\d.]+\|incident\|a\\\|b=c\\\\d"}\|8\|rt=/);
  expect(cef).toMatch(/ src=203\.0\.113\.9 note=x\\=y\|z$/);
});

test('the IPv6 address of a server may be written in brackets', () => {
  const host = '[::1]';
  const email = { host, from: 'node@example.org', to: ['ops@example.org'] };
  expect(config.parse({ email, syslog: { host } })).toMatchObject({
    email: { host: '::1' },
    syslog: { host: '::1' },
  });
});

test('CEF names a source or a target that is no single address', () => {
  const facts = { source: '2001:db8::/64', target: '10.0.0.0/24' };
  const line = syslogLine({ ...notice, facts }, { ...ORIGIN, format: 'cef' });
  expect(line).toMatch(/ act=new source=2001:db8::\/64 target=10\.0\.0\.0\/24$/);
});

test('CEF without a free file descriptor is a failed attempt, and no crash', async () => {
  const { port } = await tcpReceiver((socket) => socket.resume());
  const syslog = { host: '127.0.0.1', port, transport: 'tcp', format: 'cef' };
  const settings = config.parse({ syslog });
  const send = (await openChannels(settings, { node: 'n1', now: () => NOW_MS })).get('syslog')!;
  const sending = () => send(notice, new AbortController().signal);
  expect(await shortOfFiles('package.json', sending)).toEqual({
    outcome: 'failed',
    detail: `EMFILE: too many open files, open '${new URL('../../../package.json', import.meta.url)}'`,
  });
});

test('a datagram that was sent to syslog is delivered even with the shortest timeout', async () => {
  const server = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const settings = { host: '127.0.0.1', port: server.address().port, timeoutMs: 100 };
  expect((await sendBy('syslog', settings)).outcome).toBe('delivered');
});

test('a syslog server that keeps the connection open beyond the timeout has the message', async () => {
  const { port } = await tcpReceiver(() => undefined, true);
  const settings = { host: '127.0.0.1', port, transport: 'tcp', timeoutMs: 1000 };
  expect((await sendBy('syslog', settings)).outcome).toBe('delivered');
});
