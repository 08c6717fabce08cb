import { concatLent, EMPTY, equal, utf8 } from '../bytes.ts';
import type { Crypto, Sign, SignatureClaim } from '../crypto.ts';
import { ok, type Result } from '../result.ts';
import { signBatch, verifyInBatch } from './batch-signature.ts';
import { decodeMessage, type Parsed, sizeProblem } from './codec.ts';
import {
  type BatchKind,
  batchSigningBytes,
  CONTROL_WIRES,
  type ControlMessage,
  controlSigningBytes,
} from './control-signature.ts';
import { type WireError, type WireErrorCode, wireError } from './errors.ts';
import type { Problem } from './structure.ts';
import { CONTROL_DOMAINS, type ControlKind, SIGNATURE_ALGORITHM } from './topics.ts';

/** The role of a key's owner. Validators are listed in the committee, and the others among the producers in genesis. */
export type KeyRole = 'validator' | 'detector' | 'operator' | 'enforcer';

/** The roles that may send each kind of message. */
export const CONTROL_ROLES: Readonly<Record<ControlKind, readonly KeyRole[]>> = {
  commit: ['validator'],
  'policy-update': ['validator'],
  'policy-ack': ['enforcer'],
  reputation: ['validator', 'operator'],
  'evidence-request': ['validator'],
};

export type UnsignedControl<K extends ControlKind> = Omit<
  ControlMessage<K>,
  'signature' | 'pubkey' | 'alg' | 'batchSignature'
>;

/** The bytes to publish. `message.producerId` is the public key that belongs to `sign`. */
export const signControl = <K extends ControlKind>(
  kind: K,
  message: UnsignedControl<K>,
  sign: Sign,
): Uint8Array => {
  const { wire } = CONTROL_WIRES[kind];
  const bare = { ...wire.empty, ...message, signature: EMPTY, pubkey: EMPTY, alg: '' };
  const signature = sign(concatLent(utf8(CONTROL_DOMAINS[kind]), wire.encode(bare)));
  const pubkey = message.producerId;
  return wire.encode({ ...bare, signature, pubkey, alg: SIGNATURE_ALGORITHM });
};

/**
 * The maximum number of messages that share a signature. Doubling it adds one hash to each path and halves each message's share of
 * the signature cost. At this size the two effects balance.
 */
export const TOGETHER_MAX = 64;

/**
 * Like `signControl`, for several messages with the same key, whose order is kept. Policies carry their own signature as well as the
 * batch signature, for readers that do not support batches. Acknowledgements carry only the batch signature.
 */
export const signControls = <K extends BatchKind>(
  kind: K,
  messages: readonly UnsignedControl<K>[],
  sign: Sign,
  crypto: Crypto,
): readonly Uint8Array[] => {
  const signed: Uint8Array[] = [];
  for (let from = 0; from < messages.length; from += TOGETHER_MAX) {
    const some = messages.slice(from, from + TOGETHER_MAX);
    const [only] = some;
    if (some.length === 1) signed.push(signControl(kind, only!, sign));
    else signed.push(...signTogether(kind, some, sign, crypto));
  }
  return signed;
};

const signTogether = <K extends BatchKind>(
  kind: K,
  messages: readonly UnsignedControl<K>[],
  sign: Sign,
  crypto: Crypto,
): readonly Uint8Array[] => {
  const { wire, batch } = CONTROL_WIRES[kind];
  const domain = CONTROL_DOMAINS[kind];
  const hashes = messages.map((message) => {
    const bare = { ...wire.empty, ...message };
    return crypto.sha256(concatLent(utf8(domain), wire.encode(bare)));
  });
  return signBatch(domain, hashes, sign, crypto).map((batchSignature, k) => {
    const whole = { ...messages[k]!, batchSignature };
    if (batch?.isBeside === true) return signControl(kind, whole, sign);
    const pubkey = whole.producerId;
    return wire.encode({ ...wire.empty, ...whole, pubkey, alg: SIGNATURE_ALGORITHM });
  });
};

/** Checks only the structure and limits, not the signature. */
export const decodeControl = <K extends ControlKind>(
  kind: K,
  bytes: Uint8Array,
): Result<ControlMessage<K>, WireError> => decodeMessage(CONTROL_WIRES[kind].wire, bytes);

/** Returns the key, signed bytes and signature of a received message, or undefined if it is malformed. */
export const controlClaim = (kind: ControlKind, bytes: Uint8Array): SignatureClaim | undefined => {
  const message = controlSigningBytes(kind, bytes);
  if (!message.ok) return undefined;
  const { pubkey, signature } = CONTROL_WIRES[kind].wire.parse(bytes).message;
  return { publicKey: pubkey, message: message.value, signature };
};

export type ControlContext = {
  readonly crypto: Crypto;
  /** undefined for a key that nobody registered. */
  readonly roleOf: (publicKey: Uint8Array) => KeyRole | undefined;
};

type Subject = {
  readonly kind: ControlKind;
  readonly bytes: Uint8Array;
  readonly parsed: Parsed<ControlMessage<ControlKind>>;
  readonly structure: () => Problem;
  readonly limits: () => Problem;
  readonly context: ControlContext;
};

export type ControlCheck = {
  readonly name: string;
  readonly code: WireErrorCode;
  readonly problem: (subject: Subject) => Problem;
};

const when = (broken: boolean, problem: string): Problem => (broken ? problem : undefined);

const batchSignatureOf = ({ parsed: { message } }: Subject): Uint8Array =>
  'batchSignature' in message ? message.batchSignature : EMPTY;

const ownProblem = ({ kind, bytes, parsed, context }: Subject): Problem => {
  const signed = controlSigningBytes(kind, bytes, concatLent);
  if (!signed.ok) return 'nothing to verify';
  const { pubkey, signature } = parsed.message;
  return when(!context.crypto.verify(pubkey, signed.value, signature), 'does not verify');
};

/**
 * The checks run in this order, and the first failure is reported. If a message has a batch signature, that one must be valid, even
 * if the message's own signature is.
 */
export const CONTROL_CHECKS: readonly ControlCheck[] = [
  { name: 'size', code: 'too-large', problem: ({ bytes }) => sizeProblem(bytes) },
  { name: 'parse', code: 'malformed', problem: ({ parsed }) => parsed.problem },
  {
    name: 'structure',
    code: 'bad-structure',
    problem: ({ structure }) => structure(),
  },
  {
    name: 'limits',
    code: 'too-large',
    problem: ({ limits }) => limits(),
  },
  {
    name: 'producer-key',
    code: 'producer-mismatch',
    problem: ({ parsed: { message } }) =>
      when(!equal(message.producerId, message.pubkey), 'producer_id is not pubkey'),
  },
  {
    name: 'signature',
    code: 'bad-signature',
    problem: (subject) => (batchSignatureOf(subject).length > 0 ? undefined : ownProblem(subject)),
  },
  {
    name: 'batch-signature',
    code: 'bad-signature',
    problem: (subject) => {
      const { kind, bytes, parsed, context } = subject;
      const seal = batchSignatureOf(subject);
      if (seal.length === 0) return undefined;
      const signed = batchSigningBytes(kind, bytes, concatLent);
      if (!signed.ok) return 'nothing to verify';
      const hash = context.crypto.sha256(signed.value);
      const { pubkey } = parsed.message;
      const holds = verifyInBatch(seal, CONTROL_DOMAINS[kind], hash, pubkey, context.crypto);
      return when(!holds, 'that of its batch does not verify');
    },
  },
  {
    name: 'producer',
    code: 'unknown-producer',
    problem: ({ kind, parsed, context }) => {
      const role = context.roleOf(parsed.message.producerId);
      const allowed = role !== undefined && CONTROL_ROLES[kind].includes(role);
      return when(!allowed, `role ${role ?? 'none'} may not send a ${kind}`);
    },
  },
  {
    name: 'content-hash',
    code: 'content-hash',
    problem: ({ parsed: { message }, context }) => {
      if (!('ruleData' in message)) return undefined;
      const broken = !equal(context.crypto.sha256(message.ruleData), message.ruleHash);
      return when(broken, 'rule_hash is not the hash of rule_data');
    },
  },
];

/** The verifier never throws on received bytes. Mutation tests pass `checks` with one check left out. */
export const controlVerifier =
  (checks: readonly ControlCheck[] = CONTROL_CHECKS) =>
  <K extends ControlKind>(
    kind: K,
    bytes: Uint8Array,
    context: ControlContext,
  ): Result<ControlMessage<K>, WireError> => {
    const { wire } = CONTROL_WIRES[kind];
    let known: Parsed<ControlMessage<K>> | undefined;
    const parsed = (): Parsed<ControlMessage<K>> => {
      known ??= wire.parse(bytes);
      return known;
    };
    const subject: Subject = {
      kind,
      bytes,
      get parsed() {
        return parsed();
      },
      structure: () => wire.structure(parsed().message),
      limits: () => wire.limits(parsed().message),
      context,
    };
    for (const check of checks) {
      const problem = check.problem(subject);
      if (problem !== undefined) return wireError(check.code, problem);
    }
    return ok(parsed().message);
  };

export const verifyControl = controlVerifier();

/**
 * Checks that every reader accepts a policy, including readers that verify only the message's own signature. This costs one
 * verification per message. A batch-signed acknowledgement has no signature of its own, and is rejected.
 */
export const verifyForAll = controlVerifier(
  CONTROL_CHECKS.map((check) =>
    check.name === 'signature' ? { ...check, problem: ownProblem } : check,
  ),
);
