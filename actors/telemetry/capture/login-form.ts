/**
 * Recognises logins through web forms. A rejection is an ordinary page or a redirect to the login, so a guess shows only by the next
 * user name or password that follows it. Only a hash of both is kept.
 */
import { PACKET, SPEECH } from '#proto/flow-batch.ts';
import { intrusionCode } from '#proto/intrusions.ts';
import { LOGIN_IN_HEADER, SENT_TO_LOGIN, UNKNOWN_LOGIN } from '#proto/web-logins.ts';
import { hashOfLetters, lettersAt, webTextAt } from './letters.ts';
import { hashOfLine } from './speech.ts';

const { offset: P } = PACKET;
const ODDITIES = intrusionCode('oddities');

/** A browser's headers and a short form behind them. */
const REQUEST_BYTES = 1_460;

/** Not passengers, passports, and what is passed or bypassed. */
const HAS_PASSWORD = /(?<!by|com|over)pass(?!enger|port|age|ive|ed\b|thr)|pwd|psw/i;
const FIELD = /([\w.%[\]-]{1,60})=([^&\s]{1,128})/g;
const OF_LOGIN = /pass|pwd|psw|user|login|^log$|name|mail|uid|usr/i;

/** The texts of a document that calls a method (XML-RPC) or is an object (JSON), as far as it may have a password. */
const CALL = /^(?:<\?xml[^>]{0,80}>\s{0,4})?<methodCall>/;
const CALL_VALUE = /<(?:value|string)>([^<]{1,128})</g;
const OBJECT_VALUE = /"([\w.-]{1,60})"\s{0,4}:\s{0,4}"([^"]{1,128})"/g;
const VALUES_MIN = 2;

const ofDocument = (body: string): number => {
  if (CALL.test(body)) {
    const values = [...body.matchAll(CALL_VALUE)].map(([, value]) => value);
    return values.length >= VALUES_MIN ? hashOfLetters(values.join('&')) : 0;
  }
  if (!body.startsWith('{') || !HAS_PASSWORD.test(body)) return 0;
  const fields = [...body.matchAll(OBJECT_VALUE)].filter(([, name = '']) => OF_LOGIN.test(name));
  const hasPassword = fields.some(([, name = '']) => HAS_PASSWORD.test(name));
  return hasPassword ? hashOfLetters(fields.map(([, , value]) => value).join('&')) : 0;
};

/** A proxy wants them in a header. Those that change with each request (NTLM, Digest) tell of no guess. */
const FOR_PROXY = '\r\nProxy-Authorization: Basic ';

/** ... and a page in another one (RFC 7617): whoever has the right ones gets it, and no form. */
const FOR_PAGE = /\r\nAuthorization: Basic ([\w+/]{4,200})/i;

/** Others change with each request, even where the password is the same; and headers may end in another segment. */
const CHANGES = /\r\nAuthorization: (?:Digest|NTLM|Negotiate) /i;

/** A token that has run out is refused, however long the headers are, and nobody has guessed it. */
const HAS_TOKEN = /\r\nAuthorization: Bearer /i;

const ofHeader = (request: string): number => {
  const [, credentials] = FOR_PAGE.exec(request) ?? [];
  if (credentials !== undefined) return (hashOfLetters(credentials) | LOGIN_IN_HEADER) >>> 0;
  if (HAS_TOKEN.test(request)) return 0;
  return CHANGES.test(request) || !request.includes('\r\n\r\n') ? UNKNOWN_LOGIN : 0;
};

const ofRequest = (request: string): number => {
  const form = ofForm(request);
  return form === 0 ? ofHeader(request) : ofBody(form);
};

const ofBody = (hash: number): number => (hash & ~LOGIN_IN_HEADER) >>> 0;

const ofForm = (request: string): number => {
  const passedAt = request.indexOf(FOR_PROXY);
  if (passedAt >= 0) {
    const from = passedAt + FOR_PROXY.length;
    return hashOfLetters(request.slice(from, request.indexOf('\r', from)));
  }
  const bodyAt = request.indexOf('\r\n\r\n');
  const first = bodyAt < 0 ? '' : request[bodyAt + 4];
  const isCall = first === '<' || first === '{';
  return isCall ? ofDocument(request.slice(bodyAt + 4)) : credentialsOf(formOf(request));
};

/** What stands in the address, and in the body. */
const formOf = (request: string): string => {
  const lineEnd = request.indexOf('\r\n');
  const bodyAt = request.indexOf('\r\n\r\n');
  const address = request.slice(request.indexOf('?') + 1, Math.max(0, lineEnd));
  return `${address}&${bodyAt < 0 ? '' : request.slice(bodyAt + 4)}`;
};

const credentialsOf = (form: string): number => {
  if (!HAS_PASSWORD.test(form)) return 0;
  let credentials = '';
  let hasPassword = false;
  for (const [, name = '', value = ''] of form.matchAll(FIELD)) {
    if (!OF_LOGIN.test(name)) continue;
    hasPassword ||= HAS_PASSWORD.test(name);
    credentials += `${value}&`;
  }
  return hasPassword ? hashOfLetters(credentials) : 0;
};

/**
 * A page for people, where somebody who got in is mostly sent on; and the way back to the login. Some have a look there whether the
 * browser has kept its session.
 */
const PAGE = /^HTTP\/1\.[01] (?:200|400|403|422) .*\r\nContent-Type: text\/html/is;
const BACK =
  /^HTTP\/1\.[01] 30[1237] .*\r\nLocation: [^\r]*(?:log-?in|log-?on|sign-?in|fail|error|denied)(?![^\r]*(?:session|ticket|token|code)=)/is;

/** A proxy that does not know somebody. */
const UNKNOWN = /^HTTP\/1\.[01] 407 /;

/** To programs it is said in words. */
const DOCUMENT =
  /^HTTP\/1\.[01] (?:200|400|403|422) .*\r\nContent-Type: [a-z]{4,12}\/(?:json|xml)/is;
const FAULT =
  /<fault>|<name>faultCode<|"(?:error|errors|message|msg|detail|status|success|reason)"\s?:\s?(?:false|"[^"]{0,60}(?:invalid|incorrect|wrong|fail|denied|credential|unauthori|not match))/i;

/** ... or in plain ones. */
const TEXT = /^HTTP\/1\.[01] (?:200|400|403|422) .*\r\nContent-Type: text\/plain/is;
const REFUSED =
  /\b(?:invalid|incorrect|wrong|bad|unknown) (?:user|pass|login|cred)|\b(?:login|password|auth\w*) (?:failed|incorrect|denied)|\baccess denied\b/i;

const keepsOut = (answer: string): boolean => {
  const end = answer.indexOf('\r\n\r\n');
  const head = end < 0 ? answer : answer.slice(0, end);
  if (PAGE.test(head) || BACK.test(head) || UNKNOWN.test(head)) return true;
  if (end < 0) return false;
  if (TEXT.test(head)) return REFUSED.test(answer.slice(end));
  return DOCUMENT.test(head) && FAULT.test(answer.slice(end));
};

const SENT_ON =
  /^HTTP\/1\.[01] 30[1237] .*\r\nLocation: (?:https?:\/\/[^/\r]{1,100}\/|\/)?([^\r:]{0,90})/is;

/** Some servers send everybody back to the page of the form, and say there who got in: the request that a form there would make. */
const formAt = (answer: string): number => {
  const [, path] = SENT_ON.exec(answer) ?? [];
  return path === undefined ? 0 : hashOfLine(`POST /${path} HTTP/1.1`);
};

const FORM_BYTES_MIN = 8;
const isLetter = (byte: number): boolean => (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a;

/** Whether a segment can begin with the first field of a form. */
const isForm = (view: DataView, at: number, end: number): boolean => {
  if (end - at < FORM_BYTES_MIN || !isLetter(view.getUint8(at))) return false;
  return /^[\w.%[\]-]{1,40}=/.test(lettersAt(view, at, end, 48));
};

const OBJECT_BEGINS = 0x7b22;
const MARKUP_BEGINS: ReadonlySet<number> = new Set([0x3c3f, 0x3c6d]);

/** ... or is an object or a call (`{"`, `<?`, `<m`). */
const isDocument = (view: DataView, at: number, end: number): boolean => {
  if (end - at < FORM_BYTES_MIN) return false;
  const first = view.getUint16(at);
  return first === OBJECT_BEGINS || MARKUP_BEGINS.has(first);
};

/**
 * A password in plain text (RFC 959, 1939, 4954, 9051, 4643, Redis), or in letters that stand for bytes: its refusal is heard, unless
 * nothing but the client was captured.
 */
const PASSWORD =
  /^(?:PASS|AUTHINFO PASS|AUTH PLAIN|AUTH(?! (?:TLS|SSL|GSSAPI|KERBEROS))|\w{1,12} LOGIN|\w{1,12} AUTHENTICATE PLAIN) ([^\r\n]{3,100})\r?\n/i;
const PACKED =
  /^(?=[^\r]*[a-z])(?=[^\r]*[A-Z])((?:[\w+/]{4}){1,20}(?:[\w+/]{2}==|[\w+/]{3}=)?)\r\n$/;
const LINE_BYTES_MAX = 120;
const LINE_END = 0x0a;

const passwordAt = (view: DataView, at: number, end: number): number => {
  const line = lettersAt(view, at, end, LINE_BYTES_MAX);
  const [, password] = PASSWORD.exec(line) ?? PACKED.exec(line) ?? [];
  return password === undefined ? 0 : hashOfLetters(password);
};

const isLine = (view: DataView, at: number, end: number): boolean =>
  end - at > FORM_BYTES_MIN - 2 &&
  end - at <= LINE_BYTES_MAX &&
  view.getUint8(end - 1) === LINE_END;

/** A client of a queue says who it is (AMQP 0-9-1, class 10, method 11). */
const STARTS = 0x000a_000b;
const isQueueLogin = (view: DataView, at: number, end: number): boolean =>
  end - at >= 16 && view.getUint8(at) === 1 && view.getUint32(at + 7) === STARTS;

const hashAt = (view: DataView, at: number, end: number, speech: number, text: string): number => {
  if (speech === SPEECH.webRequest) return ofRequest(text.slice(0, REQUEST_BYTES));
  if (speech === SPEECH.webAnswer || speech === SPEECH.webError) return keepsOut(text) ? 1 : 0;
  if (speech !== SPEECH.other) return 0;
  if (isQueueLogin(view, at, end))
    return ofBody(hashOfLetters(lettersAt(view, at, end, REQUEST_BYTES)));
  if (isLine(view, at, end)) return ofBody(passwordAt(view, at, end));
  if (isForm(view, at, end)) return ofBody(credentialsOf(lettersAt(view, at, end, REQUEST_BYTES)));
  if (!isDocument(view, at, end)) return 0;
  return ofBody(ofDocument(lettersAt(view, at, end, REQUEST_BYTES)));
};

/** Writes who logs in with the payload at `at`, or whether it refuses somebody, into the record at `base`. */
export const putLogin = (
  view: DataView,
  at: number,
  end: number,
  speech: number,
  out: DataView,
  base: number,
  text: string = webTextAt(view, at, end, speech),
): void => {
  // Whoever tries to break in by a login form does not guess, but some who guess say by which program.
  const intrusion = out.getUint8(base + P.intrusion);
  if (intrusion !== 0 && intrusion !== ODDITIES) return;
  const hash = hashAt(view, at, end, speech, text);
  if (hash !== 0) {
    out.setUint32(base + P.clientHash, hash, true);
    if (speech === SPEECH.webAnswer && BACK.test(text)) {
      out.setUint32(base + P.nameHash, SENT_TO_LOGIN, true);
    }
  } else if (speech === SPEECH.webAnswer) {
    out.setUint32(base + P.nameHash, formAt(text), true);
  }
};
