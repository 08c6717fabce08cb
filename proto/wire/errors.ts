import { type Err, err } from '../result.ts';

/** Why a message is rejected. This is the value of the DLQ's `error-code` header. */
export type WireErrorCode =
  | 'too-large' // more bytes or entries than WIRE_LIMITS allows
  | 'malformed' // not the protobuf message of its topic, or a field twice or out of order
  | 'bad-structure' // a field is missing, has the wrong length or is out of range
  | 'producer-mismatch' // producer_id is not the key that signed
  | 'bad-signature' // the producer's, or a custody entry's
  | 'unknown-producer' // not registered, or not for this kind of message
  | 'content-hash' // the hash is not that of the content
  | 'bad-id' // id is not the one derived from producer and content
  | 'bad-payload' // the content is not what its kind demands
  | 'envelope-mismatch' // a field outside the signed bytes differs from the content
  | 'timestamp' // further than TIMESTAMP_TOLERANCE_S from now
  | 'redelivered' // the same record again (same partition and offset); dropped silently, not sent to the DLQ
  | 'replayed' // the nonce and content were already seen at another position
  | 'nonce-conflict' // nonce seen with other content
  | 'duplicate' // content already known
  | 'guardrail'; // a policy that the rules of block validity refuse

export type WireError = {
  readonly code: WireErrorCode;
  /** A human-readable description of the field or limit in question, without the sender's text. */
  readonly detail: string;
};

export const wireError = (code: WireErrorCode, detail: string): Err<WireError> =>
  err({ code, detail });
