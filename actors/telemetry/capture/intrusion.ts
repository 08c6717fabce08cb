/** Extracts signs of an attempted or successful intrusion from a TCP payload. Most segments cost one comparison. */
import { PACKET, SPEECH } from '#proto/flow-batch.ts';
import { intrusionCode } from '#proto/intrusions.ts';
import { isOutputIn } from './command-output.ts';
import { hashOfLetters, lettersAt, webTextAt, wordOf } from './letters.ts';
import { inDesktop, serviceExploitAt } from './service-exploit.ts';
import { exploitAt } from './web-exploit.ts';

const { offset: P } = PACKET;

const COMMANDS = intrusionCode('commands');
const LOADS = intrusionCode('loads');
const SHELLS = intrusionCode('shells');

const LDAP_MESSAGE = 0x30;
const LDAP_BYTES = 320;
const LDAP_BYTES_MIN = 40;
/** The LDAP attribute that makes a client load a remote Java class (RFC 2713, 3.4). */
const CODE_BASE = 'javaCodeBase';

/** Shell banners, keyed by their first four characters. */
const GREETINGS: ReadonlyMap<number, RegExp> = new Map(
  [
    ['Micr', /^Microsoft Windows \[/],
    ['Wind', /^Windows PowerShell/],
    ['bash', /^bash: (?:no job control|cannot set terminal|initialize_job)/],
    ['/bin', /^\/bin\/(?:ba|da)?sh: \d: can't access tty/],
    ['sh: ', /^sh: (?:no job control|can't access tty|cannot set terminal|turning off)/],
    ['uid=', /^uid=\d{1,9}\([\w.-]{1,32}\) gid=/],
  ].map(([letters, greeting]) => [wordOf(letters as string), greeting as RegExp]),
);
const GREETING_BYTES = 64;

const TPKT = 3;
const PROGRAMS = intrusionCode('programs');
/** Payloads that agree in this many leading bytes count as one attempt. */
const PRINT_BYTES = 40;

const note = (
  view: DataView,
  at: number,
  end: number,
  code: number,
  out: DataView,
  base: number,
): void => {
  out.setUint8(base + P.intrusion, code);
  out.setUint32(base + P.nameHash, hashOfLetters(lettersAt(view, at, end, PRINT_BYTES)), true);
};

/** Writes what the payload at `at` shows into the record at `base`; the capture kept the bytes up to `end`. */
export const putIntrusion = (
  view: DataView,
  at: number,
  end: number,
  speech: number,
  out: DataView,
  base: number,
  text: string = webTextAt(view, at, end, speech),
): void => {
  if (speech === SPEECH.webRequest) {
    const exploit = exploitAt(view, at, end, text);
    if (exploit === undefined) return;
    out.setUint8(base + P.intrusion, exploit.code);
    out.setUint32(base + P.nameHash, exploit.hash, true);
    return;
  }
  if (speech === SPEECH.webAnswer) {
    if (isOutputIn(text)) out.setUint8(base + P.intrusion, COMMANDS);
    return;
  }
  if (speech === SPEECH.secret && view.getUint8(at) === TPKT) {
    if (inDesktop(view, at, end)) note(view, at, end, PROGRAMS, out, base);
    return;
  }
  if (speech !== SPEECH.other || end - at < 4) return;
  if (view.getUint8(at) === LDAP_MESSAGE && end - at >= LDAP_BYTES_MIN) {
    const isCode = lettersAt(view, at, end, LDAP_BYTES).includes(CODE_BASE);
    if (isCode) out.setUint8(base + P.intrusion, LOADS);
    return;
  }
  const greeting = GREETINGS.get(view.getUint32(at));
  if (greeting?.test(lettersAt(view, at, end, GREETING_BYTES)) === true) {
    out.setUint8(base + P.intrusion, SHELLS);
    return;
  }
  const exploit = serviceExploitAt(view, at, end);
  if (exploit !== undefined) note(view, at, end, intrusionCode(exploit), out, base);
};
