/** `decisions add`: an operator's own policy. The same guardrails apply as to every other policy. */
import type { Result } from '#proto/result.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import { type Command, refuse } from '#runtime/cli/command.ts';
import { type Request, requestFrom, submitRequest, TIMED_OPTIONS } from './request.ts';
import { addition } from './rule.ts';
import { freshStamp } from './signing.ts';

const OPTIONS = {
  ...TIMED_OPTIONS,
  block: { type: 'string', multiple: true },
  cidr: { type: 'string', multiple: true },
  action: { type: 'string' },
  ports: { type: 'string' },
  protocol: { type: 'string' },
  direction: { type: 'string' },
  observe: { type: 'boolean' },
} as const;

export const requestOf = (args: readonly string[]): Result<Request, string> => {
  const parsed = readArguments(args, OPTIONS, ['the topology file']);
  if (!parsed.ok) return parsed;
  const { options, positionals } = parsed.value;
  return requestFrom(positionals[0]!, options, (ttlS) =>
    addition(options, { ...freshStamp(), ttlS }),
  );
};

const USAGE = `decisions add <topology> --block <address> [options] [-o json]

Signs a policy with an operator's key and submits it to the validators. Once they commit it, every agent of the
chain enforces it. The guardrails are checked here first, then by each validator and agent.
With an embedded bus the node must be running.
  --block address     an address; may be given several times
  --cidr network      a network, as 198.51.100.0/24; may be given several times
  --action name       drop (default), reject or rate_limit (100 packets a second)
  --ports list        only these ports, such as 22,8000-8080
  --protocol list     only these protocols, such as tcp,udp
  --direction way     ingress (from the address) or egress (to it); by default both
  --for 1h            duration; no block is permanent
  --reason text       is stored in the policy on the chain
  --observe           the agents count what they would block and let it pass
  --key file          key of the operator: a name under <data folder>/keys (operator.pem), or a path
  --wait 30s          how long to wait for the outcome
  --dry-run           check it and show the rule; nothing is published
  --set path=value    set anything in the tree, as at the start of the node`;

export const add: Command = {
  summary: 'block an address or a network',
  usage: USAGE,
  run: async (args, io) => {
    const request = requestOf(args);
    return request.ok ? submitRequest(io, request.value) : refuse(io, add, request.error);
  },
};
