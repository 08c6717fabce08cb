/**
 * Recognises logins through web forms. A rejection is an ordinary page or a redirect to the login, so a guess shows only by the next
 * user name or password that follows it. Only a hash of both is kept.
 */
import { PACKET, SPEECH } from '#proto/flow-batch.ts';
import { intrusionCode } from '#proto/intrusions.ts';
import {
  EMPTY_LOGIN,
  LOGIN_IN_HEADER,
  SENT_TO_LOGIN,
  UNKNOWN_LOGIN,
  UNSEEN_LOGIN,
} from '#proto/web-logins.ts';
import { hashOfLetters, lettersAt, webTextAt } from './letters.ts';
import { isEmptySmbLogin } from './smb-login.ts';
import { hashOfLine } from './speech.ts';

const { offset: P } = PACKET;
const ODDITIES = intrusionCode('oddities');

/** A browser's headers and a short form behind them. */
const REQUEST_BYTES = 1_460;

/** Matches the names of password fields. Many other names have the same letters (passenger, pass_id), so only known endings count. */
const HAS_PASSWORD =
  /(?<!by|com|over|boarding_?)pass(?:[_-]?(?:w|ph|cod|key|hash|te?xt|field|input|conf|again|\d)|(?![a-z_-]))|pwd|psw/i;
const FIELD = /([\w.%[\]-]{1,60})=([^&\s]{1,128})/g;
/** The fields that make up the credentials. Others, such as tokens and times, change although the login is the same. */
const OF_LOGIN =
  /pass|pwd|psw|user|login|^log$|name|mail|uid|usr|account|identi|principal|usuario|benutzer|utilisateur/i;

/** Patterns that extract string values from XML-RPC calls and JSON objects, which may contain a password. */
const CALL = /^(?:<\?xml[^>]{0,80}>\s{0,4})?<methodCall>/;
const CALL_VALUE = /<(?:value|string)>([^<]{1,128})</g;
const OBJECT_VALUE = /"([\w.-]{1,60})"\s{0,4}:\s{0,4}"([^"]{1,128})"/g;
const VALUES_MIN = 2;

/** The names of the field in which a new password is typed again, such as password_confirmation and pass2. */
const REPEATS = /confirm|again|repeat|retype|verif|2(?:\]|%5D)?$/i;

/** Whether the form only chooses a password, as one that creates an account does. One that changes it also asks for the old one. */
const choosesPassword = (passwords: readonly RegExpExecArray[]): boolean =>
  passwords.length > 1 &&
  passwords.every(([, , value]) => value === passwords[0]![2]) &&
  passwords.some(([, name = '']) => REPEATS.test(name));

/** A field that is certain to name the user. Beside it, others such as `email`, `filename` and `user_token` are the request's data. */
const NAMES_USER = /(?:^|[_.[]|%5B)(?:user_?(?:name)?|usr)(?:\]|%5D)?$/i;

/** Hashes the credentials among the matches of `field`, whose groups are a name and a value. Returns 0 if they are no login. */
const ofFields = (text: string, field: RegExp): number => {
  if (!HAS_PASSWORD.test(text)) return 0;
  const fields = [...text.matchAll(field)].filter(([, name = '']) => OF_LOGIN.test(name));
  const passwords = fields.filter(([, name = '']) => HAS_PASSWORD.test(name));
  if (passwords.length === 0 || choosesPassword(passwords)) return 0;
  const user = fields.find(([, name = '']) => NAMES_USER.test(name));
  const credentials = user === undefined ? fields : [user, ...passwords];
  return hashOfLetters(credentials.map(([, , value]) => value).join('&'));
};

const credentialsOf = (form: string): number => ofFields(form, FIELD);

const ofDocument = (body: string): number => {
  if (CALL.test(body)) {
    const values = [...body.matchAll(CALL_VALUE)].map(([, value]) => value);
    return values.length >= VALUES_MIN ? hashOfLetters(values.join('&')) : 0;
  }
  return body.startsWith('{') ? ofFields(body, OBJECT_VALUE) : 0;
};

/** Basic credentials for a proxy. NTLM and Digest values change with each request, so they do not reveal guessing. */
const FOR_PROXY = /\r\nProxy-Authorization:[ \t]*Basic +([^\r]*)(\r?)/i;

/**
 * Basic credentials for a page (RFC 7617). If they are right, the response is the page itself and not a login form. Their end, or 200
 * characters, must be seen: apt ends its segments anywhere, and each beginning of one password would look like a new guess.
 * hydra writes a second colon in RTSP.
 */
const FOR_PAGE = /\r\nAuthorization:[ \t:]*Basic +([\w+/]{200}|[\w+/]{4,199}(?=[^\w+/]))/i;

/** These schemes change with each request even for the same password. The login is then unknown. */
const CHANGES = /\r\nAuthorization:[ \t]*(?:Digest|NTLM|Negotiate) /i;

/** The beginning of a token of NTLM, alone or within SPNEGO (RFC 4559, 4.2). */
const TOKEN = /\r\nAuthorization:[ \t]*(?:NTLM|Negotiate) +([\w+/]{1,120})/i;
/** The tag of SPNEGO's first token, which holds a Kerberos ticket or the first message of NTLM (RFC 2743, 3.1). */
const FIRST_TOKEN = '\x60';
const NTLM = 'NTLMSSP\0';
const NTLM_FIRST = '\x01';

/** Whether the request has a token that no password went into. The first message of NTLM always gets a 401, which brings the challenge. */
const hasOpeningToken = (request: string): boolean => {
  const [, packed] = TOKEN.exec(request) ?? [];
  if (packed === undefined) return false;
  const token = Buffer.from(packed, 'base64').toString('latin1');
  const at = token.indexOf(NTLM);
  return at < 0 ? token[0] === FIRST_TOKEN : token[at + NTLM.length] === NTLM_FIRST;
};

/** A rejected bearer token has expired and was not guessed, so it never counts as a login, even with cut-off headers. */
const HAS_TOKEN = /\r\nAuthorization:[ \t]*Bearer /i;

/** A recorder retries an outdated password at each of its cameras, and a drop would cut it off from all others too. */
const OF_CAMERA = /^\w+ \S+ RTSP\//;

const ofHeader = (request: string): number => {
  const [, credentials] = FOR_PAGE.exec(request) ?? [];
  if (credentials !== undefined) return (hashOfLetters(credentials) | LOGIN_IN_HEADER) >>> 0;
  if (HAS_TOKEN.test(request)) return 0;
  if (CHANGES.test(request)) {
    if (hasOpeningToken(request)) return 0;
    return OF_CAMERA.test(request) ? UNSEEN_LOGIN : UNKNOWN_LOGIN;
  }
  return request.includes('\r\n\r\n') ? 0 : UNSEEN_LOGIN;
};

const ofRequest = (request: string): number => {
  const form = ofForm(request);
  return form === 0 ? ofHeader(request) : ofBody(form);
};

const ofBody = (hash: number): number => (hash & ~LOGIN_IN_HEADER) >>> 0;

const ofForm = (request: string): number => {
  const [, passed, lineEnd] = FOR_PROXY.exec(request) ?? [];
  if (passed !== undefined) return lineEnd === '' ? 0 : hashOfLetters(passed);
  const bodyAt = request.indexOf('\r\n\r\n');
  const first = bodyAt < 0 ? '' : request[bodyAt + 4];
  const isCall = first === '<' || first === '{';
  return isCall ? ofDocument(request.slice(bodyAt + 4)) : credentialsOf(formOf(request));
};

/** Joins the query string and the body of a request. */
const formOf = (request: string): string => {
  const lineEnd = request.indexOf('\r\n');
  const bodyAt = request.indexOf('\r\n\r\n');
  const address = request.slice(request.indexOf('?') + 1, Math.max(0, lineEnd));
  return `${address}&${bodyAt < 0 ? '' : request.slice(bodyAt + 4)}`;
};

/**
 * Signs of a rejection: an HTML page, since a successful login usually redirects, or a redirect back to the login. A redirect that
 * carries a session or token does not count, because some sites use it to check that the browser has kept its session.
 */
const PAGE = /^HTTP\/1\.[01] (?:200|400|403|422) .*\r\nContent-Type: text\/html/is;
const BACK =
  /^HTTP\/1\.[01] 30[1237] .*\r\nLocation: [^\r]*(?:log-?in|log-?on|sign-?in|fail|error|denied)(?![^\r]*(?:session|ticket|token|code)=)/is;

/** A proxy rejects the credentials. */
const UNKNOWN = /^HTTP\/1\.[01] 407 /;

/** APIs report a rejection in a JSON or XML body. */
const DOCUMENT =
  /^HTTP\/1\.[01] (?:200|400|403|422) .*\r\nContent-Type: [a-z]{4,12}\/(?:json|xml)/is;
const FAULT =
  /"(?:error|errors|message|msg|detail|status|success|reason)"\s?:\s?(?:false|"[^"]{0,60}(?:invalid|incorrect|wrong|fail|denied|credential|unauthori|not match))/i;

/** Any call of XML-RPC may have a password, so only a fault that is about the login counts. WordPress uses the code 403. */
const LOGIN_FAULT =
  /<name>fault(?:Code|String)<\/name>\s{0,20}<value>\s{0,20}(?:<\w{1,6}>)?(?:40[13]<|[^<]{0,100}?(?:passw|credential|log-?in|authenticat|denied))/i;

/** Some servers report a rejection in plain text. */
const TEXT = /^HTTP\/1\.[01] (?:200|400|403|422) .*\r\nContent-Type: text\/plain/is;
const REFUSED =
  /\b(?:invalid|incorrect|wrong|bad|unknown) (?:user|pass|login|cred)|\b(?:login|password|auth\w*) (?:failed|incorrect|denied)|\baccess denied\b/i;

const keepsOut = (answer: string): boolean => {
  const end = answer.indexOf('\r\n\r\n');
  const head = end < 0 ? answer : answer.slice(0, end);
  if (PAGE.test(head) || BACK.test(head) || UNKNOWN.test(head)) return true;
  if (end < 0) return false;
  const body = answer.slice(end);
  if (TEXT.test(head)) return REFUSED.test(body);
  return DOCUMENT.test(head) && (FAULT.test(body) || LOGIN_FAULT.test(body));
};

const SENT_ON =
  /^HTTP\/1\.[01] 30[1237] .*\r\nLocation: (?:https?:\/\/[^/\r]{1,100}\/|\/)?([^\r:]{0,90})/is;

/** Some servers always redirect back to the form and show the result there. Returns the hash of a POST to the redirect target. */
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

/** Whether a segment begins like a JSON object or an XML-RPC call (`{"`, `<?`, `<m`). */
const isDocument = (view: DataView, at: number, end: number): boolean => {
  if (end - at < FORM_BYTES_MIN) return false;
  const first = view.getUint16(at);
  return first === OBJECT_BEGINS || MARKUP_BEGINS.has(first);
};

/**
 * A password in plain text (RFC 959, 1939, 4954, 9051, 4643, Redis) or in Base64. Its rejection is visible too, unless only the
 * client's side was captured.
 */
const PASSWORD =
  /^(?:PASS|AUTHINFO PASS|AUTH PLAIN|AUTH(?! (?:TLS|SSL|GSSAPI|KERBEROS))|\w{1,12} LOGIN|\w{1,12} AUTHENTICATE PLAIN) ([^\r\n]{3,100})\r?\n/i;
const PACKED =
  /^(?=[^\r]*[a-z])(?=[^\r]*[A-Z])((?:[\w+/]{4}){1,20}(?:[\w+/]{2}==|[\w+/]{3}=)?)\r\n$/;
const LINE_BYTES_MAX = 120;
const LINE_END = 0x0a;

/** A response of CRAM-MD5 (RFC 2195, 2), which changes with each challenge even for the same password. */
const CRAM_RESPONSE = / [\da-f]{32}$/;

const passwordAt = (view: DataView, at: number, end: number): number => {
  const line = lettersAt(view, at, end, LINE_BYTES_MAX);
  const [, password] = PASSWORD.exec(line) ?? [];
  if (password !== undefined) return ofBody(hashOfLetters(password));
  const [, packed] = PACKED.exec(line) ?? [];
  if (packed === undefined) return 0;
  const isResponse = CRAM_RESPONSE.test(Buffer.from(packed, 'base64').toString('latin1'));
  return isResponse ? UNKNOWN_LOGIN : ofBody(hashOfLetters(packed));
};

const isLine = (view: DataView, at: number, end: number): boolean =>
  end - at > FORM_BYTES_MIN - 2 &&
  end - at <= LINE_BYTES_MAX &&
  view.getUint8(end - 1) === LINE_END;

/** An AMQP client sends its credentials (AMQP 0-9-1, class 10, method 11). */
const STARTS = 0x000a_000b;
const isQueueLogin = (view: DataView, at: number, end: number): boolean =>
  end - at >= 16 && view.getUint8(at) === 1 && view.getUint32(at + 7) === STARTS;

const hashAt = (view: DataView, at: number, end: number, speech: number, text: string): number => {
  if (speech === SPEECH.webRequest) return ofRequest(text.slice(0, REQUEST_BYTES));
  if (speech === SPEECH.webAnswer || speech === SPEECH.webError) return keepsOut(text) ? 1 : 0;
  if (speech !== SPEECH.other) return 0;
  if (isEmptySmbLogin(view, at, end)) return EMPTY_LOGIN;
  if (isQueueLogin(view, at, end))
    return ofBody(hashOfLetters(lettersAt(view, at, end, REQUEST_BYTES)));
  // A line without a password may still be a short body that ends in a newline.
  const password = isLine(view, at, end) ? passwordAt(view, at, end) : 0;
  if (password !== 0) return password;
  if (isForm(view, at, end)) return ofBody(credentialsOf(lettersAt(view, at, end, REQUEST_BYTES)));
  if (!isDocument(view, at, end)) return 0;
  return ofBody(ofDocument(lettersAt(view, at, end, REQUEST_BYTES)));
};

/** Writes a hash of the credentials in the payload at `at`, or 1 for a rejection, into the record at `base`. */
export const putLogin = (
  view: DataView,
  at: number,
  end: number,
  speech: number,
  out: DataView,
  base: number,
  text: string = webTextAt(view, at, end, speech),
): void => {
  // An exploit against a login form is not a guess. Oddities still count, because some guessing tools identify themselves.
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
