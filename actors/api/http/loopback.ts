/** Recognises loopback addresses and host names. */
import { plainAddress } from './networks.ts';

/** Addresses and names without a port; `[::1]` is written with or without brackets. */
export const isLoopback = (host: string): boolean => {
  const name = host.replace(/^\[|\]$/g, '').toLowerCase();
  return name === 'localhost' || name === '::1' || /^127(?:\.\d{1,3}){3}$/.test(name);
};

/** Whether a Host header names this machine. In a DNS rebinding attack, the header contains the attacker's domain instead. */
export const namesThisMachine = (header: string): boolean =>
  isLoopback(header.replace(/:\d{1,5}$/, ''));

const PROXIED = ['forwarded', 'via', 'x-forwarded-for', 'x-real-ip'];

type Caller = { readonly ip: string; readonly headers: { readonly [name: string]: unknown } };

/** Whether the request comes from this machine. A proxied request never counts as local, even if the proxy is. */
export const isFromHere = ({ ip, headers }: Caller): boolean =>
  isLoopback(plainAddress(ip)) &&
  namesThisMachine(String(headers.host)) &&
  PROXIED.every((name) => headers[name] === undefined);
