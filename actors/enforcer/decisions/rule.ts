/** Makes the rule of a policy from the words of the command line. Pure; each error names its option. */
import { type Cidr, canonicalText, formatCidr, PORT_MAX, parseCidr, parseIp } from '#proto/ip.ts';
import { checkPolicyRule, type PolicyRule, type PolicyTarget } from '#proto/policy.ts';
import { err, ok, type Result } from '#proto/result.ts';

const ACTIONS = ['drop', 'reject', 'rate_limit'] as const;
const DIRECTIONS = ['ingress', 'egress'] as const;

/** The option values as given on the command line. */
export type Words = {
  readonly block?: readonly string[] | undefined;
  readonly cidr?: readonly string[] | undefined;
  readonly action?: string | undefined;
  readonly ports?: string | undefined;
  readonly protocol?: string | undefined;
  readonly direction?: string | undefined;
  readonly reason?: string | undefined;
  /** The agents count what they would block, and let it pass. */
  readonly observe?: boolean | undefined;
};

/** The identity and duration of an order. `request` makes the content of each order unique. */
export type Stamp = { readonly policyId: string; readonly request: string; readonly ttlS: number };

const oneOf = <T extends string>(
  option: string,
  word: string,
  known: readonly T[],
): Result<T, string> => {
  const found = known.find((one) => one === word);
  return found === undefined ? err(`${option} takes ${known.join(', ')}, not ${word}`) : ok(found);
};

const hostProblem = (text: string): string | undefined => {
  if (parseIp(text) !== undefined) return undefined;
  return parseCidr(text) === undefined
    ? `--block: ${text} is not an IP address`
    : `--block takes one address; give the network with --cidr ${text}`;
};

/** Returns an error message if the address has bits set beyond the network's prefix. */
const hostBits = (text: string, network: Cidr): string | undefined => {
  const given = parseIp(text.split('/')[0]!);
  const hasHostBits = given?.some((byte, k) => byte !== network.address[k]) ?? false;
  return hasHostBits ? `${text} is not a network; did you mean ${formatCidr(network)}?` : undefined;
};

const networkProblem = (text: string): string | undefined => {
  const network = parseCidr(text);
  if (network === undefined) {
    return parseIp(text) === undefined
      ? `--cidr: ${text} is not a network such as 198.51.100.0/24`
      : `--cidr takes a network; give the address with --block ${text}`;
  }
  const problem = hostBits(text, network);
  return problem === undefined ? undefined : `--cidr: ${problem}`;
};

const portsOf = (text: string): Result<NonNullable<PolicyTarget['ports']>, string> => {
  const ports: (number | { from: number; to: number })[] = [];
  for (const word of text.split(',')) {
    const [, first, last = first] = /^(\d{1,5})(?:-(\d{1,5}))?$/.exec(word.trim()) ?? [];
    const [from, to] = [Number(first), Number(last)];
    if (first === undefined || from > to || to > PORT_MAX) {
      return err(`--ports takes ports and ranges such as 22,8000-8080, not ${word}`);
    }
    ports.push(from === to ? from : { from, to });
  }
  return ok(ports);
};

const targetOf = (words: Words): Result<PolicyTarget, string> => {
  const { block = [], cidr = [], ports, protocol, direction } = words;
  if (block.length + cidr.length === 0)
    return err('name the target: --block <address> or --cidr <network>');
  const problem = [...block.map(hostProblem), ...cidr.map(networkProblem)].find(
    (one) => one !== undefined,
  );
  if (problem !== undefined) return err(problem);
  const parsed = ports === undefined ? undefined : portsOf(ports);
  if (parsed?.ok === false) return parsed;
  const way = direction === undefined ? undefined : oneOf('--direction', direction, DIRECTIONS);
  if (way?.ok === false) return way;
  return ok({
    ...(block.length > 0 && { ips: block.map(canonicalText) }),
    ...(cidr.length > 0 && { cidrs: cidr.map(canonicalText) }),
    ...(way !== undefined && { direction: way.value }),
    ...(parsed !== undefined && { ports: parsed.value }),
    ...(protocol !== undefined && { protocols: protocol.split(',').map((one) => one.trim()) }),
  });
};

/** Builds a rule with the fields that all orders share, and validates it. */
const ordered = (
  what: Pick<PolicyRule, 'action' | 'target'>,
  stamp: Stamp,
  reason = 'operator',
  limits: Partial<PolicyRule['guardrails']> = {},
): Result<PolicyRule, string> => {
  const rule: PolicyRule = {
    policy_id: stamp.policyId,
    rule_type: 'block',
    ...what,
    guardrails: { ttl_seconds: stamp.ttlS, ...limits },
    audit: { reason_code: reason, evidence_refs: [stamp.request] },
  };
  const found = checkPolicyRule(rule as Parameters<typeof checkPolicyRule>[0]);
  return found.ok ? found : err(`${found.error.field}: ${found.error.reason}`);
};

export const addition = (words: Words, stamp: Stamp): Result<PolicyRule, string> => {
  const action = oneOf('--action', words.action ?? 'drop', ACTIONS);
  if (!action.ok) return action;
  const target = targetOf(words);
  if (!target.ok) return target;
  const limits = words.observe === true ? { dry_run: true } : {};
  return ordered({ action: action.value, target: target.value }, stamp, words.reason, limits);
};

/** Each argument is an address or a network. The allowance covers all of its ports and protocols. */
export const allowance = (
  words: readonly string[],
  stamp: Stamp,
  reason?: string,
): Result<PolicyRule, string> => {
  const ips = words.filter((word) => parseIp(word) !== undefined);
  const cidrs = words.filter((word) => !ips.includes(word));
  for (const word of cidrs) {
    const network = parseCidr(word);
    if (network === undefined) return err(`${word} is neither an address nor a network`);
    const problem = hostBits(word, network);
    if (problem !== undefined) return err(problem);
  }
  const target = {
    ...(ips.length > 0 && { ips: ips.map(canonicalText) }),
    ...(cidrs.length > 0 && { cidrs: cidrs.map(canonicalText) }),
  };
  return ordered({ action: 'allow', target }, stamp, reason);
};

/** The wire format requires a target and a TTL in every rule, but the chain identifies the policy to remove by its id. */
export const removal = (
  target: PolicyTarget,
  stamp: Stamp,
  reason?: string,
): Result<PolicyRule, string> =>
  ordered({ action: 'remove', target }, { ...stamp, ttlS: Math.max(1, stamp.ttlS) }, reason);
