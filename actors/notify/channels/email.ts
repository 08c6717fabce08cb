/** The e-mail channel. This file builds the content, and nodemailer handles the headers and SMTP. */
import { createHash } from 'node:crypto';
import { addAbortListener, once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { createTransport } from 'nodemailer';
import { trustIn } from '#native/authorities.ts';
import { readNamed } from '#native/named-read.ts';
import { plain } from '#proto/text.ts';
import type { EmailSettings } from '../config.ts';
import type { Notice } from '../notice.ts';
import { type Attempt, failure, linesIn, type Send, type Sender } from './channel.ts';

const SUBJECT_MAX = 150;
/**
 * How long a server may check a mail that it has read. It delivers the mail even if the client has left, so with a slow spam filter
 * each retry would arrive as another copy (RFC 1047).
 */
const CONFIRMATION_S = 300;
const CONFIRMATION_MS = CONFIRMATION_S * 1000;
const UNCONFIRMED = `the server has read the mail, but has not confirmed it within ${CONFIRMATION_S} s`;

const ESCAPES: { readonly [sign: string]: string } = {
  ...{ '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;', "'": '&#39;' },
};
const escaped = (text: string): string => text.replace(/[&<>"']/g, (sign) => ESCAPES[sign]!);

/** The details of a notice, as rows of name and value. */
const rowsOf = ({ kind, severity, atMs, change, facts }: Notice, node: string) =>
  Object.entries({
    ...{ node, kind, change, severity, at: new Date(atMs).toISOString(), ...facts },
  }).map(([name, value]) => [name, plain(String(value))] as const);

const textOf = (notice: Notice, node: string): string =>
  `${plain(notice.text)}\n\n${rowsOf(notice, node)
    .map(([name, value]) => `${name}: ${value}`)
    .join('\n')}\n`;

const htmlOf = (notice: Notice, node: string): string => {
  const rows = rowsOf(notice, node).map(
    ([name, value]) => `<tr><th align="left">${escaped(name)}</th><td>${escaped(value)}</td></tr>`,
  );
  return `<p><strong>${escaped(plain(notice.text))}</strong></p>\n<table>\n${rows.join('\n')}\n</table>\n`;
};

/** Messages about the same thing are one conversation in the reader's mailbox. */
const threadOf = ({ matter }: Notice, node: string): string =>
  `<${createHash('sha256').update(`${node} ${matter}`).digest('hex').slice(0, 32)}@cybermesh>`;

const mailOf = (notice: Notice, { from, to }: EmailSettings, node: string) => ({
  from: { name: 'CyberMesh', address: from },
  to: to.map((address) => ({ name: '', address })),
  subject: plain(`${node}: ${notice.text}`, SUBJECT_MAX),
  messageId: `<${notice.id}@cybermesh>`,
  references: threadOf(notice, node),
  date: new Date(notice.atMs),
  // This header suppresses automatic replies (RFC 3834).
  headers: { 'Auto-Submitted': 'auto-generated' },
  text: textOf(notice, node),
  html: htmlOf(notice, node),
});

/** Reads the user and the password from the first two lines. */
export const loginIn = (file: string): { readonly user: string; readonly pass: string } => {
  const [user = '', pass = ''] = linesIn('loginFile', file);
  if (user === '' || pass === '') {
    throw new Error(`loginFile: ${file} needs a line with the user and one with the password`);
  }
  return { user, pass };
};

const serverOf = (settings: EmailSettings) => {
  const { host, port, security, loginFile, caFile, timeoutMs } = settings;
  return {
    ...{ host, port, secure: security === 'tls', requireTLS: security === 'starttls' },
    ...{ ignoreTLS: security === 'none', disableFileAccess: true, disableUrlAccess: true },
    greetingTimeout: timeoutMs,
    ...(loginFile === undefined ? {} : { auth: loginIn(loginFile) }),
    ...(caFile === undefined ? {} : { tls: trustIn(readNamed(caFile)) }),
  };
};

/**
 * The server has rejected the text of this mail. The login and the addresses are the same in every mail and can be corrected, so their
 * rejection does not count. Many servers answer a missing login by rejecting the addresses, each with a code of its own.
 */
const REFUSED = 'EMESSAGE';

/** A refusal of these commands may be due to one mailbox. Any other failure concerns all mail. */
const MAILBOX_COMMANDS = ['RCPT TO', 'DATA'];

const failed = (fault: unknown, timeoutMs: number, only?: readonly string[]): Attempt => {
  const {
    code = '',
    command = '',
    responseCode = 0,
    message,
  } = fault as Error & {
    readonly code?: string;
    readonly command?: string;
    readonly responseCode?: number;
  };
  if (responseCode === 0) return failure(fault, timeoutMs);
  if (only !== undefined && MAILBOX_COMMANDS.includes(command)) {
    return { outcome: 'failed', detail: plain(message), deferred: only };
  }
  const isRefused = code === REFUSED && responseCode >= 500;
  return { outcome: isRefused ? 'refused' : 'failed', detail: plain(message) };
};

const ended = (signal: AbortSignal): Promise<never> =>
  new Promise((_, reject) => {
    if (signal.aborted) reject(signal.reason);
    signal.addEventListener('abort', () => reject(signal.reason), { once: true });
  });

type Connected = (fault: Error | null, opened?: { readonly connection: Socket }) => void;

/**
 * Opens the connection for nodemailer, which would ask the name servers first and so could not reach even `localhost` while they are
 * silent. `signal` closes it. Otherwise a slow server would still accept an abandoned mail, and each retry too.
 */
const connector =
  ({ host, port }: EmailSettings, signal: AbortSignal) =>
  (_options: unknown, done: Connected): void => {
    // The signal may close the socket with an error when nodemailer no longer listens.
    const connection = connect({ host, port, signal }).on('error', () => undefined);
    once(connection, 'connect').then(() => done(null, { connection }), done);
  };

export const email =
  (settings: EmailSettings, { node }: Sender): Send =>
  async (notice, signal, only) => {
    const { timeoutMs } = settings;
    const end = new AbortController();
    let timer = setTimeout(() => end.abort(), timeoutMs);
    // Node keeps a signal from `AbortSignal.any` for as long as it has listeners, and a closed socket does not remove its own.
    const stopping = addAbortListener(signal, () => end.abort(signal.reason));
    const ending = end.signal;
    try {
      const getSocket = connector(settings, ending);
      const transport = createTransport({ ...serverOf(settings), getSocket });
      transport.use('stream', ({ message }, done) => {
        // The text is read only after the server has asked for it.
        message.processFunc((text) =>
          text.once('end', () => {
            clearTimeout(timer);
            timer = setTimeout(() => end.abort(new Error(UNCONFIRMED)), CONFIRMATION_MS).unref();
          }),
        );
        done();
      });
      const envelope = { from: settings.from, to: [...(only ?? [])] };
      const mail = { ...mailOf(notice, settings, node), ...(only !== undefined && { envelope }) };
      const sending = transport.sendMail(mail);
      sending.catch(() => undefined); // An abandoned send rejects when its socket is closed.
      const { rejected, rejectedErrors, response } = await Promise.race([sending, ended(ending)]);
      if (rejected.length === 0) return { outcome: 'delivered', detail: plain(response) };
      const missed = rejectedErrors?.map(
        (one) => `${one.recipient} (${plain(one.response ?? '')})`,
      );
      const detail = `${plain(response)}, but not to ${(missed ?? rejected).join(', ')}`;
      const deferred = (rejectedErrors ?? [])
        .filter(({ responseCode = 0 }) => responseCode < 500)
        .flatMap(({ recipient }) => recipient ?? []);
      return { outcome: 'partial', detail, deferred };
    } catch (fault) {
      return failed(fault, timeoutMs, only);
    } finally {
      stopping[Symbol.dispose]();
      clearTimeout(timer);
    }
  };
