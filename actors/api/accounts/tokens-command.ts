/** `tokens`: which programs may call the API. */
import { actionIn, readArguments, readDuration } from '#runtime/cli/arguments.ts';
import { type CliIo, type Command, EXIT, failure, refuse } from '#runtime/cli/command.ts';
import { withoutSecrets } from '#runtime/topology/secrets.ts';
import { summaries } from '../summaries.ts';
import { changeAccounts, NAME, NAME_RULE, readAccounts, type Token } from './file.ts';
import { ROLES } from './identity.ts';
import { hashOf, isWithin, newToken } from './tokens.ts';
import { done, SET, TOPOLOGY, withAccounts } from './topology-accounts.ts';
import { isRole } from './users-command.ts';

const list = (io: CliIo, file: string): number => {
  const { tokens: found } = readAccounts(file);
  if (io.json) {
    io.out(JSON.stringify(found.map(({ hash: _, ...rest }) => rest)));
    return EXIT.ok;
  }
  if (found.length === 0) io.out('there are no tokens; add one with: tokens add <name>');
  const width = Math.max(0, ...found.map(({ name }) => name.length));
  for (const { name, role, untilMs, only } of found) {
    const end = `${untilMs > Date.now() ? 'until' : 'ended'} ${new Date(untilMs).toISOString()}`;
    io.out(`${name.padEnd(width)}  ${role.padEnd(8)}  ${end}  ${only.join(' ') || 'all routes'}`);
  }
  return EXIT.ok;
};

const add = (io: CliIo, file: string, made: Omit<Token, 'hash'>): number => {
  if (!NAME.test(made.name)) {
    return failure(io, NAME_RULE);
  }
  const secret = newToken();
  changeAccounts(file, (now) => {
    if (now.tokens.some((one) => one.name === made.name)) {
      throw new Error(`there is a token ${made.name}: revoke it first, or choose another name`);
    }
    return { ...now, tokens: [...now.tokens, { ...made, hash: hashOf(secret) }] };
  });
  if (io.json) io.out(JSON.stringify({ ...made, token: secret }));
  else {
    io.out(secret);
    io.err(`it is shown only now, and ends ${new Date(made.untilMs).toISOString()}`);
  }
  return EXIT.ok;
};

/** Somebody who finds a leaked token has the token and not its name, so either is accepted. */
const revoke = (io: CliIo, file: string, given: string): number => {
  let name = given;
  changeAccounts(file, (now) => {
    name = now.tokens.find(({ hash }) => hash === hashOf(given))?.name ?? given;
    const left = now.tokens.filter((one) => one.name !== name);
    if (left.length === now.tokens.length)
      throw new Error(`there is no token ${withoutSecrets(name)}`);
    return { ...now, tokens: left };
  });
  return done(io, name, 'is revoked');
};

/** Returns the paths that no route is at or below. A token would be refused there for all its life. */
const withoutRoute = async (paths: readonly string[]): Promise<readonly string[]> => {
  if (paths.length === 0) return [];
  const { OPERATIONS } = await import('../requests/operations.ts');
  const routes = Object.keys(OPERATIONS).map((name) => name.slice(name.indexOf('/')));
  return paths.filter((path) => !routes.some((route) => isWithin({ only: [path] }, route)));
};

const KINDS = {
  ...SET,
  role: { type: 'string' },
  for: { type: 'string' },
  only: { type: 'string', multiple: true },
} as const;

export const tokens: Command = {
  summary: summaries.tokens,
  usage: `tokens add|revoke <name> [topology] [--role viewer|operator|admin] [--for 90d] [--only /path]...
       node runtime tokens list [topology] [-o json]

A program sends its token as the header Authorization: Bearer <token>. It is printed once and stored as a hash.
revoke takes the token itself too. A running node applies changes at once.
  --role viewer     what the program may do: look (the default), act, or administer
  --for 90d         its lifetime: a number with h, d or w; at most a year
  --only /metrics   restrict it to this path below /api/v1 and its subpaths; can be repeated`,
  changes: (args) => {
    const action = actionIn(args, KINDS);
    return action === 'list' ? undefined : action;
  },
  run: async (args, io) => {
    const named = actionIn(args, KINDS) === 'list' ? [] : ['the name of the token'];
    const parsed = readArguments(args, KINDS, ['an action (add, list, revoke)', ...named], 1);
    if (!parsed.ok) return refuse(io, tokens, parsed.error);
    const { options, positionals } = parsed.value;
    const { set, role = 'viewer', only = [] } = options;
    const lasts = readDuration(options.for ?? '90d');
    if (!isRole(role)) return refuse(io, tokens, `--role takes ${ROLES.join(', ')}, not ${role}`);
    if (!lasts.ok) return refuse(io, tokens, `--for: ${lasts.error}`);
    const wrong = only.find((path) => !/^(?:\/[\w*:.-]+)+$/.test(path));
    if (wrong !== undefined)
      return refuse(io, tokens, `--only takes a path as /metrics, not ${wrong}`);
    const unknown = await withoutRoute(only);
    if (unknown.length > 0) {
      const text = `--only: no route is at or below ${unknown.join(', ')}; name one of docs/api.md, without /api/v1`;
      if (unknown.length === only.length) return refuse(io, tokens, text);
      io.err(`warning: ${text}`);
    }
    const [word = '', ...rest] = positionals;
    const name = word === 'list' ? '' : rest.shift()!;
    const madeAtMs = Date.now();
    const made = { name, role, madeAtMs, untilMs: madeAtMs + lasts.value, only };
    const actions: { readonly [word: string]: (file: string) => number } = {
      list: (file) => list(io, file),
      add: (file) => add(io, file, made),
      revoke: (file) => revoke(io, file, name),
    };
    const act = Object.hasOwn(actions, word) ? actions[word] : undefined;
    if (act === undefined) return refuse(io, tokens, `unknown action ${word}`);
    return withAccounts(io, rest[0] ?? TOPOLOGY, set, act);
  },
};
