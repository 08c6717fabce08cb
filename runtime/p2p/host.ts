/** The libp2p node under a network: TCP, Noise and yamux, and who may connect. */
import { noise } from '@chainsafe/libp2p-noise';
import { privateKeyFromRaw } from '@libp2p/crypto/keys';
import type { Libp2p, MultiaddrConnection, PeerId, PrivateKey } from '@libp2p/interface';
import { tcp } from '@libp2p/tcp';
import { yamux } from '@libp2p/yamux';
import { createLibp2p } from 'libp2p';
import { keyPairFromSeed } from '#native/crypto.ts';
import { type OnTls, withTls } from './one-port.ts';
import { endingNegotiation, withShortNegotiation } from './short-negotiation.ts';
import { withShortStreamNegotiation } from './short-stream-negotiation.ts';
import { inWholeRecords } from './whole-records.ts';
import { withFewWindowUpdates } from './window-updates.ts';

/** Where a refused peer is, and its public key in hexadecimal digits. */
export type Stranger = { readonly host: string; readonly key: string };

export type HostSettings = {
  /** 32-byte Ed25519 seed: the node's identity. */
  readonly seed: Uint8Array;
  readonly listen: string;
  /** No connection is ended for being idle for less than this. */
  readonly silenceMs?: number;
  readonly onDropped: (
    id: string,
    reason: 'refused-peer' | 'too-many-strangers',
    stranger?: Stranger,
  ) => void;
  /** Takes connections that begin with a handshake of TLS; without it they are refused. */
  readonly onTls?: OnTls;
};

/** What a peer may take at most to answer a dial. */
export const DIAL_LAST_MS = 16_000;
/** What may be on its way in one stream: 40 MB/s over 100 ms. yamux begins with less, and needs the round trip to grow. */
export const WINDOW_BYTES_MAX = 4 << 20;
/** libp2p's own time after which it ends an idle connection. Heartbeats may be further apart. */
const IDLE_MS = 120_000;
/** One ping measures the round trip; the next comes after days. */
const PING_MS = 2 ** 31 - 1;

/**
 * The key as libp2p knows it, with signatures by OpenSSL: its own derives the public key in JavaScript before each, for which it
 * first computes tables. That took more time than anything else that a replica did at its start.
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
  const refuses = (peer: PeerId, { remoteAddr }: MultiaddrConnection): boolean => {
    if (allowed(peer)) return false;
    const host = remoteAddr.toString().split('/')[2] ?? '';
    const key = Buffer.from(peer.publicKey?.raw ?? []).toString('hex');
    settings.onDropped(peer.toString(), 'refused-peer', { host, key });
    return true;
  };
  const crowded = (address: string): void => settings.onDropped(address, 'too-many-strangers');
  // Heartbeats of the protocol above and `silenceMs` tell a dead peer; pings of the layers below would tell it twice.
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
      (components) => withTls(withShortNegotiation(sockets(components)), crowded, settings.onTls),
    ],
    connectionEncrypters: [(components) => endingNegotiation(inWholeRecords(noise()(components)))],
    streamMuxers: [() => withShortStreamNegotiation(withFewWindowUpdates(muxer()))],
    connectionMonitor: { enabled: false },
    connectionManager: {
      inboundConnectionThreshold: 100,
      // The network bounds those of each peer. Under a common bound one peer could lock out the others.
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
