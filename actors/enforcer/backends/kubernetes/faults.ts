/** Explains a failed call of the Kubernetes API, and says whether it is worth another try. Pure. */
import { z } from 'zod';
import { CERTIFICATE_REMEDIES, isOfOwnKey, KEY_PAIR_RULE } from '#native/certificate-faults.ts';
import type { Fault, FaultCode } from '../backend.ts';

export type ApiFault = Fault & {
  /** The HTTP status, or 0 if there was no answer. */
  readonly status: number;
  /** How long to wait before a retry; undefined if a retry would fail in the same way. */
  readonly retryMs: number | undefined;
  /** True if a 409 means that other managers own fields that we set, and not that somebody wrote before us. */
  readonly isOwned: boolean;
  /** The connection itself failed. */
  readonly isBroken: boolean;
};

/** The API server puts the cause at the end of its message, after the names of the object and of the rule that refuses it. */
const REASON_CHARS_MAX = 600;
const MS_PER_S = 1000;
const BACKOFF_MS = 100;

const certificateFaults: ReadonlySet<string> = new Set([
  'CERT_HAS_EXPIRED',
  'CERT_NOT_YET_VALID',
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'ERR_TLS_CERT_ALTNAME_INVALID',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);
/** A connection that had been kept open was closed by the other side. */
const stale: ReadonlySet<string> = new Set(['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET']);

/** The body of a refusal by the API server (meta/v1 Status). */
const statusSchema = z.object({
  message: z.string().default(''),
  reason: z.string().default(''),
  details: z
    .object({
      causes: z.array(z.object({ reason: z.string().optional() })).default([]),
      retryAfterSeconds: z.number().optional(),
    })
    .default({ causes: [] }),
});

const statusOf = (body: unknown): z.output<typeof statusSchema> => {
  const parsed = statusSchema.safeParse(typeof body === 'string' ? jsonOf(body) : body);
  if (parsed.success) return parsed.data;
  return { message: typeof body === 'string' ? body : '', reason: '', details: { causes: [] } };
};

const jsonOf = (text: string): unknown => {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
};

const MEANINGS: { readonly [status: number]: FaultCode } = {
  401: 'not-authenticated',
  403: 'no-permission',
  409: 'conflict',
  410: 'conflict',
  429: 'too-busy',
  503: 'too-busy',
  504: 'timed-out',
};

const REFUSALS: ReadonlySet<FaultCode> = new Set(['rejected', 'no-permission', 'conflict']);

/** Whether the server works, and may accept another write. It answers 500 if it cannot call an admission webhook. */
export const isRefusal = (fault: Fault | ApiFault): boolean =>
  REFUSALS.has(fault.code) || ('status' in fault && fault.status === 500);

/** The namespaces in which something has failed, each with its fault. */
export type Troubles = ReadonlyMap<string, Fault>;

/** Whether a read of one namespace has failed for a cause that the others need not share. A deleted one has lost its RoleBinding. */
export const isForbidden = ({ code }: Fault): boolean => code === 'no-permission';

/** Whether a namespace takes no new object, because its quota is full or it is being deleted. The server checks permissions first. */
export const takesNoMore = ({ status, reason }: ApiFault): boolean =>
  status === 403 && /: exceeded quota: | because it is being terminated/.test(reason);

/** Whether the server is silent or out of reach, so that a call about another namespace would fail too, and take as long. */
export const isOutage = (fault: Fault | ApiFault): boolean =>
  fault.code === 'timed-out' ||
  ('status' in fault && fault.status === 0 && fault.retryMs === undefined);

const ADVICE: { readonly [code in FaultCode]?: string } = {
  'bad-certificate': 'set certificate-authority of its cluster in the kubeconfig',
  'not-authenticated': 'renew the token or the certificate of the user in the kubeconfig',
  unreachable: 'see that it runs, and that kubernetes.kubeconfig and kubernetes.context name it',
};

const GRANT = 'grant it (config/deploy/network-policies/access.yaml)';

/** A quota and a namespace that is being deleted answer 403 too, and a server that answers 500 is running. */
const adviceFor = (status: number, code: FaultCode, message: string): string => {
  if (status === 500) return '';
  if (status !== 403) return ADVICE[code] ?? '';
  if (!/ cannot \w+ (?:resource|path) "/.test(message)) return '';
  // A namespace takes its RoleBinding with it, so the agent is never told that it is gone.
  return message.includes(' in the namespace "')
    ? `${GRANT}, or if the namespace has been deleted, take it out of kubernetes.namespaces`
    : GRANT;
};

/** The start of a refusal repeats what the call names, and would push the cause out of an acknowledgement. */
const REPEATED = /^\S+(?: "[^"]*")? is forbidden: /;

const advised = (code: FaultCode, text: string, advice = ADVICE[code] ?? ''): Fault => {
  const line = text.replace(/\s+/g, ' ').trim().slice(0, REASON_CHARS_MAX);
  return { code, reason: advice === '' ? line : `${line}; ${advice}` };
};

export type Answer = {
  readonly status: number;
  readonly body: unknown;
  readonly headers: { readonly [name: string]: string };
};

/** Explains an error response. `what` names the call, for example `list networkpolicies in web`. */
export const answerFault = (what: string, { status, body, headers }: Answer): ApiFault => {
  const { message, details } = statusOf(body);
  const code = MEANINGS[status] ?? (status >= 500 ? 'unreachable' : 'rejected');
  const text = `the API server answers ${status} to ${what}${message === '' ? '' : `: ${message.replace(REPEATED, '')}`}`;
  const afterS = Number(headers['retry-after'] ?? details.retryAfterSeconds);
  const mayRetry = status === 429 || status >= 500;
  const waitMs = Number.isFinite(afterS) ? Math.max(0, afterS) * MS_PER_S : BACKOFF_MS;
  return {
    ...advised(code, text, adviceFor(status, code, message)),
    status,
    retryMs: mayRetry ? waitMs : undefined,
    isOwned: details.causes.some(({ reason }) => reason === 'FieldManagerConflict'),
    isBroken: false,
  };
};

/** If a host has several addresses and all fail, the error itself has no message. */
const wordsOf = (error: Error): string =>
  error instanceof AggregateError ? error.errors.map(wordsOf).join(', ') : error.message;

/** Explains an error that fetch has thrown. The underlying reason is in the error's `cause` chain. */
export const connectionFault = (what: string, server: string, error: unknown): ApiFault => {
  const chain: Error[] = [];
  for (let one = error; one instanceof Error && chain.length < 8; one = one.cause) chain.push(one);
  const codes = chain.flatMap((one) => [one.name, (one as NodeJS.ErrnoException).code ?? '']);
  const last = chain.length === 0 ? String(error) : wordsOf(chain.at(-1)!);
  const broken = { status: 0, isOwned: false, isBroken: true, retryMs: undefined };
  if (codes.includes('TimeoutError')) {
    return { ...advised('timed-out', `${server} did not answer in time to ${what}`), ...broken };
  }
  if (codes.some(isOfOwnKey)) {
    const advice = `client-certificate and client-key in the kubeconfig ${KEY_PAIR_RULE}`;
    return { ...advised('bad-kubeconfig', last, advice), ...broken };
  }
  const refused = codes.find((code) => certificateFaults.has(code));
  if (refused !== undefined) {
    const advice = CERTIFICATE_REMEDIES[refused];
    return { ...advised('bad-certificate', `${server}: ${last}`, advice), ...broken };
  }
  const retryMs = codes.some((code) => stale.has(code)) ? BACKOFF_MS : undefined;
  return { ...advised('unreachable', `${server}: ${last} (${what})`), ...broken, retryMs };
};

/** Explains why a request was not sent: a file or a program that the kubeconfig names gave no credentials. */
export const credentialsFault = (user: string, reason: string): ApiFault => ({
  ...advised('bad-kubeconfig', `the credentials of user ${user} cannot be obtained: ${reason}`),
  ...{ status: 0, isOwned: false, isBroken: false, retryMs: undefined },
});
