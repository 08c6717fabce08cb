/** `decisions allow`: an operator exempts an address from all blocks. */
import type { Result } from '#proto/result.ts';
import { readArguments } from '#runtime/cli/arguments.ts';
import { type Command, refuse } from '#runtime/cli/command.ts';
import { type Request, requestFrom, submitRequest, TIMED_OPTIONS } from './request.ts';
import { allowance } from './rule.ts';
import { freshStamp } from './signing.ts';

const MOST = 100;

const requestOf = (args: readonly string[]): Result<Request, string> => {
  const wanted = ['the topology file', 'an address or a network'];
  const parsed = readArguments(args, TIMED_OPTIONS, wanted, MOST - 1);
  if (!parsed.ok) return parsed;
  const { options, positionals } = parsed.value;
  const [file, ...words] = positionals;
  return requestFrom(file!, options, (ttlS) =>
    allowance(words, { ...freshStamp(), ttlS }, options.reason),
  );
};

export const allow: Command = {
  summary: 'let an address through, whatever blocks it',
  usage: `decisions allow <topology> <address or network>... [options] [-o json]

Signs an allowance with an operator's key and submits it to the validators. While it lasts, they commit no policy against
the address, and every agent removes existing blocks of it, which do not return by themselves. Its packets bypass
the rate limit of a flooded host. The allowance ends when it expires, or with decisions delete.
  --for 1h        duration; no allowance is permanent
  --reason text   is stored in the policy on the chain
  --key file      key of the operator: a name under <data folder>/keys (operator.pem), or a path
  --wait 30s      how long to wait for the outcome
  --dry-run       check it and show the rule; nothing is published
  --set path=value   set anything in the tree, as at the start of the node`,
  run: async (args, io) => {
    const request = requestOf(args);
    return request.ok ? submitRequest(io, request.value) : refuse(io, allow, request.error);
  },
};
