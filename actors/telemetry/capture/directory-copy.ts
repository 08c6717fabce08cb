/**
 * Recognises directory replication (MS-DRSR, 4.1.10), by which domain controllers copy all passwords. An intruder who does the same
 * must bind the same interface and call the same operation.
 */
import { DOUBT } from '#proto/doubts.ts';
import { RPC_5_0 } from './smb.ts';

const BIND = 11;
const REQUEST = 0;
const BOUND_AT = 32;
const OPERATION_AT = 22;
const BYTES_MIN = BOUND_AT + 12;
/** The first bytes of the interface, and IDL_DRSGetNCChanges. */
const INTERFACE = [0x354251e3, 0x064bd111, 0xab0400c0] as const;
const GETS_CHANGES = 3;

/** Bits of DOUBT for the payload at `at`. */
export const copyDoubtsAt = (view: DataView, at: number, end: number): number => {
  if (end - at < BYTES_MIN || view.getUint16(at) !== RPC_5_0) return 0;
  const type = view.getUint8(at + 2);
  if (type === REQUEST) {
    return view.getUint16(at + OPERATION_AT, true) === GETS_CHANGES ? DOUBT.getsThird : 0;
  }
  const isBound =
    type === BIND && INTERFACE.every((word, i) => view.getUint32(at + BOUND_AT + 4 * i) === word);
  return isBound ? DOUBT.bindsCopies : 0;
};
