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

Signs it with the key of an operator and gives it to the validators. While it lasts they commit no policy that touches
the address, and every agent takes out what blocks it already; that does not come back by itself. Its packets pass
the rate limit of a flooded host. It ends with its time, or is taken back with decisions delete.
  --for 1h        how long; nothing is let through for ever
  --reason text   stands in the policy on the chain
  --key file      key of the operator: a name under <data folder>/keys (operator.pem), or a path
  --wait 30s      how long to wait for what becomes of it
  --dry-run       check it and show the rule; nothing is published
  --set path=value   set anything in the tree, as at the start of the node`,
  run: async (args, io) => {
    const request = requestOf(args);
    return request.ok ? submitRequest(io, request.value) : refuse(io, allow, request.error);
  },
};
