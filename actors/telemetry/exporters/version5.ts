/** NetFlow v5: records of one fixed form, without templates. */
import type { Clock } from './domain.ts';
import { sinceStart } from './moments.ts';
import { ADDRESSES_BYTES, type Said } from './record.ts';

const HEAD_BYTES = 24;
const RECORD_BYTES = 48;

const addressesAt = (view: DataView, at: number): Uint8Array => {
  const addresses = new Uint8Array(ADDRESSES_BYTES);
  for (const side of [0, 1]) {
    addresses.fill(0xff, side * 16 + 10, side * 16 + 12);
    for (let i = 0; i < 4; i++) addresses[side * 16 + 12 + i] = view.getUint8(at + side * 4 + i);
  }
  return addresses;
};

/** Emits the records of a packet with a complete header. Returns their number, or undefined if the packet's length is wrong. */
export const version5 = (
  view: DataView,
  clock: Clock,
  tell: (said: Said) => void,
): number | undefined => {
  const count = view.getUint16(2, false);
  if (view.byteLength !== HEAD_BYTES + count * RECORD_BYTES) return undefined;
  // Two bits of mode, then the interval.
  const sampling = Math.max(1, view.getUint16(22, false) & 0x3fff);
  for (let row = 0; row < count; row++) {
    const at = HEAD_BYTES + row * RECORD_BYTES;
    tell({
      addresses: addressesAt(view, at),
      sourcePort: view.getUint16(at + 32, false),
      destinationPort: view.getUint16(at + 34, false),
      protocol: view.getUint8(at + 38),
      icmp: Number.NaN,
      firstUs: sinceStart(clock, view.getUint32(at + 24, false)) + clock.offUs,
      lastUs: sinceStart(clock, view.getUint32(at + 28, false)) + clock.offUs,
      isTimeUnknown: false,
      sampling,
      forward: {
        packets: view.getUint32(at + 16, false),
        bytes: view.getUint32(at + 20, false),
        flags: view.getUint8(at + 37),
      },
    });
  }
  return count;
};
