/**
 * Recognises files on shares that get a second extension, as ransomware leaves them. Extensions for copies and for unfinished files,
 * which people and ordinary programs use, do not count.
 */
import { lettersAt } from './letters.ts';
import { SMB2, SMB2_COMMAND_AT } from './smb.ts';

/** A SET_INFO request (MS-SMB2, 2.2.39) that renames a file (MS-FSCC, 2.4.42.2). Offsets include the NetBIOS length and header. */
const SETS = 17;
const KIND_AT = 4 + 64 + 2;
const OF_FILE = 0x010a;
const NAME_AT = 4 + 64 + 32 + 20;
const NAME_BYTES = 520;
const LOCKED =
  /\.(?:docx?|xlsx?|pptx?|pdf|jpe?g|png|txt|csv|rtf|odt|ods|dwg|mdb|accdb|pst|sql|zip|mp[34]|psd)\.(?!bak|old|orig|te?mp|part|copy|save|gz|zip|xz|lnk|done|processed|imported|sent|err|failed|crdownload|download|\d)[\w-]{2,24}$/i;

/** Whether the payload at `at`, captured up to `end`, renames a file to a name with a second extension. */
export const isLockedAt = (view: DataView, at: number, end: number): boolean => {
  if (end - at <= NAME_AT || view.getUint32(at + 4) !== SMB2) return false;
  if (view.getUint8(at + SMB2_COMMAND_AT) !== SETS || view.getUint16(at + KIND_AT) !== OF_FILE) {
    return false;
  }
  return LOCKED.test(lettersAt(view, at + NAME_AT, end, NAME_BYTES).replaceAll('\0', ''));
};
