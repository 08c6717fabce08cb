/** Recognises SMB logins without a password. Samba's clients try one under the user's name before they log in anonymously. */
import { lettersAt } from './letters.ts';
import { SMB1, SMB1_COMMAND_AT, SMB2, SMB2_COMMAND_AT } from './smb.ts';

/** The commands that set up a session (MS-SMB2, 2.2.5; MS-CIFS, 2.2.4.53). */
const SMB2_SETUP = 1;
const SMB1_SETUP = 0x73;

/** The start of NTLM's AUTHENTICATE_MESSAGE (MS-NLMP, 2.2.1.3), and the offsets of the lengths of its two responses. */
const AUTHENTICATE = 'NTLMSSP\0\x03\0\0\0';
const LM_BYTES_AT = 12;
const NT_BYTES_AT = 20;
/** The headers of SMB and SPNEGO, and the fields above. */
const SEARCHED_BYTES = 160;

const isSetup = (view: DataView, at: number, end: number): boolean => {
  if (at + SMB2_COMMAND_AT + 2 > end) return false;
  const version = view.getUint32(at + 4);
  if (version === SMB1) return view.getUint8(at + SMB1_COMMAND_AT) === SMB1_SETUP;
  return version === SMB2 && view.getUint16(at + SMB2_COMMAND_AT, true) === SMB2_SETUP;
};

/** Whether the payload at `at`, which was captured up to `end`, answers a challenge with nothing. The LM response may be one zero. */
export const isEmptySmbLogin = (view: DataView, at: number, end: number): boolean => {
  if (!isSetup(view, at, end)) return false;
  const found = lettersAt(view, at, end, SEARCHED_BYTES).indexOf(AUTHENTICATE);
  if (found < 0 || at + found + NT_BYTES_AT + 2 > end) return false;
  const bytesAt = (offset: number): number => view.getUint16(at + found + offset, true);
  return bytesAt(NT_BYTES_AT) === 0 && bytesAt(LM_BYTES_AT) <= 1;
};
