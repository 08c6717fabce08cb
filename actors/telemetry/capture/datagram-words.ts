/**
 * Whether a datagram begins with a common protocol: audio and video, key exchange, games or file sharing. Anything else counts as an
 * unknown protocol.
 */
import { DOUBT } from '#proto/doubts.ts';
import { UNNUMBERED_STREAM } from '#proto/flow-batch.ts';
import { USER_PORT_FROM } from '#proto/ip.ts';
import { IPSEC_NAT_PORT } from '#proto/service-ports.ts';

const BYTES_MIN = 12;

/** A TFTP write request (RFC 1350, 5). */
const TFTP_PORT = 69;
const PUTS_FILE = 2;

/** The magic cookie of STUN (RFC 8489, 5). */
const COOKIE = 0x2112a442;
/** The first four bytes of game server queries (Valve, Quake). */
const QUERY = 0xffffffff;
/** BitTorrent DHT queries begin with `d1:ad2:id20:` (BEP 5), and uTP packets with a type and a version (BEP 29). */
const BENCODED = 0x64313a;
const UTP_TYPES_MAX = 0x41;
/** eDonkey and Kademlia. */
const DONKEY: ReadonlySet<number> = new Set([0xe3, 0xe4, 0xe5, 0xc5]);
const DTLS = 0x16fe;
/** RTP and RTCP have their version in two bits (RFC 3550, 5.1), QUIC in four bytes behind the first (RFC 9000, 17.2). */
const RTP = 0x80;
const QUIC_VERSIONS: ReadonlySet<number> = new Set([1, 0x6b3343cf]);

/** A Gnutella header begins with a 16-byte id and ends with the payload length (0.6, 2.2.1). */
const GNUTELLA_BYTES = 23;
const isGnutella = (view: DataView, at: number, end: number): boolean =>
  end - at >= GNUTELLA_BYTES && view.getUint32(at + 19, true) === end - at - GNUTELLA_BYTES;

const isKnown = (view: DataView, at: number): boolean => {
  const first = view.getUint8(at);
  const word = view.getUint32(at);
  if ((first & 0xc0) === RTP || DONKEY.has(first) || word >>> 16 === DTLS) return true;
  if (word === QUERY || view.getUint32(at + 4) === COOKIE) return true;
  if (QUIC_VERSIONS.has(view.getUint32(at + 1))) return true;
  // WireGuard: a type from 1 to 4, and three zeros.
  if (first > 0 && first <= 4 && (word & 0xffffff) === 0) return true;
  return first <= UTP_TYPES_MAX && (first & 0x0f) === 1 && view.getUint8(at + 1) <= 2;
};

/** Video is often sent without RTP, as seven MPEG-TS packets in a datagram. Each begins with the same byte (ISO 13818-1, 2.4.3). */
const TS = { sync: 0x47, bytes: 188 } as const;

const isTransportStream = (view: DataView, at: number, payloadBytes: number): boolean =>
  payloadBytes % TS.bytes === 0 && view.getUint8(at) === TS.sync;

/** A tunnel that carries a one-way stream is answered only by a keepalive every ten seconds. */
const WIREGUARD_DATA = 0x04000000;
/** Nebula's counter is the last field of its header. */
const NEBULA = { data: 0x11000000, headerBytes: 16 } as const;
/** P_DATA_V2 in the upper five bits of the first byte. With an AEAD cipher, which is the default, the counter is not encrypted. */
const OPENVPN_DATA = 9;

/** Packs a nonzero hash of the stream id at `streamAt` into the upper 16 bits, and the sequence number into the lower 16. */
const numberIn = (view: DataView, streamAt: number, number: number): number => {
  const stream = view.getUint16(streamAt) ^ view.getUint16(streamAt + 2);
  return (((stream | 0x8000) << 16) | number) >>> 0;
};

/**
 * Returns the stream and sequence number of a datagram of RTP (RFC 3550, 5.1) or of a tunnel, UNNUMBERED_STREAM for MPEG-TS, and
 * 0 for anything else. The payload was captured up to `end`.
 */
export const streamNumberAt = (
  view: DataView,
  at: number,
  end: number,
  payloadBytes: number,
  sourcePort: number,
): number => {
  if (end - at < BYTES_MIN) return 0;
  const word = view.getUint32(at);
  // IKE begins with four zeros there, and ESP never does (RFC 3948, 2.2).
  const isEsp = sourcePort === IPSEC_NAT_PORT && word !== 0;
  if (isEsp || word >>> 27 === OPENVPN_DATA) return numberIn(view, at, view.getUint16(at + 6));
  if (isTransportStream(view, at, payloadBytes)) return UNNUMBERED_STREAM;
  if (word === WIREGUARD_DATA) return numberIn(view, at + 4, view.getUint16(at + 8, true));
  if (word === NEBULA.data && end - at >= NEBULA.headerBytes)
    return numberIn(view, at + 4, view.getUint16(at + 14));
  return (view.getUint8(at) & 0xc0) === RTP ? numberIn(view, at + 8, view.getUint16(at + 2)) : 0;
};

/** DOUBT bits for the datagram at `at`. `lowerPort` is the lower of its two ports. */
export const datagramDoubtsAt = (
  view: DataView,
  at: number,
  end: number,
  lowerPort: number,
): number => {
  if (end - at < BYTES_MIN) return 0;
  if (lowerPort === TFTP_PORT) return view.getUint16(at) === PUTS_FILE ? DOUBT.delivers : 0;
  if (lowerPort < USER_PORT_FROM) return 0;
  if (view.getUint32(at) >>> 8 === BENCODED || isGnutella(view, at, end)) return DOUBT.shares;
  return isKnown(view, at) ? 0 : DOUBT.unheard;
};
