/** Recognises multicast and broadcast addresses. */
import { type Address, isV4 } from './ip.ts';

/** 224.0.0.0/3, which ends with the broadcast address, and ff00::/8. */
export const isGroup = (address: Address): boolean =>
  isV4(address) ? (address[12] ?? 0) >= 224 : address[0] === 0xff;
