/**
 * Recognises remote execution on Windows through services, scheduled tasks or WMI. The caller must bind the RPC interface before
 * anything is encrypted (C706, 12.6; MS-RPCE).
 */
import { CLUE } from '#proto/clues.ts';
import { lettersAt } from './letters.ts';
import { isProgramAt } from './program.ts';
import {
  RPC_5_0,
  SMB1,
  SMB1_COMMAND_AT,
  SMB2,
  SMB2_COMMAND_AT,
  SMB2_CONTROL,
  SMB2_WRITE,
} from './smb.ts';

const REQUEST = 0;
const BIND = 11;
const ALTER_CONTEXT = 14;
/** The offsets of the interface UUID in a bind, and in the tower of an endpoint mapper request. */
const BOUND_AT = 32;
const WANTED_AT = 61;
const OPERATION_AT = 22;
const FLAGS_AT = 3;
/** The flag of a call on an object, which all DCOM calls have. */
const IS_OBJECT = 0x80;

const bytes = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

/** The first bytes of the interface UUIDs in wire order, as many as captures with a short snap length keep. */
const INTERFACES: readonly (readonly [Buffer, number])[] = [
  // Services (MS-SCMR), tasks (MS-TSCH) of two kinds.
  [bytes('81bb7a36 4498f135 ad3298f0'), CLUE.services | CLUE.bindsServices],
  [bytes('8206f71f 510ae830 076d740b'), CLUE.services],
  [bytes('4959d386 c983 4440 b424db36'), CLUE.services | CLUE.bindsTasks],
  // IWbemLevel1Login and IWbemServices (MS-WMI).
  [bytes('18ad09f3 6ad8d011 a07500c0'), CLUE.management],
  [bytes('99dc5695 8c82cf11 a37e00aa'), CLUE.management],
];

const BINDS = CLUE.bindsServices | CLUE.bindsTasks;

const interfaceAt = (view: DataView, at: number, end: number): number => {
  if (at + 12 > end) return 0;
  const seen = Buffer.from(view.buffer, view.byteOffset + at, 12);
  return INTERFACES.find(([name]) => name.equals(seen))?.[1] ?? 0;
};

/** IWbemServices operations that store a class or instance, and that run a method. Other WMI interfaces have fewer than 8. */
const LEAVES: ReadonlySet<number> = new Set([8, 9, 14, 15]);
const RUNS: ReadonlySet<number> = new Set([24, 25]);

/** The operation numbers of RCreateServiceW and its variants, of SchRpcRegisterTask, and of the endpoint mapper's ept_map. */
const ADDS_SERVICE: ReadonlySet<number> = new Set([12, 24, 44, 45, 60]);
const ADDS_TASK = 1;
const MAPS = 3;

const ofPlainCall = (view: DataView, at: number, end: number, operation: number): number => {
  if (operation === MAPS) return interfaceAt(view, at + WANTED_AT, end) & ~BINDS;
  if (operation === ADDS_TASK) return CLUE.addsTask;
  return ADDS_SERVICE.has(operation) ? CLUE.addsService : 0;
};

const ofCall = (view: DataView, at: number, end: number): number => {
  if (at + OPERATION_AT + 2 > end) return 0;
  const operation = view.getUint16(at + OPERATION_AT, true);
  const isPlain = (view.getUint8(at + FLAGS_AT) & IS_OBJECT) === 0;
  if (isPlain) return ofPlainCall(view, at, end, operation);
  return LEAVES.has(operation) ? CLUE.leaves : RUNS.has(operation) ? CLUE.runs : 0;
};

const SMB2_CREATE = 5;
const SMB2_NAME_AT = 124;
/** The named pipes of the service manager and the task scheduler. */
const PIPES = ['svcctl', 'atsvc'].map((name) => Buffer.from(name, 'utf16le'));

/** The clues for PIPES, in the same order. */
const OF_PIPES = [CLUE.services | CLUE.bindsServices, CLUE.services | CLUE.bindsTasks] as const;

/** The clues of a request that opens a pipe (MS-SMB2, 2.2.13), if its name was captured. */
const ofPipe = (view: DataView, at: number, end: number): number => {
  const nameAt = at + SMB2_NAME_AT;
  if (nameAt >= end) return 0;
  const name = Buffer.from(view.buffer, view.byteOffset + nameAt, Math.min(12, end - nameAt));
  return OF_PIPES[PIPES.findIndex((pipe) => name.subarray(0, pipe.length).equals(pipe))] ?? 0;
};

const SMB2_TREE = 3;
/** The data offsets, after the NetBIOS length, the header and each message's fixed part (MS-SMB2, 2.2.9, 2.2.21, 2.2.31). */
const CARRIED_AT: ReadonlyMap<number, number> = new Map([
  [SMB2_WRITE, 4 + 64 + 48],
  [SMB2_CONTROL, 4 + 64 + 56],
]);
const TREE_AT = 4 + 64 + 8;
const TREE_BYTES_MAX = 200;
const ADMIN_SHARE = /\\(?:ADMIN|[C-Z])\$\0*$/i;

/** Checks whether a tree connect is for an administrative share. Only the last part of the UTF-16 path matters. */
const ofTree = (view: DataView, at: number, end: number): number => {
  if (at + TREE_AT >= end) return 0;
  const letters = lettersAt(view, at + TREE_AT, end, TREE_BYTES_MAX).replaceAll('\0', '');
  return ADMIN_SHARE.test(letters) ? CLUE.adminShare : 0;
};

/** The SMB1 commands that open a file, and that carry RPC calls to a pipe (MS-CIFS, 2.2.2.1). */
const SMB1_CREATE = 0xa2;
const SMB1_CARRIES: ReadonlySet<number> = new Set([0x25, 0x2f]);
const SMB1_BYTES = 180;
/** The header of an unfragmented little-endian RPC request. */
const CALL = Buffer.from('0500000310000000', 'hex');

const ofOldShare = (view: DataView, at: number, end: number): number => {
  const command = view.getUint8(at + SMB1_COMMAND_AT);
  const isOpened = command === SMB1_CREATE;
  if (!isOpened && !SMB1_CARRIES.has(command)) return 0;
  const to = Math.min(end, at + SMB1_BYTES);
  const message = Buffer.from(view.buffer, view.byteOffset + at, to - at);
  if (isOpened) return OF_PIPES[PIPES.findIndex((pipe) => message.includes(pipe))] ?? 0;
  const callAt = message.indexOf(CALL);
  return callAt < 0 ? 0 : ofCall(view, at + callAt, end);
};

const ofShare = (view: DataView, at: number, end: number): number => {
  if (at + SMB2_COMMAND_AT + 2 > end) return 0;
  if (view.getUint32(at + 4) === SMB1) return ofOldShare(view, at, end);
  if (view.getUint32(at + 4) !== SMB2) return 0;
  const command = view.getUint16(at + SMB2_COMMAND_AT, true);
  if (command === SMB2_CREATE) return ofPipe(view, at, end);
  if (command === SMB2_TREE) return ofTree(view, at, end);
  const carriedAt = at + (CARRIED_AT.get(command) ?? end);
  if (command === SMB2_WRITE && isProgramAt(view, carriedAt, end)) return CLUE.program;
  const isCall = carriedAt + OPERATION_AT + 2 <= end && view.getUint16(carriedAt) === RPC_5_0;
  return isCall && view.getUint8(carriedAt + 2) === REQUEST ? ofCall(view, carriedAt, end) : 0;
};

/** Clues of the payload at `at`, which has 8 bytes at least. */
export const remoteControlAt = (view: DataView, at: number, end: number): number => {
  const first = view.getUint16(at);
  if (first >>> 8 === 0) return ofShare(view, at, end);
  if (first !== RPC_5_0) return 0;
  const type = view.getUint8(at + 2);
  if (type === BIND || type === ALTER_CONTEXT) return interfaceAt(view, at + BOUND_AT, end);
  return type === REQUEST ? ofCall(view, at, end) : 0;
};
