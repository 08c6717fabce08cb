/** What a setting for a host may contain. */
import { isIPv6 } from 'node:net';

/** True for a name or an address, and false if it has a scheme, a port or brackets. */
export const isHost = (text: string): boolean => isIPv6(text) || !/[:/[\]]/.test(text);
