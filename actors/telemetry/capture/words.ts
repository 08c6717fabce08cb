/** Everything that the first bytes of a TCP payload show, whether they come from a capture or from a log. */
import { PACKET, SPEECH } from '#proto/flow-batch.ts';
import { putIntrusion } from './intrusion.ts';
import { putLogin } from './login-form.ts';
import { mayBeGone } from './old-links.ts';
import { lineHash } from './speech.ts';
import { webMarksAt } from './web-marks.ts';

const { offset: P } = PACKET;

/** Writes the findings into the record at `base`, and returns PACKET_MARK bits. `text` is `webTextAt` of the bytes `at` to `end`. */
export const putWords = (
  view: DataView,
  at: number,
  end: number,
  speech: number,
  out: DataView,
  base: number,
  text: string,
): number => {
  out.setUint8(base + P.speech, speech);
  if (speech === SPEECH.webRequest && !mayBeGone(text)) {
    out.setUint32(base + P.nameHash, lineHash(view, at, end), true);
  }
  const marks = webMarksAt(view, at, end, speech, text);
  putIntrusion(view, at, end, speech, out, base, text);
  putLogin(view, at, end, speech, out, base, text);
  return marks;
};
