/** The interface of a backend, which is whatever enforces policies: a firewall, a cluster, or nothing at all (noop). */
import type { Result } from '#proto/result.ts';
import type { Entry } from '../policies/registry.ts';

export const BACKENDS = ['noop', 'nftables', 'iptables', 'kubernetes'] as const;
export type BackendName = (typeof BACKENDS)[number];

/** Whether a backend filters the traffic of the agent's own host. noop cuts nothing off, and kubernetes protects pods. */
export const filtersHost = (name: BackendName): boolean =>
  name === 'nftables' || name === 'iptables';

/** Why a backend cannot do what it should; the acknowledgement carries the code. */
export type FaultCode =
  /** The program is not on the PATH. */
  | 'missing-program'
  /** The process may not change the firewall: it lacks CAP_NET_ADMIN, or CAP_NET_RAW for iptables. */
  | 'no-capability'
  /** The kernel lacks nf_tables, ipset or one of their match extensions. */
  | 'no-kernel-support'
  | 'timed-out'
  /** The program or the API server rejected the request. The reason quotes the start of its error message. */
  | 'rejected'
  /** A change was written, but was missing when the firewall was read back. */
  | 'not-verified'
  /** The rule needs a feature that this backend does not have. */
  | 'not-enforceable'
  | 'expired'
  /** There is no usable kubeconfig. The reason says what is wrong. */
  | 'bad-kubeconfig'
  /** The API server does not answer, or answers with a server error. */
  | 'unreachable'
  /** The API server has no valid certificate from the configured certificate authority. */
  | 'bad-certificate'
  /** 401: our token or client certificate is unknown or no longer valid. */
  | 'not-authenticated'
  /** 403: the reason names the permission that is missing. */
  | 'no-permission'
  /** The API server keeps answering 429 or 503. */
  | 'too-busy'
  /** Another client changes our objects as fast as we write them. */
  | 'conflict'
  /** The brake is engaged, so nothing is enforced. */
  | 'panic'
  | 'kill-switch';

export type Fault = { readonly code: FaultCode; readonly reason: string };

/** Why enforcement is suspended, and who suspended it. */
export type Brake = Fault & {
  /** The reason that the operator gave for engaging the brake; '' if none was given. */
  readonly said: string;
  readonly by: string;
  /** Unix ms; null if the time is unknown. */
  readonly sinceMs: number | null;
  readonly untilMs: number | null;
};

/**
 * The outcome for one policy. The `reason` of a policy that is in force says how it is enforced ('noop', 'dry_run'), and is '' if it
 * is enforced as requested.
 */
export type Applied =
  | { readonly id: string; readonly ok: true; readonly reason: string }
  | { readonly id: string; readonly ok: false; readonly code: string; readonly reason: string };

/** What the backend has read from the firewall or the cluster. */
export type Inspection = {
  /** Ids of the policies of which every part is in force. */
  readonly ids: ReadonlySet<string>;
  /** How many of our elements and rules were altered, or added by somebody else. */
  readonly foreign: number;
  /** Why a part of the backend could not be read. `ids` has no policy that needs that part. */
  readonly unread?: Fault;
  /** None of our rules is there, not even those that learn the clients of the host while no policy is in force. */
  readonly isBare?: boolean;
  /** Packets that matched our rules, by action. Packets counted for a dry run were let through. */
  readonly packets: { readonly [action in PacketCount]: number };
  /**
   * The effects of rate limits, and of policies that stopped packets from known clients, by policy id. The map is empty if the
   * backend does not count packets.
   */
  readonly effects: ReadonlyMap<string, PolicyEffect>;
};

/** How a policy has affected the clients of the host since it came into force. */
export type PolicyEffect = {
  /** Packets that the policy stopped from clients that were known before the attack. */
  readonly knownPackets: number;
  /** The part of `knownPackets` that came from addresses which the policy does not block individually. */
  readonly collateralPackets: number;
  /** For a rate limit, the packets per second that it recently had to meter; undefined until that is measured, and infinite while the firewall cannot count them. */
  readonly strangersPerS: number | undefined;
};
export const PACKET_COUNTS = ['drop', 'reject', 'rate_limit', 'dry_run'] as const;
export type PacketCount = (typeof PACKET_COUNTS)[number];
export const NO_PACKETS: Inspection['packets'] = { drop: 0, reject: 0, rate_limit: 0, dry_run: 0 };

/** Calls to a backend never overlap. A backend never changes rules or objects that it does not own. */
export type Backend = {
  readonly name: BackendName;
  /** Finds out whether the backend can work here. The reason of a fault says what the operator can do. */
  probe(): Promise<Result<void, Fault>>;
  /**
   * Brings exactly these policies into force and removes everything else of ours. This is one transaction where the
   * firewall has transactions.
   */
  restore(entries: readonly Entry[], atMs: number): Promise<readonly Applied[]>;
  /**
   * Brings `entries` into force and takes the policies with the ids in `gone` out of force, in one transaction, and
   * reads the result back. Returns one outcome for each of `entries`, then one for each of `gone`. An id that is not in
   * force is no fault.
   */
  change(
    entries: readonly Entry[],
    gone: readonly string[],
    atMs: number,
  ): Promise<readonly Applied[]>;
  /** Why the last write failed as a whole, which no outcome shows while there are no policies. */
  writeFault?(): Fault | undefined;
  /** Reads what is in force. */
  inspect(atMs: number): Promise<Result<Inspection, Fault>>;
  /** What the backend cannot do on this host, one sentence per limitation. The list is known once rules have been written. */
  limitations(): readonly string[];
  /** Removes everything of ours. */
  clear(): Promise<Result<void, Fault>>;
  close(): Promise<void>;
};

/** The `reason` of a limit that is released. */
const RELEASED = 'released: there is nothing to limit, and it limits again when the attack returns';

export const applied = ({ id, rule, isReleased }: Entry, how = ''): Applied => {
  if (rule.guardrails.dry_run === true) return { id, ok: true, reason: 'dry_run' };
  return { id, ok: true, reason: isReleased === true ? RELEASED : how };
};

/** The outcomes of policies that were taken out of force. */
export const gone = (ids: readonly string[], how = ''): readonly Applied[] =>
  ids.map((id) => ({ id, ok: true, reason: how }));

export const failed = ({ id }: Pick<Entry, 'id'>, { code, reason }: Fault): Applied => ({
  id,
  ok: false,
  code,
  reason,
});

/** The outcomes of policies that one write should have taken out of force. */
export const takenOut = (
  ids: readonly string[],
  written: Result<void, Fault>,
): readonly Applied[] => (written.ok ? gone(ids) : ids.map((id) => failed({ id }, written.error)));
