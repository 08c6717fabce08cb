/** The commands for the harm matrix's agents, and the ports of their services. */
import type { Forgery } from './forged-packets.ts';

export const WEB_PORT = 80;
export const LOGIN_PORT = 2022;
export const GAME_PORT = 7000;
export const DNS_PORT = 53;
export const TUNNEL_PORT = 4789;

export type HarmCommand =
  | { readonly op: 'serve' }
  | { readonly op: 'names'; readonly at: string }
  /** Sends ordinary web requests, cycling through the source addresses. */
  | {
      readonly op: 'web';
      readonly from: readonly string[];
      readonly to: string;
      readonly count: number;
    }
  /** Sends UDP requests, each from a new source port. */
  | { readonly op: 'ask'; readonly to: string; readonly port: number; readonly count: number }
  /** Sends one-way datagrams, like a switch that tunnels mirrored traffic. */
  | { readonly op: 'mirror'; readonly to: string; readonly count: number }
  | { readonly op: 'mirrored' }
  | { readonly op: 'download'; readonly from: string; readonly to: string }
  /** Returns the bytes downloaded since this command was last sent. */
  | { readonly op: 'downloaded' }
  | ({ readonly op: 'forge'; readonly to: string; readonly ms: number } & Forgery)
  | {
      readonly op: 'connect';
      readonly from: string;
      readonly to: string;
      readonly ports: readonly number[];
      readonly ms: number;
      readonly how: 'request' | 'hold';
    };

/** The share of successful requests (0..1), and the 95th percentile of their latency in ms. */
export type Served = { readonly share: number; readonly p95Ms: number };
