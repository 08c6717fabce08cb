/** Creates the libp2p node for a network, with TCP, Noise, yamux and an allow-list of peers. */

import { noise } from '@chainsafe/libp2p-noise';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { Libp2p, MultiaddrConnection, PeerId, PrivateKey } from '@libp2p/interface';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import { createLibp2p } from 'libp2p';
import { keyPairFromSeed } from '#native/crypto.ts';
import { TIMER_MS_MAX } from '#native/long-timer.ts';
import { holds, newLru, touch } from '#proto/lru.ts';
import { withFamilies } from './names.ts';
import { type OnTls, withTls } from './one-port.ts';
import { endingNegotiation, withShortNegotiation } from './short-negotiation.ts';
import { withShortStreamNegotiation } from './short-stream-negotiation.ts';
import { inWholeRecords } from './whole-records.ts';
import { withFewWindowUpdates } from './window-updates.ts';

/** The host of a rejected peer, and its public key in hexadecimal. */
export type Stranger = { readonly host: string; readonly key: string };

export type HostSettings = {
  /** 32-byte Ed25519 seed: the node's identity. */
  readonly seed: Uint8Array;
  readonly listen: string;
  /** A lower bound on the idle timeout of connections. */
  readonly silenceMs?: number;
  /** `stranger` is given only at a peer's first refusal, because a node with a wrong key dials every second for as long as it runs. */
  readonly onDropped: (
    id: string,
    reason: 'refused-peer' | 'too-many-strangers',
    stranger?: Stranger,
  ) => void;
  /** Receives connections that begin with a TLS handshake. If it is absent, they are refused. */
  readonly onTls?: OnTls;
};

/** The longest dial timeout. */
export const DIAL_LAST_MS = 16_000;
/**
 * Maximum bytes in flight per stream: 40 MB/s at a 100 ms round trip. yamux starts lower and needs the round-trip time to scale up.
 */
export const WINDOW_BYTES_MAX = 4 << 20;
const STRANGERS_MAX = 256;
/** The default idle timeout of libp2p. The heartbeat interval may be longer than this. */
const IDLE_MS = 120_000;
/** Only the first ping is needed, to measure the round-trip time. The next one follows after about 25 days. */
const PING_MS = TIMER_MS_MAX;

/**
 * Returns a libp2p private key that signs with OpenSSL. The libp2p implementation derives the public key in JavaScript before each
 * signature and first precomputes tables for that, which would be the slowest part of a replica's startup.
 */
const identityOf = (seed: Uint8Array): PrivateKey => {
  const { publicKey, sign } = keyPairFromSeed(seed);
  return Object.assign(privateKeyFromRaw(Buffer.concat([seed, publicKey])), {
    sign: (message: Parameters<PrivateKey['sign']>[0]) => sign(message.subarray()),
  });
};

export const createNode = async (
  settings: HostSettings,
  allowed: (peer: PeerId) => boolean,
): Promise<Libp2p> => {
  const strangers = newLru<string, true>();
  const refuses = (peer: PeerId, { remoteAddr }: MultiaddrConnection): boolean => {
    if (allowed(peer)) return false;
    const host = remoteAddr.toString().split('/')[2] ?? '';
    const key = Buffer.from(peer.publicKey?.raw ?? []).toString('hex');
    const id = peer.toString();
    settings.onDropped(id, 'refused-peer', holds(strangers, id) ? undefined : { host, key });
    touch(strangers, id, true, STRANGERS_MAX);
    return true;
  };
  const crowded = (address: string): void => settings.onDropped(address, 'too-many-strangers');
  // Application heartbeats and `silenceMs` already detect a dead peer, so pings in the lower layers would be redundant.
  const muxer = yamux({
    keepAliveInterval: PING_MS,
    streamOptions: {
      maxStreamWindowSize: WINDOW_BYTES_MAX,
      maxReadBufferLength: 2 * WINDOW_BYTES_MAX,
    },
  });
  const idleMs = Math.max(IDLE_MS, settings.silenceMs ?? 0);
  const sockets = tcp({
    inboundSocketInactivityTimeout: idleMs,
    outboundSocketInactivityTimeout: idleMs,
  });
  return await createLibp2p({
    start: false,
    privateKey: identityOf(settings.seed),
    addresses: { listen: [settings.listen] },
    transports: [
      (components) =>
        withTls(withShortNegotiation(withFamilies(sockets(components))), crowded, settings.onTls),
    ],
    connectionEncrypters: [(components) => endingNegotiation(inWholeRecords(noise()(components)))],
    streamMuxers: [() => withShortStreamNegotiation(withFewWindowUpdates(muxer()))],
    connectionMonitor: { enabled: false },
    connectionManager: {
      inboundConnectionThreshold: 100,
      // one-port.ts limits unauthenticated connections per address. With libp2p's ten in all, one address could lock out the peers.
      maxIncomingPendingConnections: Number.MAX_SAFE_INTEGER,
      // network.ts limits connections per peer. With a global limit, one peer could lock out the others.
      maxConnections: Number.MAX_SAFE_INTEGER,
      addressDialTimeout: DIAL_LAST_MS,
      inboundUpgradeTimeout: DIAL_LAST_MS,
    },
    connectionGater: {
      denyDialMultiaddr: () => false,
      denyInboundEncryptedConnection: refuses,
      denyOutboundEncryptedConnection: refuses,
    },
  });
};
