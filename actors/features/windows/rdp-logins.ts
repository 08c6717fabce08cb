/**
 * Tells an RDP login from a check of the server's certificate, which ends after the TLS handshake. The credentials are encrypted, but
 * they answer the server's challenge (MS-CSSP, 3.1.5), so they are a long message that comes late.
 */
import { SPEECH } from '#proto/flow-batch.ts';
import { type Connections, E } from './conversation.ts';
import type { Segment } from './segment.ts';

/** The connection request, the hello and the end of the handshake take three of the client's turns. */
const OPENING_TURNS = 3;
/** The alert with which a monitor closes is shorter, whatever the cipher. */
const CREDENTIALS_BYTES_MIN = 150;
/** A VNC server speaks first. If its packets are not captured, the client's first message tells VNC from RDP by its size. */
const VNC_VERSION_BYTES = 12;

/** Follows a client's segment with payload. `known` is the conversation's previous protocol. */
export const heedRdpTurn = (
  { words, turn }: Connections,
  at: number,
  p: Segment,
  known: number,
): void => {
  if (words[at + E.speech] !== SPEECH.desktop) return;
  if (known !== SPEECH.desktop) words[at + E.rdpTurns] = Number(p.payloadBytes > VNC_VERSION_BYTES);
  else if (words[at + E.rdpTurns] !== 0) {
    const turns = words[at + E.rdpTurns]! + Number(turn.asked);
    const isLogin = turns > OPENING_TURNS && p.payloadBytes >= CREDENTIALS_BYTES_MIN;
    words[at + E.rdpTurns] = isLogin ? 0 : Math.min(turns, OPENING_TURNS + 1);
  }
};

/** Whether the conversation is RDP, and its client has sent nothing that can be credentials. */
export const isBeforeRdpLogin = ({ words }: Connections, at: number): boolean =>
  words[at + E.speech] === SPEECH.desktop && words[at + E.rdpTurns] !== 0;
